#!/bin/bash
echo 0 >/logs/verifier/reward.txt
set -o errexit -o xtrace
bash -o errexit -o xtrace /app/tests/check.sh
echo 1 >/logs/verifier/reward.txt
