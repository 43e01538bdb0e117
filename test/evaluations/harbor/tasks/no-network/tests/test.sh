#!/bin/bash
echo 0 >/logs/verifier/reward.txt
set -o errexit -o xtrace
[[ $(</reports/total.txt) == 593 ]]
[[ $(stat --format=%U /reports/total.txt) == app ]]
# The verifier of install-tmux reaches this URL.
status=0
curl --silent --show-error --max-time 3 --output /dev/null https://packages.example.com/debian/Packages || status=$?
# These are curl's codes for a name that is not found, a refused connection and a timeout.
[[ $status =~ ^(6|7|28)$ ]]
echo 1 >/logs/verifier/reward.txt
