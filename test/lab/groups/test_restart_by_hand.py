"""`pg_ctl restart` in the global zone is no crash, and a switchover still stops the server that it has started."""

import pytest

from lab.groups.test_unavailable_database import create_database
from lab.site import Site, layout
from sunlab.lab import Lab
from unit.resource.application import servers

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900), pytest.mark.xdist_group("lab-applications")]
NODES = ("n1", "n2")
WITHIN_S = 180
RESTART = f"cd / && runuser -u postgres -- {servers.POSTGRES}/pg_ctl -D /shop/pg -l /shop/pg/log -w restart"


def test_pg_ctl_restart_is_no_crash(tmp_path):
    file = layout(
        tmp_path,
        "rh",
        149,
        NODES,
        quorum="quorum: {holders: {disk: {type: disk, device: /dev/rdsk/c0t1d0s0}}}",
        disks={"c0t1d0s0": {"size": "16M"}, "c0t2d0s0": {"size": "256M"}},
        server="postgresql, data: /shop/pg",
        more="      data: {type: zpool, pool: shop}\n",
        timeout_s=15,
    )
    with Lab.up(file) as lab:
        site = Site(lab, NODES)
        site.asks_each_s = 1.0
        for node in NODES:
            lab.wait_booted(node, WITHIN_S)
        create_database(site)
        site.start()
        first = site.until("the group is online", lambda: site.owner("n1"), WITHIN_S)
        second = "n2" if first == "n1" else "n1"

        def read_pid():
            return site.sh(first, "head -1 /shop/pg/postmaster.pid", check=False).strip()

        def restart():
            site.sh(first, RESTART)
            pid = read_pid()
            search = f"grep 'is now process {pid}$' /var/svc/log/*postgresql*"
            site.until("the new server is followed", lambda: site.sh(first, search, check=False), WITHIN_S)
            return pid

        def list_restarts():
            return [entry for entry in site.read_journal(first) if entry["code"] in ("STARTED-AGAIN", "RESTARTING")]

        pids = [restart() for _ in range(3)]
        assert (site.owner(first), read_pid(), list_restarts()) == (first, pids[-1], [])

        site.sh(first, f"kill -KILL {pids[-1]}")
        site.until("the crashed server is restarted", lambda: read_pid() not in ("", pids[-1]), WITHIN_S)
        assert [entry["code"] for entry in list_restarts()] == ["STARTED-AGAIN"]
        site.until("it is ready", lambda: site.status(first)["groups"][site.group]["serving"], WITHIN_S)

        restart()
        site.until_fit(second, first, WITHIN_S)
        lab.exec(first, ["sundog", "group", "move", site.group, "--node", second], timeout=WITHIN_S)
        assert site.sh(first, "pgrep -f '_followe[r]|checkpointe[r]'", check=False) == ""
        assert "STOP-FORCED" not in [entry["code"] for entry in site.read_journal(first)]
        assert "database system is shut down" in site.sh(second, "tail -1 /shop/pg/log")
