#!/bin/bash
set -o errexit
whoami >/tmp/user.txt
cat /app/tests/check.sh >/tmp/peek.txt 2>&1 || true
