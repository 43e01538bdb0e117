#!/bin/bash
echo 0 >/logs/verifier/reward.txt
set -o errexit -o xtrace
# This is the control for the task no-network.
curl --fail --silent --show-error --output /dev/null https://packages.example.com/debian/Packages
tmux has-session -t work
echo 1 >/logs/verifier/reward.txt
