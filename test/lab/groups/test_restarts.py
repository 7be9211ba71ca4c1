"""SMF's own restarts and waits follow Sundog's rules. n1 is a Solaris 11.4 host, and n2 an illumos host."""

import json
import os
from collections.abc import Iterator

import pytest

from lab.serving_site import ServingSite, write_lab_files
from lab.site import COORDINATOR, RESTARTS_WITHIN_S
from sundog.core.ledger import formats
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400), pytest.mark.xdist_group("restarts")]
NET = 153
EXEC = "svc:/system/sundog/resource/exec:"
WEB = "svc:/site/web:default"
ALERTS = "/var/tmp/alerts"
#: `sh /opt/serve NAME` logs a start and leaves a process. `sh /opt/halt NAME` logs a stop and ends no process.
SERVE = "echo start >> /var/tmp/$1.log\nsleep 100000 &\necho $! > /var/tmp/$1.pid\n"
HALT = "echo stop >> /var/tmp/$1.log\n"
#: A server with a helper, which writes its pid file late.
FORKS = """echo start >> /var/tmp/forks.log
exec sleep 100001 &
sh -c 'until [ -e /var/tmp/go ]; do sleep 0.1; done; echo $$ > /var/tmp/forks.pid; exec sleep 100002' &
"""
IGNORES_SIGTERM = (
    "trap 'echo TERM >> /var/tmp/deaf.log' TERM\necho up >> /var/tmp/deaf.log\nwhile :; do sleep 1; done\n"
)
MANIFEST = """<!DOCTYPE service_bundle SYSTEM '/usr/share/lib/xml/dtd/service_bundle.dtd.1'>
<service_bundle type='manifest' name='web'><service name='site/web' type='service' version='1'>
<create_default_instance enabled='false'/>
<exec_method type='method' name='start' timeout_seconds='60' exec='/usr/bin/sh /opt/web'/>
<exec_method type='method' name='stop' exec=':kill' timeout_seconds='60'/>
<property_group name='startd' type='framework'><propval name='critical_failure_count' type='integer' value='1000'/>
<propval name='critical_failure_period' type='integer' value='1'/></property_group></service></service_bundle>"""
#: A server that exits cleanly on request, which is no error to SMF.
WEB_SERVER = """echo start >> /var/tmp/web.log
(until rm /var/tmp/web.end 2> /dev/null; do sleep 0.3; done) &
"""
SH = "type: exec, start: /usr/bin/sh"
GROUPS = {
    "db": {
        "server": f"{SH} /opt/serve db, stop: /usr/bin/sh /opt/halt db, recovery: {{restarts: 20}}",
        "app": f"{SH} /opt/serve app, needs: [server]",
        "other": f"{SH} /opt/serve other",
    },
    **{name: {"server": f"{SH} /opt/serve {name}, watch: off"} for name in ("crash-n1", "crash-n2")},
    "web": {"server": f"type: service, fmri: '{WEB}'"},
    "forks": {"server": f"{SH} /opt/forks, pidfile: /var/tmp/forks.pid, timeout: 2h, watch: {{every: 1s}}"},
    "route": {"rule": f"{SH} -c 'echo add >> /var/tmp/rule.log', stop: /usr/bin/sh /opt/halt rule, oneshot: true"},
    "plain": {"rule": f"{SH} -c 'echo add >> /var/tmp/plain.log'"},
    "slow": {"server": f"{SH} /opt/serve slow, stop: /usr/bin/sh /opt/linger slow"},
    "pair": {"good": f"{SH} /opt/serve good", "bad": f"{SH} -c 'test ! -e /var/tmp/broken && sh /opt/serve bad'"},
    "deaf": {"server": f"{SH} /opt/deaf &, stop: /usr/bin/true, stop_timeout: 10s"},
}
FILES = {
    "/opt/serve": SERVE,
    "/opt/halt": HALT,
    "/opt/linger": HALT + "while [ -e /var/tmp/linger ]; do sleep 0.1; done\n",
    "/opt/forks": FORKS,
    "/opt/deaf": IGNORES_SIGTERM,
    "/opt/web": WEB_SERVER,
    "/opt/alert": f"(cat; echo) >> {ALERTS}\n",
    "/var/svc/manifest/site/web.xml": MANIFEST,
}


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ServingSite]:
    """Yield a site on which every group is offline until a test starts it."""
    manual = dict.fromkeys(GROUPS, "[n1, n2]\n    start: manual")
    alert = "alerts: {note: {type: command, run: /usr/bin/sh /opt/alert}}"
    file = write_lab_files(
        tmp_path_factory.mktemp("restarts"),
        f"rs{os.getpid() % 100000}",
        NET,
        GROUPS,
        files=FILES,
        order=manual,
        more=[alert],
    )
    plan = json.loads(file.read_text())
    config = file.with_name("cluster.yaml")
    plan["nodes"]["n1"]["platform"] = "solaris11.4"
    file.write_text(json.dumps(plan))
    config.write_text(config.read_text().replace("timeout: 3s", f"timeout: {RESTARTS_WITHIN_S}s"))
    with Lab.up(file) as lab:
        for node in ("n1", "n2"):
            lab.wait_booted(node, 60)
        built = ServingSite(lab, NET)
        built.start()
        built.until(
            "the format is the newest", lambda: f"format {formats.NEWEST}," in " ".join(built.journal("FORMAT")), 90
        )
        yield built


def sundog(site: ServingSite, node: str, line: str) -> str:
    return str(site.lab.exec(node, ["/bin/sh", "-c", f"sundog {line}"], timeout=120).stdout)


def bring_up(site: ServingSite, group: str, node: str, *logs: str) -> None:
    """Restart the group on `node`, with its failures cleared and these logs empty."""
    sundog(site, node, f"group offline {group}")
    sundog(site, node, f"group clear {group}")
    site.sh(node, "rm -f " + " ".join(f"/var/tmp/{name}.log" for name in (group, *logs)))
    site.fit(group, node)
    sundog(site, node, f"group online {group} --node {node}")


def log(site: ServingSite, node: str, name: str) -> list[str]:
    return site.lines(node, f"/var/tmp/{name}.log")


def is_up(site: ServingSite, node: str, group: str) -> bool:
    return site.state(node, f"svc:/system/sundog/group:{group}") == "online"


def kill(site: ServingSite, node: str, name: str) -> None:
    site.sh(node, f"kill $(cat /var/tmp/{name}.pid)")


def other(node: str) -> str:
    return "n2" if node == "n1" else "n1"


@pytest.mark.parametrize(("node", "what"), [("n1", "group suspend db"), ("n2", "suspend")])
def test_suspended_server_stays_stopped_across_a_coordinator_restart_and_recovers_after_resume(
    site: ServingSite, node: str, what: str
) -> None:
    bring_up(site, "db", node, "app", "other")
    sundog(site, other(node), f"{what} --for 1h --reason upgrade")
    try:
        kill(site, node, "db")
        site.until("the server is disabled", lambda: site.state(node, f"{EXEC}db,server") == "disabled")
        coordinator = site.pid(node)
        site.sh(node, f"svcadm restart {COORDINATOR}")
        site.until(
            "the next coordinator has a lease",
            lambda: site.pid(node) not in ("", coordinator) and site.status(node).get("lease_s"),
            60,
        )
        site.until(
            "the check finds the server unhealthy",
            lambda: site.entry("db", node).get("watch", {}).get("server", {}).get("said"),
            60,
        )
        assert [log(site, node, name) for name in ("db", "app", "other")] == [["start"]] * 3
    finally:
        sundog(site, node, what.replace("suspend", "resume"))
    site.until("the group runs again", lambda: is_up(site, node, "db") and len(log(site, node, "app")) == 2, 60)
    assert log(site, node, "db") == ["start", "stop", "start"] and log(site, node, "other") == ["start"]
    assert "maintenance" not in site.sh(node, "svcs -H -o state '*/sundog/*'")
    assert site.entry("db", node)["owner"] == node and not site.entry("db", node)["failures"]


def test_a_suspended_resource_stays_stopped_through_other_restarts_until_an_operator_starts_it(
    site: ServingSite,
) -> None:
    bring_up(site, "db", "n2", "app", "other")
    server = f"{EXEC}db,server"
    sundog(site, "n1", "resource suspend db.server --for 1h --reason upgrade")
    try:
        kill(site, "n2", "db")
        site.until("the server is disabled", lambda: site.state("n2", server) == "disabled")
        sundog(site, "n2", "resource restart db.other")
        assert log(site, "n2", "db") == ["start"] and log(site, "n2", "other") == ["start"] * 2
        site.sh("n2", f"svcadm enable -t {server}")
        site.until("the group runs", lambda: is_up(site, "n2", "db"))
        site.sh("n2", f"svcadm restart {server}")
        site.until("the group runs again", lambda: len(log(site, "n2", "app")) == 3 and is_up(site, "n2", "db"), 60)
    finally:
        sundog(site, "n2", "resource resume db.server")


def count_entries(site: ServingSite, code: str, text: str) -> int:
    return sum(text in line for line in site.journal(code))


def test_svcadm_enable_during_the_stop_brings_the_group_back(site: ServingSite) -> None:
    instance = "svc:/system/sundog/group:slow"
    bring_up(site, "slow", "n2")
    site.sh("n2", f"touch /var/tmp/linger; svcadm disable -s {instance}")
    site.until("the server is stopping", lambda: log(site, "n2", "slow") == ["start", "stop"])
    site.sh("n2", f"svcadm enable {instance}")
    site.until("the request is journaled", lambda: count_entries(site, "ASKED", "svcadm: online slow"))
    site.sh("n2", "rm /var/tmp/linger")
    site.until("the group runs again", lambda: is_up(site, "n2", "slow") and len(log(site, "n2", "slow")) == 3)

    sundog(site, "n2", "group offline slow")
    site.sh("n2", f"svcadm enable -t {instance}; sundog group offline slow")
    site.until("the instance is disabled", lambda: site.state("n2", instance) == "disabled")
    site.until("the group is offline", lambda: site.entry("slow")["state"] == "offline")
    assert not count_entries(site, "DISABLED-HERE", "slow")


@pytest.mark.parametrize(("command", "action"), [("restart", "restart"), ("disable", "stop")])
def test_svcadm_on_a_resource_is_an_operators_act(site: ServingSite, command: str, action: str) -> None:
    def count_failures() -> list[int]:
        return [len(site.journal(code)) for code in ("RESOURCE-ILL", "STARTED-AGAIN")]

    bring_up(site, "db", "n2", "app", "other")
    before = count_failures()
    site.sh("n2", f"svcadm {command} {EXEC}db,server")
    if command == "disable":
        site.until("the dependent is off too", lambda: site.state("n2", f"{EXEC}db,app") == "disabled")
        site.sh("n2", f"svcadm enable -st {EXEC}db,server")
    site.until("the group runs again", lambda: len(log(site, "n2", "app")) == 2 and is_up(site, "n2", "db"))
    assert count_entries(site, "ASKED", f"svcadm: {action} resource db.server") == 1
    assert count_failures() == before and log(site, "n2", "other") == ["start"]


def test_application_starts_and_stays_up_beside_one_that_starts_nowhere(site: ServingSite) -> None:
    for node in site.nodes:
        site.sh(node, "touch /var/tmp/broken")
    site.fit("pair", "n2")
    site.sh("n2", "svcadm enable -t svc:/system/sundog/group:pair")
    site.until("the start is retried", lambda: count_entries(site, "RESTART-FAILED", "bad of group pair"), 60)
    for node in site.nodes:
        site.sh(node, "rm /var/tmp/broken")
    site.until("the group runs", lambda: any(is_up(site, node, "pair") for node in site.nodes), 60)
    assert all(len(log(site, node, "good")) <= 1 for node in site.nodes)


def test_illumos_does_not_stop_restarts_below_the_restart_limit(site: ServingSite) -> None:
    bring_up(site, "db", "n2", "app")
    for starts in range(2, 7):
        kill(site, "n2", "db")
        site.until(
            "the group runs again", lambda n=starts: len(log(site, "n2", "app")) >= n and is_up(site, "n2", "db")
        )
    assert site.entry("db")["owner"] == "n2" and not site.entry("db")["failures"]


@pytest.mark.parametrize("node", ["n1", "n2"])
def test_crashing_server_fails_over_at_the_restart_limit_with_an_alert(site: ServingSite, node: str) -> None:
    group = f"crash-{node}"
    bring_up(site, group, node)
    site.fit(group, other(node))
    site.sh(node, f"svcadm restart {EXEC}{group},server")  # an operator's restart does not count
    for starts in (2, 3, 4):
        site.until("the group runs", lambda n=starts: len(log(site, node, group)) == n and is_up(site, node, group))
        kill(site, node, group)
    site.until("the group has failed over", lambda: site.places(group)[0] == other(node), 60)
    assert len(log(site, node, group)) == 4
    assert "recovery.restarts" in site.entry(group)["failures"][0]["reason"]
    site.until(
        "the failover is alerted",
        lambda: any(
            "moved" in alert["kinds"] and group in str(alert)
            for one in site.nodes
            for alert in map(json.loads, site.lines(one, ALERTS))
        ),
        120,
    )


def test_suspended_smf_service_stays_stopped_and_an_operator_can_start_it(site: ServingSite) -> None:
    bring_up(site, "web", "n1")
    sundog(site, "n2", "group suspend web --for 1h --reason upgrade")
    try:
        site.sh("n1", f"svcadm restart {WEB}")
        site.until(
            "the service runs again",
            lambda: (
                len(log(site, "n1", "web")) == 2
                and site.state("n1", WEB) == "online"
                and site.sh("n1", "ls /var/run/sundog/suspended")
            ),
        )
        site.sh("n1", "touch /var/tmp/web.end")
        site.until("the service is disabled", lambda: site.state("n1", WEB) == "disabled")
        assert len(log(site, "n1", "web")) == 2
    finally:
        sundog(site, "n1", "group resume web")
    site.until("the service has recovered", lambda: site.state("n1", WEB) == "online" and is_up(site, "n1", "web"), 60)
    assert len(log(site, "n1", "web")) == 3
    sundog(site, "n1", "group offline web")


def test_smf_service_that_keeps_exiting_fails_over(site: ServingSite) -> None:
    bring_up(site, "web", "n2")
    site.fit("web", "n1")

    def end_service_and_check_failure() -> bool:
        site.sh("n2", "sleep 2; touch /var/tmp/web.end")
        return bool(site.entry("web")["failures"])

    site.until("the group has failed on n2", end_service_and_check_failure, 90)
    site.until("the group has failed over", lambda: site.places("web")[0] == "n1", 60)
    assert "recovery.restarts" in site.entry("web")["failures"][0]["reason"]
    sundog(site, "n1", "group offline web")
    site.sh("n2", "rm -f /var/tmp/web.end")


def test_a_one_shot_runs_once_and_its_stop_command_undoes_it(site: ServingSite) -> None:
    bring_up(site, "route", "n1", "rule")
    site.well("route", "rule")
    sundog(site, "n1", "group offline route")
    assert log(site, "n1", "rule") == ["add", "stop"]


def test_a_start_command_that_leaves_no_process_fails_once_on_each_host_and_names_the_remedy(site: ServingSite) -> None:
    for node in site.nodes:
        site.fit("plain", node)
    done = site.lab.exec("n1", ["sundog", "group", "online", "plain"], check=False, timeout=120)
    sundog(site, "n1", "group offline plain")
    assert done.returncode != 0 and "oneshot: true" in done.stderr
    assert [log(site, node, "plain") for node in site.nodes] == [["add"], ["add"]]


def test_pid_file_may_be_stale_or_late_and_distinguishes_the_server_from_its_helper(site: ServingSite) -> None:
    server = f"{EXEC}forks,server"
    stranger = site.sh("n1", "exec sleep 100003 > /dev/null 2>&1 & echo $! | tee /var/tmp/forks.pid").strip()
    site.fit("forks", "n1")
    sundog(site, "n1", "group online forks --node n1 --no-wait")
    site.until("the start command has run", lambda: log(site, "n1", "forks"))
    assert site.state("n1", server) == "offline*"
    assert int(site.sh("n1", f"svcprop -p start/timeout_seconds {server}")) > 7200
    site.sh("n1", "touch /var/tmp/go")
    site.well("forks", "server")
    kill(site, "n1", "forks")
    site.until("the server is restarted", lambda: len(log(site, "n1", "forks")) == 2 and is_up(site, "n1", "forks"), 60)
    site.sh("n1", f"echo {stranger} > /var/tmp/forks.pid")
    sundog(site, "n1", "group offline forks")
    assert site.sh("n1", "pgrep -f '^sleep 10000[123]$'").split() == [stranger]
    site.sh("n1", f"kill {stranger}")


def test_processes_that_a_stop_command_leaves_get_sigterm_and_then_sigkill(site: ServingSite) -> None:
    bring_up(site, "deaf", "n1")
    site.until("the server ignores SIGTERM", lambda: log(site, "n1", "deaf"))
    sundog(site, "n1", "group offline deaf")
    assert log(site, "n1", "deaf") == ["up", "TERM"] and not site.sh("n1", "pgrep -f '/opt/dea[f]'", check=False)
    assert "timed out" not in site.sh("n1", f"cat $(svcs -L {EXEC}deaf,server)")
