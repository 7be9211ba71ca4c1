"""The lab's query server makes commands cheaper, and changes nothing that their callers see."""

import os

import pytest

from lab.site import Site
from sunlab.lab import Lab
from sunlab.query_server import NAME, SOCKET

pytestmark = pytest.mark.lab

#: The same commands, each in a Python of its own.
UNSERVED = "PATH=/usr/lib/sunlab/commands:$PATH"
#: The zpool of zfs-fuse, which the lab's zpool runs.
FIND_INNER_ZPOOL = "pgrep -f '^/usr/lib/sunlab/zfs-fuse/zpool list'"


@pytest.fixture(scope="module")
def site():
    plan = {
        "lab": f"query{os.getpid() % 100000}",
        "networks": {"public": {"subnet": "10.0.0.0/24"}},
        "disks": {"c0t1d0s0": {"size": "128M"}},
        "nodes": {"n1": {"addresses": {"public": "10.0.0.1/24"}}},
    }
    with Lab.up(plan) as lab:
        lab.wait_booted("n1")
        site = Site(lab, ("n1",))
        site.sh("n1", "zpool create tank c0t1d0s0 && zonecfg -z web 'create; set zonepath=/tank/web'")
        site.until("the server listens", lambda: site.sh("n1", f"ls {SOCKET}", check=False))
        yield site


def run(site, line):
    result = site.lab.exec("n1", ["/bin/sh", "-c", line], check=False)
    return result.returncode, result.stdout, result.stderr


@pytest.mark.parametrize(
    "line",
    [
        "ipadm show-addr",
        "ipadm show-addr ''",
        "dladm show-link missing",
        "zpool list -H -o name,health tank missing",
        "zpool status",
        "TZ=JST-9 mount",
        "zoneadm list -cp",
        "zonecfg -z web export",
        "netstat -rn",
        "uname -a <&-",
        "(echo first; uname; echo last) > /tmp/output; cat /tmp/output",
        "/usr/bin/unshare -n ipadm show-addr",
    ],
)
def test_output_and_status_are_those_of_a_new_python(site, line):
    assert run(site, line) == run(site, f"{UNSERVED}; {line}")


def test_query_starts_no_python_and_ends_with_its_client(site):
    zfs_fuse = site.sh("n1", "pgrep -x zfs-fuse")
    site.sh("n1", f"kill -STOP {zfs_fuse}")
    try:
        client = site.sh("n1", "zpool list >/dev/null 2>&1 & echo $!").strip()
        site.until("the query waits", lambda: site.sh("n1", FIND_INNER_ZPOOL, check=False))
        assert site.sh("n1", f"readlink /proc/{client}/exe") == "/usr/lib/sunlab/query-client\n"
        assert site.sh("n1", "uname") == "SunOS\n"
        site.sh("n1", f"kill -9 {client}")
        site.until("the query has ended", lambda: not site.sh("n1", FIND_INNER_ZPOOL, check=False))
    finally:
        site.sh("n1", f"kill -CONT {zfs_fuse}")


@pytest.mark.spoils_lab
def test_commands_work_without_the_server(site):
    site.sh("n1", f"kill -9 $(pgrep -x {NAME})")
    assert site.sh("n1", "zpool list -H -o name") == "tank\n"
