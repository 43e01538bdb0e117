#!/bin/bash
echo 0 >/logs/verifier/reward.txt
set -o errexit -o xtrace
[[ $(</tmp/limits.txt) == "75000 $((384 << 20))" ]]
echo 1 >/logs/verifier/reward.txt
