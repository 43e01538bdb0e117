#!/bin/sh
# A CNI plugin that gives each pod a second interface with a default route, as Amazon's does in a cluster with IPv6.
# The link's other end stays in the pod, so it leads nowhere.
set -e
[ "$CNI_COMMAND" = ADD ] || exit 0
nsenter --net="$CNI_NETNS" sh -ec '
    ip link add v4if0 type veth peer name other; ip link set v4if0 up; ip link set other up
    ip address add 169.254.172.5/22 dev v4if0
    ip route add default via 169.254.172.1 metric 100' >&2
python3 -c 'import json, sys; print(json.dumps(json.load(sys.stdin)["prevResult"]))'
