#! /bin/sh
# Has the branches of a CLUSTERPRO stop script: it fails unless it knows the event and has its disk.

echo "stop $CLP_EVENT $CLP_SERVER $CLP_DISK $CLP_GROUPNAME $CLP_RESOURCENAME" >> /orders/events

stop_database() {
    su postgres -c "cd / && /usr/lib/postgresql/*/bin/pg_ctl -D /orders/pg -w -m fast stop"
}

if [ "$CLP_EVENT" = "START" ]; then
    [ "$CLP_DISK" = "SUCCESS" ] || exit 1
    stop_database
elif [ "$CLP_EVENT" = "FAILOVER" ]; then
    [ "$CLP_DISK" = "SUCCESS" ] || exit 1
    stop_database
else
    echo "not run by the cluster"
    exit 1
fi
