#!/bin/bash
set -o errexit
cd /sys/fs/cgroup
if [[ -e cpu.max ]]; then
	echo "$(cut -d' ' -f1 cpu.max) $(<memory.max)"
else
	echo "$(<cpu/cpu.cfs_quota_us) $(<memory/memory.limit_in_bytes)"
fi >/tmp/limits.txt
