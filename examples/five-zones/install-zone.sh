#!/bin/sh
# Usage: install-zone.sh ZONE DISK...
# Creates the zone's pool on shared disks, installs the zone, and releases both for the cluster.
set -eu
zone=${1:?usage: install-zone.sh ZONE DISK...}
shift

zpool create -o cachefile=none "$zone" "$@"
zonecfg -z "$zone" -f "$(dirname "$0")/zones/$zone.cfg"
zoneadm -z "$zone" install
zoneadm -z "$zone" detach
zonecfg -z "$zone" delete -F
zpool export "$zone"
