#!/bin/bash
echo 0 >/logs/verifier/reward.txt
set -o errexit -o xtrace
[[ $(whoami) == app && $PWD == /srv/titles && $REGION == 'north east' ]]
[[ $(<title.txt) == "$EXPECTED" ]]
echo 1 >/logs/verifier/reward.txt
