#!/bin/bash
set -o errexit
apt-get update
apt-get install --yes --no-install-recommends nginx
echo 'open for business' >/var/www/html/status.txt
nginx
