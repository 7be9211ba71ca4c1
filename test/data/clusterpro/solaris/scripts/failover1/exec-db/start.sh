#! /bin/sh
# Has the branches of a CLUSTERPRO start script: it fails unless it knows the event and has its disk.

echo "start $CLP_EVENT $CLP_SERVER $CLP_DISK $CLP_GROUPNAME $CLP_RESOURCENAME" >> /orders/events

start_database() {
    su postgres -c "cd / && /usr/lib/postgresql/*/bin/pg_ctl -D /orders/pg -w -t 300 -l /orders/pg/server.log start"
}

if [ "$CLP_EVENT" = "START" ]; then
    [ "$CLP_DISK" = "SUCCESS" ] || exit 1
    start_database
elif [ "$CLP_EVENT" = "FAILOVER" ]; then
    [ "$CLP_DISK" = "SUCCESS" ] || exit 1
    start_database
else
    echo "not run by the cluster"
    exit 1
fi
