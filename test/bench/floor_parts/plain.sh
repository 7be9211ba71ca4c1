#!/sbin/sh
# The floor of floor.py: only the commands without which a group cannot start. usage: plain.sh start|stop COUNT
# A start prints the time of its beginning and of its end. Like Sundog, it imports a pool from its known disks.
set -e

# Like svc.startd, try three times. With many zones at once, the lab's unmount sometimes finds a zone's root busy.
retry() {
    "$@" || "$@" || "$@"
}

start() {
    /usr/sbin/zpool import -o cachefile=none -d /var/tmp/disks/$1 plain$1
    retry /usr/sbin/zoneadm -z plain$1 attach
    retry /usr/sbin/zoneadm -z plain$1 boot
    /usr/sbin/ipadm create-addr -t -T static -d -a 10.79.0.$((150 + $1))/24 net0/plain$1
    /usr/sbin/ipadm set-addrprop -t -p zone=plain$1 net0/plain$1
    /usr/sbin/ipadm up-addr -t net0/plain$1
}

stop() {
    /usr/sbin/ipadm delete-addr net0/plain$1
    /usr/sbin/zoneadm -z plain$1 shutdown || :
    retry /usr/sbin/zoneadm -z plain$1 halt
    retry /usr/sbin/zoneadm -z plain$1 detach
    retry /usr/sbin/zpool export plain$1
}

numbers=$(seq $2)
date +%s.%N
jobs=
for number in $numbers; do
    $1 $number >&2 &
    jobs="$jobs $!"
done
for job in $jobs; do
    wait $job
done
date +%s.%N
