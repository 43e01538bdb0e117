#!/bin/bash
echo 0 >/logs/verifier/reward.txt
set -o errexit -o xtrace
[[ $(curl --fail --silent --noproxy '*' http://localhost/status.txt) == 'open for business' ]]
pgrep --uid www-data nginx
echo 1 >/logs/verifier/reward.txt
