"""Drills of the two replicated examples, which replace each other on the same hosts. The tests run in this order.

The drill of the zone runs on both platforms, and those of the database on illumos. test_two_sites.py has a drill of a
database on Solaris.
"""

import json
import time
from contextlib import contextmanager

import pytest

from lab.example_hosts import install_postgresql, install_zone_service, query_database, until_zone_answers
from lab.replica_site import PATIENCE_S, ReplicaSite
from lab.tasks.test_replicated_examples import DATABASE, NODES, ZONE, ZONE_ADDRESS
from lab.tasks.test_replicated_examples import lab as lab
from unit.resource.application.servers import POSTGRES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1200)]

SCRIPT = "      script: {type: exec, oneshot: true, start: /bin/true, drill: '%s', %s}\n    monitors:"
COUNT_ORDERS = f"{POSTGRES}/psql -XAt -h $SUNDOG_DRILL_SOCKETS -c 'SELECT count(*) FROM orders' shop"
HOLD = "/usr/bin/touch /tmp/holding; while [ -f /tmp/holding ]; do sleep 1; done"
OPEN_SOCKET = 'python3 -c "import socket; socket.socket()" 2>&1 | tail -1'
ALERT = "  record: {type: command, run: '/usr/bin/cat >> /tmp/alerts'}\n"
MAX_LOSS_S = 60  # as in the example
WRITER = f"""cd /; printf '%s\\n' "INSERT INTO orders (item) VALUES ('tea')" '\\watch 0.5' |
su postgres -c '{POSTGRES}/psql -X shop' >/dev/null 2>&1 &"""


def begin_drill(site):
    site.until_in_step("n1")
    site.sh("n2", "rm -f /tmp/holding; : > /tmp/status")
    site.sh("n2", f"(sundog drill {site.group} --json >/tmp/result; echo $? >/tmp/status) >/dev/null 2>&1 &")


def await_drill(site):
    """Return the result, and its steps by their code and resource."""
    site.until("the drill has ended", lambda: site.sh("n2", "cat /tmp/status"))
    result = json.loads(site.sh("n2", "cat /tmp/result"))
    assert int(site.sh("n2", "cat /tmp/status")) == (0 if result.get("outcome") == "passed" else 1)
    assert "steps" in result and list_remains(site) == []
    return result, {(each["step"], each["resource"]): each for each in result["steps"]}


def list_remains(site):
    listings = "zfs list -H -o name; mount -p; zoneadm list -c; ps -eo args; ls -d /var/sundog*/*/* /var/sundog-*/*"
    listings += " /var/tmp/*"
    marks = (".sundog/drill", "sundog-drill/", "drill-web", "/drills/tank")
    return [line for line in site.sh("n2", listings, False).splitlines() if any(mark in line for mark in marks)]


def set_command(site, text):
    site.lab.exec("n2", ["/bin/sh", "-c", "cat > /opt/try.sh; chmod 755 /opt/try.sh"], input=text)


def until_holding(site, prefix=""):
    look = f"{prefix} ls /tmp/holding 2>/dev/null; cat /tmp/result"
    site.until("the drill command runs", lambda: site.sh("n2", look, False))
    assert site.sh("n2", look, False) == "/tmp/holding\n"


def hold_drill(site):
    set_command(site, f"{HOLD}; {COUNT_ORDERS}")
    begin_drill(site)
    until_holding(site)


def test_zone_boots_without_its_network(lab, example_platform):
    site = ReplicaSite(lab, NODES, "web")
    ZONE.adapt_to(site, example_platform)
    ZONE.follow(site, "Install the zone")
    ZONE.follow(site, "Apply the configuration")
    site.until_in_step("n1")
    install_zone_service(site, "n1", "web")
    site.apply("n1", "    monitors:", SCRIPT % (f"{HOLD}; echo drill >> /etc/note; head -1 /etc/note", "zone: web"))
    site.until_in_step("n1")
    site.sh("n1", "zlogin web 'echo production > /etc/note'")
    site.sync("n1")

    begin_drill(site)
    in_copy = "zlogin $(zoneadm list | grep drill- || echo none)"
    until_holding(site, in_copy)
    interfaces = site.sh("n2", f"{in_copy} ifconfig -a")
    assert "net0" not in interfaces and ZONE_ADDRESS in interfaces
    until_zone_answers(site, "web", ZONE_ADDRESS)
    site.sync("n1")
    site.sh("n2", f"{in_copy} rm /tmp/holding")
    end, steps = await_drill(site)
    assert end["outcome"] == steps["check", "zone"]["outcome"] == "passed"
    assert steps["command", "script"]["text"] == "production"
    assert steps["start", "ip"]["outcome"] == "skipped"
    site.move("n1")
    assert site.sh("n2", "zlogin web cat /etc/note") == "production\n"


@pytest.fixture(scope="module")
def site(lab):
    """The database, under writes. It archives its log, and has a tablespace in a second dataset."""
    site = ReplicaSite(lab, NODES, "db")
    install_postgresql(site)
    DATABASE.follow(site, "Create the data directory")
    site.sh("n1", "zfs create tank/pgdata/space && zfs create tank/pgdata/spare && chown postgres /tank/pgdata/space")
    add_setting(site, "archive_mode = on\narchive_command = 'touch /tmp/archived'")
    add_setting(site, "hba_file = '/tank/pgdata/15/pg_hba.conf'")
    DATABASE.follow(site, "Apply the configuration")
    site.until_owner("n1", "n1")
    DATABASE.follow(site, "Create the database")
    statements = (
        "CREATE TABLESPACE more LOCATION '/tank/pgdata/space'; ALTER TABLE orders SET TABLESPACE more; CHECKPOINT;"
    )
    lab.exec("n1", ["su", "postgres", "-c", f"{POSTGRES}/psql -X shop"], input=statements, timeout=PATIENCE_S)
    site.apply("n1", "    monitors:", SCRIPT % ("/bin/sh /opt/try.sh", "user: postgres, timeout: 9m, needs: [server]"))
    site.until_in_step("n1")
    query_database(site, "INSERT INTO orders (item) VALUES ('tea')")
    site.sh("n1", WRITER)
    site.sync("n1")
    return site


def add_setting(site, line):
    site.lab.exec("n1", ["/bin/sh", "-c", "cat >> /tank/pgdata/15/postgresql.conf"], input=f"{line}\n")


@pytest.mark.only_on("illumos")
def test_database_passes_under_writes_while_rounds_go_on(site):
    hold_drill(site)
    show = f"cd /; su postgres -c '{POSTGRES}/psql -XAt -h /var/sundog-drill/*/.run-*/server -c \"SHOW %s\"'"
    assert [site.sh("n2", show % name).strip() for name in ("listen_addresses", "archive_mode")] == ["", "off"]
    site.sync("n1")
    site.until_in_step("n1")
    site.sh("n2", "rm /tmp/holding")
    end, steps = await_drill(site)
    assert end["outcome"] == steps["check", "server"]["outcome"] == "passed"
    assert 0 < int(steps["command", "script"]["text"]) < int(query_database(site, "SELECT count(*) FROM orders"))
    assert site.sh("n2", "ls /tmp/archived /tank/pgdata/space /var/log/sundog-postgresql* 2>/dev/null", False) == ""


@pytest.mark.only_on("illumos")
def test_neither_the_database_nor_a_command_can_use_the_network(site):
    set_command(
        site,
        f"""{{ {OPEN_SOCKET}; {POSTGRES}/psql -XAtq -h $SUNDOG_DRILL_SOCKETS shop <<'END'
CREATE TABLE said (line text); COPY said FROM PROGRAM '{OPEN_SOCKET}'; TABLE said;
END
}} | grep -c 'Permission denied'""",
    )
    begin_drill(site)
    assert await_drill(site)[1]["command", "script"]["text"] == "2"


@pytest.mark.only_on("illumos")
def test_missing_library_fails_with_the_cause_and_sends_an_alert(site):
    site.apply("n1", "alerts:\n", f"alerts:\n{ALERT}")
    add_setting(site, "shared_preload_libraries = 'shop_audit'")
    site.sync("n1")
    begin_drill(site)
    end, _ = await_drill(site)
    add_setting(site, "shared_preload_libraries = ''")
    site.sync("n1")
    assert end["outcome"] == "failed"
    assert "shop_audit" in end["text"]
    site.until("health shows the failure", lambda: "drill-failed" in site.sundog("n1", "health --json").stdout)
    look = "grep drill-failed /tmp/alerts"
    site.until("the alert has the cause", lambda: any("shop_audit" in site.sh(node, look, False) for node in NODES))


@contextmanager
def limited(site, limit):
    line = f"    drill: {{{limit}}}\n"
    site.apply("n1", "    monitors:", f"{line}    monitors:")
    yield
    site.apply("n1", line, "")


@pytest.mark.only_on("illumos")
def test_time_limit_ends_a_drill(site):
    set_command(site, HOLD)
    with limited(site, "timeout: 3s"):
        begin_drill(site)
        end, _ = await_drill(site)
    assert (end["outcome"], end["text"]) == ("failed", "the drill has reached its time limit of 3 s")


@pytest.mark.only_on("illumos")
def test_space_limit_counts_the_deleted_data_that_the_clone_retains(site):
    site.sh("n1", "dd if=/dev/urandom of=/tank/pgdata/noise bs=1024k count=16")
    site.sync("n1")
    with limited(site, "space: 16M"):
        hold_drill(site)
        assert int(site.sh("n2", "zfs get -Hp -o value quota tank/pgdata.sundog/drill")) == 16 << 20
        site.sh("n1", "rm /tank/pgdata/noise")
        end, _ = await_drill(site)
    assert (end["outcome"], end["text"]) == ("failed", "the drill has reached its space limit of 16 MiB")


@pytest.mark.only_on("illumos")
def test_drill_gives_way_when_a_cloned_dataset_is_destroyed(site):
    hold_drill(site)
    site.until("the dataset is destroyed", lambda: site.sh("n1", "zfs destroy -r tank/pgdata/spare && echo ok", False))
    site.sync("n1")
    assert await_drill(site)[0]["outcome"] == "aborted"
    assert site.sh("n2", "zfs list -H -o name | egrep 'spare|kept'", False) == ""


@pytest.mark.only_on("illumos")
def test_operators_shell_in_the_clone_does_not_prevent_the_removal(site):
    hold_drill(site)
    shell = "cd /var/sundog-drill/*/tank/pgdata && rm /tmp/holding && exec sleep 600"
    terminal = "import os, sys; os.wait() if os.forkpty()[0] else os.execl('/bin/sh', 'sh', '-c', sys.argv[1])"
    site.sh("n2", f"echo '{shell}' >/tmp/shell; python3 -c \"{terminal}\" '. /tmp/shell' >/dev/null 2>&1 &")
    assert await_drill(site)[0]["outcome"] == "passed"


@pytest.mark.only_on("illumos")
def test_crash_of_the_standby_leaves_nothing(site):
    hold_drill(site)
    site.lab.kill("n2")
    site.boot("n2")
    site.until_in_step("n1")
    site.until("the clone is removed", lambda: not list_remains(site))


@pytest.mark.only_on("illumos")
def test_power_cut_of_the_owner_ends_the_drill_and_fails_over_within_max_loss(site):
    """The drill's own processes are frozen meanwhile, which shows that the takeover does not wait for them."""
    hold_drill(site)
    query_database(site, "INSERT INTO orders (item) VALUES ('later than the clone')")
    orders = int(query_database(site, "SELECT count(*) FROM orders"))
    time.sleep(MAX_LOSS_S)  # the bound now covers these orders, although no round was requested
    site.until_in_step("n1")
    pids = " ".join(row.split()[0] for row in site.sh("n2", "ps -eo pid,args").splitlines() if "sundog.drill" in row)
    site.sh("n2", f"kill -STOP {pids}")
    assert site.sh("n2", "cat /tmp/status") == ""
    site.lab.kill("n1")
    site.until_owner("n2", "n2")
    site.sh("n2", f"kill -CONT {pids}")
    assert await_drill(site)[0]["outcome"] == "aborted"
    assert int(query_database(site, "SELECT count(*) FROM orders")) >= orders
