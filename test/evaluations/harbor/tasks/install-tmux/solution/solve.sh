#!/bin/bash
set -o errexit
apt-get update
apt-get install --yes --no-install-recommends tmux
tmux new-session -d -s work
