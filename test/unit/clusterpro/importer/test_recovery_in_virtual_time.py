"""An imported monitor that fails or hangs recovers as clp.conf says, or else the report has a TODO for it.

The real monitord and coordinators run the result. SUNDOG_CLP_CONFS may name a directory with further *.conf files.
"""

import asyncio
import itertools
import os
import re
from functools import cache, partial
from pathlib import Path
from xml.etree import ElementTree

import pytest
import yaml

from sundog import runtime
from sundog.monitord.health_state import BAD, SECONDARY, UNKNOWN, ProbeResult
from unit.clusterpro.importer.expected_recovery import expect_recovery, expect_stall
from unit.clusterpro.importer.samples import SAMPLE_TODOS, TEXT, add, run
from virtual import threads
from virtual.cluster import run_cluster

pytestmark = pytest.mark.slow

#: The time in which the coordinators turn a confirmed failure into a stop.
SLACK_S = 2
#: These ask only for a value, which `complete` supplies. They excuse no difference.
VALUE_TODOS = ("missing-script", "foreign-device", "password-needed")
#: These concern a fault that several checks or nodes have at once. They excuse no difference for a single check.
SHARED_FAULT_TODOS = {"compared-monitors", "waits-for-group", "waits-for-health-check", "link-tolerance"}
#: These concern a fault that returns, a refusal, a lost link, or a failed start or stop. They excuse nothing here.
OTHER_FAULT_TODOS = {*SAMPLE_TODOS, "refused-request", "link-test"}
GROUP = "relation/type=grp relation/name=failover1"
SCRIPT = "parameters/path=/opt/check relation/type=rsc relation/name=exec-db"
ONCE = "emergency/threshold/restart=1"
MONITORS = {
    "genw@retries": f"{SCRIPT} polling/reconfirmation=2 {ONCE} emergency/action=2",
    "genw@no-recovery": f"{SCRIPT} {ONCE} emergency/threshold/fo=0 emergency/timeout/notrecovery/use=1",
    "psqlw@whole-group": f"{GROUP} {ONCE} emergency/timeout/notreconfirmation/use=1",
    "ipw@gateway": f"{GROUP} parameters/list@0/ip=10.243.0.7 emergency/threshold/restart=0",
    "fipw@address": f"{GROUP} target=fip1 {ONCE} emergency/threshold/fo=0",
    "volmgrw@pool": f"relation/type=rsc relation/name=volmgr1 {ONCE} emergency/threshold/fo=0 emergency/action=2",
    "diskw@on-pool": f"relation/type=rsc relation/name=volmgr1 {ONCE} parameters/object=/o/x emergency/threshold/fo=0",
    "genw@panic": "parameters/path=/opt/check target=exec-db relation/type=cls emergency/action=10",
}


def build_sample(names, text=TEXT):
    text = re.sub(r"(?s)<psqlw .*</psqlw>", "", text).replace("6000", "20000").replace(">90<", ">20<")
    timing = "polling/interval=7 polling/timeout=3"
    words = [f"{name}/{word}" for name in names for word in f"{timing} {MONITORS[name]}".split()]
    return add(" ".join(words), "</monitor>", text).encode()


SAMPLES = {
    "pair": build_sample([name for name in MONITORS if name != "psqlw@whole-group"]),
    "single": build_sample(["psqlw@whole-group"], re.sub(r'(?s)<server name="n2">.*</server>', "", TEXT)),
}
FOLDER = os.environ.get("SUNDOG_CLP_CONFS")
FILES = {
    **SAMPLES,
    **{path.name: path.read_bytes() for path in (sorted(Path(FOLDER).glob("*.conf")) if FOLDER else ())},
}


def parse(data):
    return ElementTree.fromstring(re.sub(r"<\?xml.*?\?>", "", data.decode("ascii", "ignore")))


CASES = [
    (file, monitor.get("name"), fault)
    for file, data in FILES.items()
    for monitor in parse(data).findall("monitor/*[@name]")
    for fault in {"types": (), "userw": ("hangs",)}.get(monitor.tag, ("fails", "hangs"))
]


@cache
def import_file(file):
    has_disk = parse(FILES[file]).findall("heartbeat/diskhb")
    return run(FILES[file], quorum_disk="" if has_disk else "/dev/rdsk/c0t9d0s6")


def complete(text):
    """Fill in what a person would, without touching timing or recovery. No virtual host runs the scripts."""
    config = yaml.safe_load(text.replace(" scripts/", " /nonexistent/"))
    config.pop("scripts", None)
    for group in config["groups"].values():
        for name, spec in group["resources"].items():
            if "<TODO>" in spec.values():
                kept = {key: spec[key] for key in ("needs", "watch", "recovery") if key in spec}
                group["resources"][name] = {"type": "exec", "start": f"/nonexistent/{name}", **kept}
        for spec in (*group["resources"].values(), *group.get("monitors", {}).values()):
            spec.get("recovery", {}).pop("script", None)
    for spec in config.get("monitors", {}).values():
        spec.get("recovery", {}).pop("script", None)
    return yaml.safe_dump(config, sort_keys=False).replace("<TODO>", "/dev/rdsk/c0t2d0s6")


class FaultyCheck:
    """Makes one check fail on every node, and records what happens to the resources."""

    def __init__(self, cluster, group, name, hangs):
        self.cluster = cluster
        self.subject = (group, name)
        self.hangs = hangs
        self.events = []
        for machine in cluster.machines:
            machine.run_check = partial(self.run_check, machine, machine.run_check)
            for one in cluster.config.groups.values():
                for spec in one.resources:
                    resource = machine.resource(one.name, spec.name)
                    resource.during_start = partial(self.record, "start", machine, spec.name)
                    resource.during_stop = partial(self.record, "stop", machine, spec.name)

    def record(self, kind, machine, name=""):
        self.events.append((self.cluster.scheduler.now, kind, machine.name, name))

    def run_check(self, machine, run_other, order):
        if (order.group, order.resource) != self.subject:
            return run_other(order)
        self.record("check", machine)
        if not self.hangs:
            return ProbeResult(BAD, "injected")
        threads.sleep(order.spec.within_s)
        return ProbeResult(BAD if order.kind == SECONDARY else UNKNOWN, "no reply", may_hang=True)

    def check_once(self, type_name, params, within_s, *_):
        """A comparison between the nodes finds that only the owner has the fault."""
        state = "good"
        if runtime.current().host.runs(self.subject[0]):
            state = "unknown" if self.hangs else "bad"
        took_s = within_s if state == "unknown" else 0
        threads.sleep(took_s)
        return {"state": state, "said": "injected", "warning": "", "took_s": took_s}

    def list_actions(self):
        """Return the time and the kind of each action, up to the first reset."""
        resets = sorted(at for machine in self.cluster.machines for at in machine.resets)[:1]
        events = [event for event in self.events if event[1] != "check" and not (resets and event[0] >= resets[0])]
        runs = [list(run) for _, run in itertools.groupby(events, lambda event: event[1])]
        actions = []
        for stops, starts in itertools.zip_longest(runs[::2], runs[1::2]):
            at, _, node, _ = stops[0]
            if not starts:
                actions.append((at, "stop"))
            else:
                actions.append((at, {name for *_, name in starts} if starts[0][2] == node else "failover"))
        return actions + [(at, "reset") for at in resets]


async def wait_for(condition, within_s):
    """Poll more cheaply than `until`. The events carry their exact times."""
    for _ in range(round(within_s)):
        if not condition():
            await asyncio.sleep(1)
    assert condition()


async def wait_until_online(cluster):
    """A new leader moves no group for one heartbeat timeout, so wait for that too."""
    await wait_for(lambda: all(map(cluster.is_online, cluster.config.groups)), 300)
    await asyncio.sleep(cluster.config.timing.timeout_s)


async def stall_host(expected, cluster):
    await wait_until_online(cluster)
    owner = next(machine for machine in cluster.machines if machine.active_groups())
    owner.host_problems["processes"] = "injected"
    began_at = cluster.scheduler.now
    await wait_for(lambda: owner.resets, expected.delay_s * 8 / 6 + SLACK_S)  # the probe runs six times in a period
    assert owner.resets[0] >= began_at + expected.delay_s


async def break_check(expected, target, hangs, monkeypatch, cluster):
    await wait_until_online(cluster)
    await asyncio.sleep(expected.interval_s + SLACK_S)
    keys = target.split(".")
    check = FaultyCheck(cluster, keys[1] if keys[0] == "groups" else "", keys[-1], hangs)
    monkeypatch.setattr("sundog.monitord.single_check.check_once", check.check_once)
    await wait_for(lambda: check.events, expected.interval_s + SLACK_S)
    count = len(expected.actions)
    await wait_for(lambda: len(check.list_actions()) >= count, count * expected.cycle_s)
    await asyncio.sleep(expected.cycle_s)  # nothing more may follow
    actions = check.list_actions()
    assert [action for _, action in actions] == expected.actions
    times = [check.events[0][0], *(at for at, _ in actions)]
    delays_s = [later - earlier for earlier, later in zip(times, times[1:])]
    assert all(expected.delay_s - 0.1 <= delay_s <= expected.cycle_s for delay_s in delays_s), delays_s
    assert not actions or delays_s[0] <= expected.delay_s + SLACK_S


@pytest.mark.timeout(900)  # with NEC's defaults, a scene lasts half an hour of virtual time
@pytest.mark.parametrize(("file", "name", "fault"), CASES)
def test_monitor_recovers_as_under_clusterpro_or_has_a_todo(tmp_path, monkeypatch, file, name, fault):
    root = parse(FILES[file])
    monitor = next(found for found in root.findall(f"monitor/*[@name='{name}']") if found.tag != "types")
    result = import_file(file)
    report = result.report.plain()
    unrelated = SHARED_FAULT_TODOS | OTHER_FAULT_TODOS
    assert {note["code"] for note in report["todo"]} <= unrelated or file not in SAMPLES, report["todo"]
    row = next(row for row in report["monitors"] if row["name"] == name)
    codes = {note["code"] for note in report["todo"] if f"{note['path']}/".startswith(f"{row['path']}/")}
    if codes.difference(VALUE_TODOS, unrelated):
        pytest.skip(f"{name} has a TODO: {sorted(codes)}")
    hangs = fault == "hangs"
    if monitor.tag == "userw":
        expected = expect_stall(root, monitor)
        scene = partial(stall_host, expected)
    else:
        expected = expect_recovery(root, monitor, hangs)
        scene = partial(break_check, expected, row["target"], hangs, monkeypatch)
    run_cluster(tmp_path, complete(result.cluster_yaml), scene, within_s=86400)
    if expected.actions:
        field = "tolerates_hang_s" if hangs else "tolerates_errors_s"
        assert row["clusterpro"][field] == row["sundog"][field] == expected.delay_s


def test_fault_of_a_resource_without_a_monitor_does_not_cut_the_retries_short(tmp_path, monkeypatch):
    data = build_sample(["diskw@on-pool"]).replace(b"<interval>7", b"<reconfirmation>5</reconfirmation><interval>7")
    expected = expect_recovery(parse(data), parse(data).find("monitor/diskw"), False)

    async def scene(cluster):
        await wait_until_online(cluster)
        FaultyCheck(cluster, "failover1", "volmgr1", False)
        await break_check(expected, "groups.failover1.monitors.on-pool", False, monkeypatch, cluster)

    run_cluster(tmp_path, complete(run(data).cluster_yaml), scene, within_s=3600)
