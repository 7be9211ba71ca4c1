"""Groups and resources on a Linux host with real systemd, set up by `sundog init --single`.

The steps share one host and run in order: the first counts all mail, and the last stops Sundog.
"""

import json
import mailbox
import shlex
import subprocess
import sys
from contextlib import contextmanager

from lab.linux.hosts import linux_hosts

HOST = "web1"
CLIENT = "10.70.0.200"
EVENTS = "/var/log/events"
FAST = {"every": "1s", "within": "5s"}
SLOW = {"every": "3s"}
#: Everything that systemd, or Sundog's own encoding of parameters, treats specially.
ODD_TEXT = r"""50% %n %% $HOME ${HOME} $$ "double" 'single' \n \\ ; # 日本語 \ """.strip()
NGINX = "sundog-resource-nginx:web.server.service"
BASE = "sundog-resource-exec:app.base.service"
TOP = "sundog-resource-exec:app.top.service"
WORKER_UNIT = f"""\
[Service]
ExecStart=/bin/sleep infinity
ExecStop=+/bin/sh -c 'echo stop worker >> {EVENTS}'
User=daemon
Restart=always
[Install]
WantedBy=multi-user.target
"""
#: A service that cannot finish a start or stop while /run/slow.wait exists.
SLOW_UNIT = """\
[Service]
ExecStartPre=/bin/sh -c 'while test -e /run/slow.wait; do sleep 0.1; done; touch /run/slow.up'
ExecStart=/bin/sleep infinity
ExecStop=/bin/sh -c 'rm /run/slow.up; while test -e /run/slow.wait; do sleep 0.1; done'
"""
EARLIER_UNIT = "[Unit]\nBefore=slow.service\n[Service]\nType=oneshot\nExecStart=/bin/sleep infinity\n"
SLOW_GROUP = {
    "resources": {"server": {"type": "service", "unit": "slow", "watch": FAST}},
    "monitors": {"up": {"type": "command", "run": "/usr/bin/test -e /run/slow.up", "every": "1s", "start_wait": "1s"}},
}


def recorded(name, start="true", **more):
    """Return an exec resource that records its starts and stops."""
    return {
        "type": "exec",
        "start": f"/bin/echo start {name} >> {EVENTS}; {start}",
        "stop": f"/bin/echo stop {name} >> {EVENTS}",
        "watch": FAST,
        **more,
    }


def daemon(name, **more):
    """Return an exec resource whose server leaves the session of its start command."""
    resource = recorded(name, f"setsid sleep 86400 & echo $! > /run/{name}.pid", stop_timeout="10s", **more)
    return {**resource, "stop": f"{resource['stop']}; kill $(cat /run/{name}.pid) || true"}


GROUPS = {
    "web": {"resources": {"server": {"type": "nginx", "config": "/etc/nginx/nginx.conf", "watch": FAST}}},
    "app": {
        "recovery": {"restarts": 2, "final": "nothing"},  # a written `final` makes the limit strict
        "resources": {
            "top": daemon("top", needs=["base"]),
            "base": daemon("base"),
        },
    },
    "unit": {
        "recovery": {"restarts": 1, "final": "nothing"},
        "resources": {
            "worker": {"type": "service", "unit": "worker", "watch": FAST},
            # A shutdown stops a socket only after Sundog.
            "socket": {"type": "service", "unit": "lazy.socket", "watch": SLOW},
            "client": recorded("client", oneshot=True, needs=["worker"]),
        },
    },
    "misc": {
        "resources": {
            "odd": recorded("odd", f"printf %s {shlex.quote(ODD_TEXT)} > /run/odd", oneshot=True, watch=SLOW),
            "user": {"type": "exec", "start": "/bin/sleep 86402", "background": True, "user": "nobody", "watch": SLOW},
            "agent": {"type": "ocf", "agent": "heartbeat:Dummy", "watch": SLOW},
            "db": {
                "type": "postgresql",
                "data": "/var/lib/postgresql/15/main",
                "config": "/etc/postgresql/15/main/postgresql.conf",
                "watch": SLOW,
            },
        }
    },
}
ALERTS = {"ops": {"type": "mail", "to": ["ops@example.com"], "server": CLIENT, "tls": "none"}}


def apply(site, groups, check=True):
    text = json.dumps({"cluster": HOST, "mode": "single", "groups": groups, "alerts": ALERTS}, ensure_ascii=False)
    site.put(HOST, "/root/single.yaml", text)
    return site.lab.exec(HOST, ["sundog", "apply", "--yes", "/root/single.yaml"], check=check, timeout=180)


def group_status(site, name):
    return site.status(HOST).get("groups", {}).get(name, {})


def until_healthy(site, *names):
    def is_healthy(name):
        group = group_status(site, name)
        is_up = group.get("state") == "online" and set(group["resources"].values()) == {"online"}
        return is_up and not group["ill"] and {check["state"] for check in group["watch"].values()} == {"good"}

    site.until(f"{names} are healthy", lambda: all(map(is_healthy, names)), 180)


def until_state(site, name, state):
    site.until(f"{name} is {state}", lambda: group_status(site, name).get("state") == state)


@contextmanager
def new_run(site, *units):
    """Wait, after the block, until these units are active in another run."""
    before = {unit: site.unit(HOST, unit, "InvocationID") for unit in units}
    yield
    for unit, old in before.items():
        site.until(
            f"{unit} runs again",
            lambda unit=unit, old=old: (
                site.unit(HOST, unit, "InvocationID") != old and site.unit(HOST, unit) == "active"
            ),
        )


def take_events(site):
    return site.sh(HOST, f"cat {EVENTS}; : > {EVENTS}").splitlines()


def fetch_page(site):
    code = "import http.client, sys; c = http.client.HTTPConnection(sys.argv[1]); c.request('GET', '/'); "
    code += "print(c.getresponse().status)"
    return site.lab.exec("client", [sys.executable, "-c", code, site.address(HOST)], timeout=60).stdout.strip()


@contextmanager
def mail_server(site, directory):
    """Run a mail server on the client, and yield a function that returns the subjects that it has received."""
    box = mailbox.Maildir(directory)
    command = [sys.executable, "-m", "aiosmtpd", "-n", "-l", f"{CLIENT}:25", "-c", "aiosmtpd.handlers.Mailbox"]
    server = site.lab.popen("client", [*command, str(directory)], stdin=subprocess.DEVNULL)
    try:
        yield lambda: [" ".join(mail["Subject"].split()) for mail in box]
    finally:
        server.terminate()
        server.wait()


def set_up(site):
    site.put(HOST, "/etc/systemd/system/worker.service", WORKER_UNIT)
    site.put(HOST, "/etc/systemd/system/lazy.service", "[Service]\nExecStart=/bin/sleep infinity\n")
    site.put(HOST, "/etc/systemd/system/lazy.socket", "[Socket]\nListenStream=/run/lazy\n")
    site.sh(HOST, "sundog init --single")
    apply(site, GROUPS)
    until_healthy(site, *GROUPS)
    assert fetch_page(site) == "200"
    assert site.sh(HOST, "cat /run/odd") == ODD_TEXT
    assert site.sh(HOST, "ps -o args= -u nobody").split() == ["/bin/sleep", "86402"]
    assert site.sh(HOST, "runuser -u postgres -- psql -Atc 'select 1'").strip() == "1"
    events = take_events(site)
    assert events.index("start base") < events.index("start top")


def a_hung_nginx_is_restarted_and_one_alert_is_sent(site, subjects):
    with new_run(site, NGINX):
        site.sh(HOST, f"systemctl kill --signal=STOP {NGINX}")
    until_healthy(site, "web")
    assert fetch_page(site) == "200"
    site.until("the recovery is mailed", lambda: any(one.startswith("OK: ") for one in subjects()))

    def is_all_sent():
        (alert,) = json.loads(site.sh(HOST, "sundog alert list --json"))["alerts"]
        return not alert["waiting"] and site.status(HOST)["health"] == "ok"

    site.until("no other mail is due", is_all_sent)
    *opening, subject = subjects()
    assert [one.partition(":")[0] for one in opening] in ([], ["CRITICAL"])  # the latter after a slow restart
    assert subject.startswith("OK: [web1] resource server of web failed")


def a_crash_restarts_dependents_in_order_until_the_restarts_are_used_up(site):
    for _ in range(2):
        take_events(site)
        with new_run(site, BASE, TOP):
            site.sh(HOST, f"systemctl kill --signal=KILL {BASE}")
        events = take_events(site)
        assert sorted(events[:2]) == ["stop base", "stop top"] and events[2:] == ["start base", "start top"]
        until_healthy(site, "app")
    site.sh(HOST, f"systemctl kill --signal=KILL {BASE}")
    site.until("the group is unhealthy", lambda: group_status(site, "app")["ill"])
    site.until("nothing is left", lambda: site.unit(HOST, BASE) == site.unit(HOST, TOP) == "inactive")
    assert "start base" not in take_events(site)


def an_operator_stops_and_starts_a_group_with_systemctl(site):
    site.sh(HOST, "systemctl stop sundog-group-app")
    until_state(site, "app", "offline")
    assert group_status(site, "app")["wanted"] == "offline"
    take_events(site)
    assert site.lab.exec(HOST, ["systemctl", "start", BASE], check=False).returncode != 0
    assert take_events(site) == []
    site.sh(HOST, "sundog group clear app; systemctl start sundog-group-app")
    until_healthy(site, "app")


def an_operators_restarts_are_not_counted(site):
    for _ in range(3):
        with new_run(site, BASE, TOP):
            site.sh(HOST, f"systemctl restart {BASE}")
    until_healthy(site, "app")


def a_suspended_resource_stays_down_until_an_operator_starts_it(site):
    site.sh(HOST, "sundog group suspend unit --for 1h --reason test && sundog group suspend app --for 1h --reason test")

    def is_held():
        return site.sh(HOST, "ls /run/sundog/suspended/worker.service", check=False)

    site.until("the hold file exists", is_held)
    with new_run(site, "worker"):
        site.sh(HOST, "systemctl restart worker")
    take_events(site)
    site.sh(HOST, f"systemctl kill --signal=KILL worker {TOP}")
    site.until("both stay down", lambda: site.unit(HOST, "worker") == site.unit(HOST, TOP) == "inactive")
    site.until("the coordinator has seen that", lambda: not is_held())
    assert not [event for event in take_events(site) if event.startswith("start")]
    site.sh(HOST, f"systemctl start worker {TOP}")
    for name in ("unit", "app"):  # before the first health checks
        site.control(HOST).ask(op="maintain", request="resume", group=name)
    until_healthy(site, "unit", "app")
    assert take_events(site) == ["start top"]


def the_restarts_of_a_units_own_setting_are_counted(site):
    with new_run(site, "worker"):
        site.sh(HOST, "systemctl kill --signal=KILL worker")
    site.until("the restart is logged", lambda: "worker: systemd is restarting" in site.sh(HOST, "sundog log -n 10"))
    site.sh(HOST, "systemctl kill --signal=KILL worker")
    site.until(
        "it is kept stopped", lambda: group_status(site, "unit")["ill"] and site.unit(HOST, "worker") == "inactive"
    )
    site.sh(HOST, "sundog group restart unit")
    until_healthy(site, "unit")


def timeouts_are_stretched_and_a_restart_of_the_coordinator_stops_nothing(site):
    take_events(site)
    assert site.unit(HOST, TOP, "TimeoutStopUSec") == "20s"
    site.sh(HOST, "sundog timeouts stretch 2 --for 1h --reason test app")
    site.until("the timeout has doubled", lambda: site.unit(HOST, TOP, "TimeoutStopUSec") == "40s")
    site.sh(HOST, "systemctl restart sundog-coordinator")
    until_healthy(site, *GROUPS)
    site.sh(HOST, "sundog timeouts reset app")
    site.until("the timeout is back", lambda: site.unit(HOST, TOP, "TimeoutStopUSec") == "20s")
    assert take_events(site) == []


def unusable_units_are_refused_in_words(site):
    site.put(HOST, "/etc/systemd/system/once.service", "[Service]\nType=oneshot\nExecStart=/bin/true\n")
    site.put(HOST, "/etc/systemd/system/boots.service", WORKER_UNIT + "Alias=other.service\n")
    site.sh(HOST, "systemctl mask hidden; systemctl enable boots")
    units = {
        "nowhere": "there is no unit nowhere.service",
        "hidden": "hidden.service is masked",
        "other": "is an alias of boots.service",
        "once": "is a one-shot",
        "boots": "starts at boot without its group",
    }
    resources = {name: {"type": "service", "unit": name} for name in units}
    result = apply(site, {**GROUPS, "bad": {"resources": resources}}, check=False)
    assert [text for text in units.values() if text not in result.stdout + result.stderr] == []
    assert result.returncode != 0 and not group_status(site, "bad")
    site.sh(HOST, "systemctl disable boots")


def a_failed_start_shows_its_output_and_apply_removes_the_units(site):
    broken = {"type": "exec", "start": "/bin/echo the licence has expired; exit 3"}
    apply(site, {**GROUPS, "bad": {"resources": {"one": broken, "two": recorded("two", needs=["one"])}}}, check=False)
    site.until("the start has failed", lambda: group_status(site, "bad").get("failures"))
    logs = site.control(HOST).ask(op="method-logs", group="bad")["logs"]
    assert [(log["resource"], log["method"]) for log in logs] == [("one", "start")]
    assert "the licence has expired" in logs[0]["lines"]
    assert "start two" not in take_events(site)
    site.sh(HOST, "sundog group offline bad misc")
    apply(site, {name: GROUPS[name] for name in ("web", "app", "unit")})
    left = site.sh(HOST, "ls /run/systemd/system; systemctl list-units --all --plain 'sundog-*'; ps -e -o args")
    assert [word for word in (":bad.", "-bad.", ":misc.", "-misc.", "86402", "postgres") if word in left] == []


def a_reboot_stops_in_order_and_the_groups_return(site):
    take_events(site)
    pid = site.lab.pid(HOST)
    site.sh(HOST, "systemctl reboot", check=False)
    site.until_rebooted(HOST, pid)
    until_healthy(site, "web", "app", "unit")
    assert fetch_page(site) == "200"
    # The coordinator repeats the stop of a resource that it finds stopped already.
    events = list(dict.fromkeys(take_events(site)))
    assert [one for one in events if one.endswith(("top", "base"))] == [
        "stop top",
        "stop base",
        "start base",
        "start top",
    ]
    assert [one for one in events if one.endswith(("client", "worker"))] == [
        "stop client",
        "stop worker",
        "start client",
    ]


def package_upgrades_and_starts_by_hand_cause_no_recovery(site):
    def read_monitor():
        return group_status(site, "slow")["monitors"]["up"]

    def until_monitor_is(state):
        site.until(f"the monitor is {state}", lambda: read_monitor()["state"] == state)

    def read_codes():
        entries = site.control(HOST).ask(op="journal", lines=1000)["entries"]
        return {entry["code"] for entry in entries if entry.get("group") == "slow"}

    site.put(HOST, "/etc/systemd/system/slow.service", SLOW_UNIT)
    site.put(HOST, "/etc/systemd/system/earlier.service", EARLIER_UNIT)
    site.sh(HOST, "touch /run/slow.wait")
    apply(site, {**{name: GROUPS[name] for name in ("web", "app", "unit")}, "slow": SLOW_GROUP})
    site.until("the service is starting", lambda: site.unit(HOST, "slow") == "activating")
    site.sh(HOST, "systemctl daemon-reexec; systemctl restart dbus; rm /run/slow.wait")
    until_monitor_is("good")
    assert "METHOD-FAILED" not in read_codes()

    site.sh(HOST, "touch /run/slow.wait; systemctl restart --no-block slow")
    until_monitor_is("bad")
    site.sh(HOST, "systemctl start --no-block earlier; rm /run/slow.wait")
    site.until("the start waits for the earlier unit", lambda: site.unit(HOST, "slow") == "inactive")
    read_by_s = read_monitor()["for_s"] + 3
    site.until("the state was read", lambda: "RESOURCE-ILL" in read_codes() or read_monitor()["for_s"] > read_by_s)
    site.sh(HOST, "systemctl stop earlier")
    until_monitor_is("good")
    assert "RESOURCE-ILL" not in read_codes()

    site.sh(HOST, "sundog group suspend slow --for 1h --reason test && systemctl stop slow")
    site.until("the failure is known", lambda: "RESOURCE-ILL" in read_codes())
    site.sh(HOST, "systemctl start slow")
    site.control(HOST).ask(op="maintain", request="resume", group="slow")
    until_monitor_is("good")
    assert "RESTARTING" not in read_codes()


def a_change_of_target_takes_no_group_offline(site):
    take_events(site)
    with new_run(site, "worker"):  # systemd stops it, because it is not enabled
        site.sh(HOST, "systemctl isolate multi-user.target")
    until_healthy(site, "web", "app", "unit")
    assert "stop base" not in take_events(site)


def stopping_sundog_stops_the_groups(site):
    site.sh(HOST, "systemctl stop sundog")
    assert [site.unit(HOST, unit) for unit in (NGINX, BASE, TOP, "worker")] == ["inactive"] * 4


STEPS = (
    a_crash_restarts_dependents_in_order_until_the_restarts_are_used_up,
    an_operator_stops_and_starts_a_group_with_systemctl,
    an_operators_restarts_are_not_counted,
    the_restarts_of_a_units_own_setting_are_counted,
    a_suspended_resource_stays_down_until_an_operator_starts_it,
    timeouts_are_stretched_and_a_restart_of_the_coordinator_stops_nothing,
    unusable_units_are_refused_in_words,
    a_failed_start_shows_its_output_and_apply_removes_the_units,
    a_reboot_stops_in_order_and_the_groups_return,
    package_upgrades_and_starts_by_hand_cause_no_recovery,
    a_change_of_target_takes_no_group_offline,
    stopping_sundog_stops_the_groups,
)


def test_a_linux_host_runs_and_recovers_its_groups(tmp_path):
    with linux_hosts("lg", (HOST,)) as site, mail_server(site, tmp_path / "mail") as subjects:
        set_up(site)
        a_hung_nginx_is_restarted_and_one_alert_is_sent(site, subjects)
        for step in STEPS:
            step(site)
