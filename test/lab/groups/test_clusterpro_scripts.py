"""Scripts in the form of CLUSTERPRO's template under real methods, with the clp commands of the package."""

import pytest

from lab.site import RESTARTS_WITHIN_S, Site, layout
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400)]
NET = 229
NODES = ("n1", "n2")
GUARD = """#!/bin/sh
case "$CLP_EVENT $CLP_DISK" in "START SUCCESS" | "FAILOVER SUCCESS") ;; *) exit 1 ;; esac
. ./settings.sh
"""
SCRIPTS = {
    "settings.sh": 'note() { echo "$1 $CLP_EVENT $CLP_FACTOR $CLP_SERVER $CLP_LASTACTION" >> '
    "/var/tmp/$SUNDOG_RESOURCE.log; }",
    "start.sh": GUARD + "note start\nclplogcmd -m started && clpgrp -n $CLP_GROUPNAME > /var/tmp/owner\n",
    "stop.sh": GUARD + "note stop\n",
    "serve.sh": GUARD + "note start\necho $$ > /var/tmp/pid\nexec sleep 100000\n",
    "end.sh": GUARD + 'note stop\necho "$CLP_PID" > /var/tmp/told\nkill $CLP_PID\n',
    "genw.sh": GUARD + "echo $(id -un) $CLP_MONITORNAME $SUNDOG_NODE\n",
}
MORE = f"""\
      sync: {{type: exec, start: scripts/start.sh, stop: scripts/stop.sh, environment: clusterpro}}
    monitors:
      check: {{type: command, run: scripts/genw.sh, user: nobody, environment: clusterpro, every: 2s}}
scripts: [{", ".join(f"scripts/{name}" for name in SCRIPTS)}]
clusterpro:
  servers: [{{name: server1, node: n1}}, {{name: server2, node: n2}}]
  groups: [{{name: failover1, group: tcp}}]
  monitors: [{{name: genw1, type: genw, checks: [tcp.check]}}]
"""


def test_scripts_get_their_variables_through_a_restart_and_clpdown(tmp_path):
    file = layout(
        tmp_path,
        "clp",
        NET,
        NODES,
        quorum="quorum: {holders: {disk: {type: disk, device: /dev/rdsk/c0t1d0s0}}}",
        disks={"c0t1d0s0": {"size": "8M"}},
        server="exec, start: scripts/serve.sh, stop: scripts/end.sh, background: true, environment: clusterpro",
        files={f"/etc/sundog/scripts/{name}": text for name, text in SCRIPTS.items()},
        more=MORE,
        timeout_s=RESTARTS_WITHIN_S,
    )
    with Lab.up(file) as lab:
        site = Site(lab, NODES)
        for node in NODES:
            lab.wait_booted(node, 120)
        site.sh("n1", "sundog quorum init-disk /dev/rdsk/c0t1d0s0")
        for node in NODES:
            site.sh(node, "svcadm enable -r sundog")
        site.until("the group is online", lambda: site.owner("n1"), 120)
        site.bring("n1", "n1", 90)

        def log(node, resource):
            return site.sh(node, f"cat /var/tmp/{resource}.log", check=False).splitlines()

        assert site.sh("n1", "cat /var/tmp/owner") == "server1\n"
        site.until("the monitor is normal", lambda: site.sh("n2", "clpstat | grep 'genw1 *: Normal'", check=False), 60)
        assert "nobody genw1 n1" in site.status("n1")["groups"]["tcp"]["monitors"]["check"]["said"]

        site.sh("n1", "kill $(cat /var/tmp/pid)")
        restart = [f"{method} START RESOURCERESTART HOME NONE" for method in ("stop", "start")]
        site.until("SMF has restarted the server", lambda: log("n1", "server")[-2:] == restart, 60)
        site.until("a stop is accepted", lambda: site.sh("n1", "clprsc -t sync", check=False), 60)
        site.sh("n1", "clprsc -s sync")
        assert log("n1", "sync")[-2:] == ["stop START GROUPSTOP HOME NONE", "start START GROUPSTART HOME NONE"]

        site.sh("n1", "clplogcc -t type1 -n server2 -o /var/tmp && tar tzf /var/tmp/server2-log.tar.gz")
        site.sh("n2", "svcadm disable -s sundog/coordinator && clpcl -r")

        site.until_fit("n2", "n1", 60)
        boot = lab.pid("n1")
        pid = site.sh("n1", "cat /var/tmp/pid")
        site.sh("n1", "clpdown -r")
        site.until("the group is on n2", lambda: site.owner("n2") == "n2", 120)
        assert log("n2", "sync")[-1] == "start START SERVERDOWN OTHER NONE"
        site.until("n1 has rebooted", lambda: lab.init_pids().get("n1", boot) != boot and log("n1", "sync"), 120)
        assert log("n1", "sync")[-1] == "stop START SERVERSHUTDOWN HOME REBOOT"
        assert site.sh("n1", "cat /var/tmp/told") == pid
