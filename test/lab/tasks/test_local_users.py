"""No ordinary user of a host can interfere with Sundog, and a non-global zone cannot become a node."""

import json
import subprocess
from pathlib import Path

import pytest

from lab.site import COORDINATOR, RESTARTS_WITHIN_S, Site, layout
from sundog.daemon.control_server import MAX_CONNECTIONS_PER_USER
from sunlab.demo import console
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400)]
PATIENCE_S = 120
RUN = "/var/run/sundog"
MONITOR = "svc:/system/sundog/monitor:default"
FOLDERS = f"{RUN} /var/sundog /etc/sundog /var/log/sundog-console /var/sundog-console"
AS_ANN = ["setpriv", "--reuid", "ann", "--regid", "60002", "--clear-groups"]  # the console's group, noaccess
#: The only paths that users may access. The control socket identifies its caller, and a certificate is public.
PUBLIC = {f"{RUN}/control": ["connect"], "/etc/sundog/console/certificate.pem": ["read"]}

MANY_CONNECTIONS = """
import select, socket, sys
lines = [socket.socket(socket.AF_UNIX) for _ in range(200)]
for line in lines:
    line.connect(sys.argv[1])
lines[-1].recv(1, socket.MSG_PEEK)
print(len(lines) - len(select.select(lines, [], [], 0)[0]), flush=True)
sys.stdin.read()
"""
MONITORS = "    monitors: {who: {type: command, run: /bin/sh /opt/who, user: bob, every: 1s}}"
WHO = "echo $(id -un) $LOGNAME $(ulimit -n)\n"


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    """Yield one host with a group, a console and a witness."""
    files = {"/opt/ordinary_user.py": (Path(__file__).parents[1] / "ordinary_user.py").read_text(), "/opt/who": WHO}
    file = layout(
        tmp_path_factory.mktemp("users"),
        "lu",
        137,
        ("n1",),
        files=files,
        more=MONITORS,
        timeout_s=2 * RESTARTS_WITHIN_S,
    )
    with Lab.up(file) as lab:
        made = Site(lab, ("n1",))
        lab.wait_booted("n1", PATIENCE_S)
        made.sh(
            "n1",
            "useradd ann; umask 077; cd /etc/sundog; cp key wkey; "
            "echo 'listen: 10.137.0.1:3122' > witness.yaml; "
            "echo 'clusters: {other: {key_file: /etc/sundog/wkey}}' >> witness.yaml",
        )
        made.sh(
            "n1",
            "useradd -s /bin/false bob; "
            "echo 'user.bob:100::::process.max-file-descriptor=(basic,345,deny)' >> /etc/project",
        )
        # This command is the first to create the run directory in this boot.
        lab.exec(
            "n1",
            ["sh", "-c", "umask 077; sundog check /etc/sundog/cluster.yaml --here"],
            check=False,
            timeout=PATIENCE_S,
        )
        made.first_mode = made.sh("n1", f"stat -c %a {RUN}").strip()
        made.sh("n1", "svcadm enable -r sundog sundog/console sundog/witness")
        made.until("the group is online", lambda: made.owner("n1"), PATIENCE_S)
        console.wait_online(lab, "n1")
        made.until("the witness serves", lambda: made.sh("n1", "ls /var/sundog/witness/other/life", False), PATIENCE_S)
        yield made


def paths_open_to_ann(site):
    """Return the user's access to each path. Root lists the paths, so that a newly added file is tested too."""
    paths = site.sh("n1", f"find {FOLDERS} -print; find /tmp -mindepth 1").splitlines()
    assert "/var/sundog/ledger" in paths and f"{RUN}/deadline" in paths
    tried = site.lab.exec("n1", [*AS_ANN, "/usr/bin/python3", "/opt/ordinary_user.py", *paths], timeout=PATIENCE_S)
    return json.loads(tried.stdout)


def restart_coordinator(site):
    before = site.pid("n1")
    site.sh("n1", f"svcadm restart {COORDINATOR}")
    site.until(
        "another coordinator has a lease",
        lambda: site.pid("n1") not in ("", before) and site.status("n1").get("lease_s"),
        PATIENCE_S,
    )


def test_check_before_the_first_start_leaves_the_control_socket_reachable(site):
    assert site.first_mode == "755"


def test_a_user_can_open_no_file_or_socket_but_the_public_ones(site):
    sockets = site.sh("n1", f"find {RUN} -type s -printf '%f\\n'").split()
    assert paths_open_to_ann(site) == PUBLIC
    assert sorted(sockets) == ["control", "coordinator", "failfast", "passwords"]


def test_a_user_cannot_bind_the_port_of_the_heartbeats(site):
    binds = (
        "from socket import *; udp = socket(AF_INET, SOCK_DGRAM); udp.setsockopt(SOL_SOCKET, SO_REUSEADDR, 1); "
        "udp.bind(('10.137.0.1', 3121))"
    )
    done = site.lab.exec("n1", [*AS_ANN, "/usr/bin/python3", "-c", binds], check=False, timeout=PATIENCE_S)
    assert "Address already in use" in done.stderr


def test_the_modes_that_an_earlier_release_has_left_are_corrected(site):
    site.sh("n1", f"cd {RUN}; chmod 644 boot_id incarnation laid_out; chmod 755 /var/sundog; chmod 700 .")
    restart_coordinator(site)
    assert paths_open_to_ann(site) == PUBLIC and site.owner("n1") == "n1"


def monitor_is_good(site):
    monitors = site.status("n1").get("groups", {}).get("tcp", {}).get("monitors", {})
    return monitors.get("who", {}).get("state") == "good"


def test_a_command_monitor_runs_as_its_user_and_in_that_users_project(site):
    site.until("the monitor is good", lambda: monitor_is_good(site), PATIENCE_S)
    assert "bob bob 345" in json.dumps(site.status("n1")["groups"]["tcp"]["monitors"]["who"])


def test_user_with_many_connections_blocks_no_command_method_or_monitor(site):
    with site.lab.popen(
        "n1",
        [*AS_ANN, "/usr/bin/python3", "-c", MANY_CONNECTIONS, f"{RUN}/control"],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
    ) as holder:
        try:
            assert int(holder.stdout.readline()) == MAX_CONNECTIONS_PER_USER
            site.lab.exec("n1", ["sundog", "group", "offline", "tcp"], timeout=PATIENCE_S)
            site.sh("n1", f"svcadm disable -s {MONITOR}; svcadm enable {MONITOR}")
            site.lab.exec("n1", ["sundog", "group", "online", "tcp"], timeout=PATIENCE_S)
            site.until(
                "a new monitor finds the group good", lambda: site.owner("n1") and monitor_is_good(site), PATIENCE_S
            )
            refused = site.lab.exec("n1", [*AS_ANN, "/usr/sbin/sundog", "status"], check=False, timeout=PATIENCE_S)
            assert "too many user commands" in refused.stderr, "the connections were held all the time"
        finally:
            holder.kill()


@pytest.fixture(scope="module")
def zone(site):
    site.sh(
        "n1",
        f"zonecfg -z z1 'create -b; set zonepath=/var/z1; add fs; set dir=/mnt/run; set special={RUN}; "
        "set type=lofs; end'",
    )
    site.lab.exec("n1", ["sh", "-ec", "zoneadm -z z1 install; zoneadm -z z1 boot"], timeout=PATIENCE_S)
    return lambda *argv: site.lab.exec("n1", ["zlogin", "z1", *argv], check=False, timeout=PATIENCE_S)


@pytest.mark.parametrize(
    ("command", "status"),
    [
        ("sundog init --name shop", 2),
        ("sundog join 10.137.0.1 --code-file /dev/null --yes", 2),
        ("/usr/lib/sundog/sundogd", 96),
        ("/usr/lib/sundog/sundog-failfast", 96),
    ],
)
def test_a_non_global_zone_is_refused_before_anything_is_written(zone, command, status):
    done = zone(*command.split())
    assert done.returncode == status and "non-global zone" in done.stdout + done.stderr, done
    assert zone("sh", "-c", f"'ls -d {RUN} /etc/sundog/* /var/sundog/*'").stdout == ""


def test_root_of_a_zone_is_not_root_at_the_control_socket(zone):
    done = zone("sundog", "--control", "/mnt/run/control", "status")
    assert done.returncode != 0 and "only from its own zone" in done.stderr, done
