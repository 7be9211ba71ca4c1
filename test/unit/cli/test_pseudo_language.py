"""In the pseudo-language, no command prints English of Sundog's own, whether it succeeds or fails.

Every name and foreign text in these clusters has a digit, so a word of plain letters is a text without an ID.
"""

import asyncio
import os
import re
from functools import partial

import click
import pytest

from sundog import resource
from sundog.cli import main
from sundog.codes import CODES
from sundog.core.ledger.timeouts import LONG_LEASE_EXTRA_WITH_STANDBY_S
from sundog.language import PSEUDO
from sundog.monitord.health_state import BAD, ProbeResult
from virtual import two_sites
from virtual.cluster import run_cluster
from virtual.resources import ZoneWithoutFile

pytestmark = pytest.mark.slow

SOURCE = """
cluster: c1
timing: {timeout: 2s}
nodes:
  n1: {addresses: [192.0.2.1]}
  n2: {addresses: [192.0.2.2]}
  n3: {addresses: [192.0.2.3]}
links:
  l1: {type: lan, network: 192.0.2.0/24}
fence:
  n3: [{type: manual}]
groups:
  g1:
    nodes: [n1, n2]
    resources: {r1: {type: exec, start: /opt/start1, stop: /opt/stop1}}
    monitors: {m1: {type: tcp, host: 192.0.2.50, port: 80, resource: r1}}
  g2:
    nodes: [n3, n2]
    resources: {r2: {type: exec, start: /opt/start2, stop: /opt/stop2}}
"""
#: What stays in every language: paths, command lines, options, and the protocol of monitoring plugins.
VERBATIM = re.compile(
    r"\S*/\S+|\S+\.yaml|(?:sundog|svcadm|svcs|ssh|pkg|tail|zlogin) [ -&(-:<-~]+|--[-a-z]+"
    r"|^sundog:|^SUNDOG [A-Z]+|\| groups_serving.*|^\[[a-z]+\] [-a-z]+:",
    re.MULTILINE,
)
#: The words of the configuration and of the usage, the operator, and the names in virtual/two_sites.py.
NAMES = "exec tcp manual zfs-replica timing timeout quorum backup GROUP NODE root shop web db app lan east west"
KNOWN_WORDS = {*NAMES.split(), *CODES, "UTC", "MiB", "GiB", "TiB"}
#: The error of a device in virtual/devices.py.
DEVICE_OUTPUT = "it cannot be reached"

# Each line has the expected exit status, or ? for any, and the command.
REPORTS = """
0 status
0 status g1
? health --all
0 explain g1
0 explain g2
0 group list
0 node list
? node list --usage
? node wait n1 --timeout 1s
? group wait g1 --timeout 1s
? group serves-here g1
0 link list
0 resource list
0 monitor list
0 quorum status
0 fence list
0 timeouts show
? preflight
? simulate --fail n2
? group move g1 --dry-run
? node drain n2 --dry-run
"""
HISTORY = """
0 log -n 1000 --advice
0 incident list --planned
? incident show
0 incident availability
0 timeline g1
"""
OPERATIONS = """
0 group move g1 --node n2
0 balance --dry-run
0 group restart g1
0 resource restart r1
0 resource stop r1 --dry-run
0 resource stop r1 --reason text1 --yes
0 status g1
0 resource list
0 resource start r1
0 group offline g*
0 status
1 resource restart r1
0 group online g1 --dry-run
0 group online g*
0 group clear g*
0 group accept g1
0 cluster stop --yes
1 health
0 cluster start
0 log text1
0 monitor answers m1
0 monitor replay m1 --tries 2
0 alert list
0 event list
0 secret list
0 site list
0 replica list
0 allow
? fence test
0 upgrade --dry-run
"""
MAINTENANCE = """
0 group suspend g1 --for 1h --reason text1
1 group move g1
1 node drain n1 --reason text1
0 node resume n1
0 node drain n3 --reason text1
0 monitor freeze m1 --for 1h --reason text1
0 resource suspend r2 --for 1h --reason text1
0 suspend --for 1h --reason text1
0 timeouts stretch 2 --for 1h
0 timeouts stretch 2 g1 --for 1h
"""
RESUMPTION = """
0 timeouts reset
0 resume
0 resource resume r2
0 monitor thaw m1
0 group resume g1
"""
CONFIGURATION = """
0 check new.yaml --explain
2 check bad.yaml
2 check absent.yaml
0 diff new.yaml
1 apply new.yaml
0 apply new.yaml --yes --comment text1
0 rollback --list
0 rollback --yes
0 export out1
1 export out1
? simulate --config new.yaml --fail n1,n2
? rehearse new.yaml --faults 3 --directory n2/var
0 quorum add w1 --witness 192.0.2.9
0 quorum remove w1
0 node add n4 --address 192.0.2.4
0 node remove n4
"""
REFUSALS = """
1 group move g9
1 group move g1 --node n3
1 group move g1 n2
1 explain g9
2 resource restart r9
2 resource confirm-stop r9
2 monitor test m9 --node n1
0 log --group g9 --code X9
2 log --since x9
2 suspend --for x9 --reason text1
3 health --timeout x9
1 fence off n3
1 fence off n1 --yes
1 fence confirm n3 --yes
1 quorum force --dry-run
1 node replace n1 --dry-run
1 event send c9 e9
1 secret remove s9
2 secret set s9 --file absent9
2 alert test a9 --file new.yaml
1 drill g1
1 rollback 9
2 group add g9
1 group remove g9
0 group remove g1 --dry-run
2 simulate --fail n9
3 --control absent9 group list
"""
#: These would work on the real host, so they are refused before that.
HOST_COMMANDS = """
1 backup out9
1 restore absent9 --list
2 builder absent9
2 collect extra9
2 schema extra9
2 import clusterpro absent9 --out out9
2 init --single --pacemaker
2 invite --site 9!
2 join 192.0.2.1 --site 9!
2 key change absent9
2 key witness w1 new.yaml
2 quorum init-disk absent9 extra9
2 node separate-var extra9
1 trial
"""
REPLICAS = """
0 status
0 explain db
0 site list
0 replica list
0 replica sync db
0 replica verify db
0 replica pause db
0 replica list
0 replica resume db
1 replica discard db tank/x9
1 replica restore db tank/x9
0 replica rebuild db --node n2 --dry-run
0 drill db --clear
1 site takeover west --dry-run
0 site switchover west --yes
"""
ZONE_GROUP = """groups:
  g1:
    nodes: [n1]
    resources:
      r1: {type: zone, zone: z1, critical: false}
      r2: {type: zone, zone: z2, critical: false}
"""
ZONES = """
0 zone stop z1 --dry-run
0 zone stop z1 --reason text1
0 zone list
0 status
0 status z1 --local
0 explain z1
0 zone start z1
0 zone restart z2
1 zone stop z9
1 zone remove z9
2 zone add
1 group offline z1
2 rollback --list --comment text1
"""
TAKEOVER = """
0 status
0 quorum force --dry-run
0 site takeover west --yes
0 status
0 quorum status
0 replica list
1 replica sync db
0 site abandon west --dry-run
0 log -n 1000
0 incident show
"""


def find_english(line):
    words = re.findall(r"\w[-\w]*", VERBATIM.sub(" ", line.replace(DEVICE_OUTPUT, "")))
    return [word for word in words if re.fullmatch("[-A-Za-z]{2,}", word) and word not in KNOWN_WORDS]


@pytest.fixture
def operate(tmp_path, monkeypatch):
    """Return a function that runs a script on a machine. Its `faults` are the wrong lines and exit statuses."""
    user_id = os.geteuid()
    # A command that does not run as root asks the coordinator, and leaves the files of the real host alone.
    monkeypatch.setattr(os, "geteuid", lambda: user_id or int(os.environ.get("LC_ALL") == PSEUDO))
    monkeypatch.setattr("sundog.cli.local.config_file.DIRECTORY", str(tmp_path / "n2/etc"))
    monkeypatch.setattr(os, "uname", partial(os.uname_result, (os.uname()[0], "n2", *os.uname()[2:])))
    monkeypatch.chdir(tmp_path)

    async def run(machine, script):
        for status, *words in map(str.split, filter(None, script.splitlines())):
            ran = await machine.execute(partial(main.run, ["--control", machine.control, *words]), LC_ALL=PSEUDO)
            output = ran.out + ran.err
            command = " ".join(words)
            if status not in ("?", str(ran.status)) or not output:
                run.faults.append(f"{command}: exit status {ran.status}: {output}")
            run.faults += [
                f"{command}: {find_english(line)}: {line}" for line in output.splitlines() if find_english(line)
            ]

    run.faults = []
    return run


async def operate_groups(cluster, run):
    await run(REPORTS + OPERATIONS + HISTORY)


async def do_maintenance(cluster, run):
    await run(MAINTENANCE + REPORTS + RESUMPTION + HISTORY)


async def change_configuration(cluster, run):
    await run(CONFIGURATION + HISTORY)


async def make_mistakes(cluster, run):
    await run(REFUSALS + HOST_COMMANDS)


async def fail_check_and_start(cluster, run):
    cluster["n1"].check_results["g1.m1"] = ProbeResult(BAD, "output1")
    await cluster.until(lambda: cluster.is_online("g1", "n2"), 600)
    await run(REPORTS + HISTORY + "0 group offline g2")
    for name in ("n2", "n3"):
        cluster[name].resource("g2", "r2").start_error = "output2"
    await run("1 group online g2" + REPORTS + HISTORY)


async def fail_stop(cluster, run):
    cluster["n1"].resource("g1", "r1").stop_error = "output1"
    await run("? group move g1" + REPORTS + HISTORY)


async def lose_nodes(cluster, run):
    cluster["n3"].power_off()
    await asyncio.sleep(20)
    await run(REPORTS + "0 fence confirm n3 --yes\n0 group online g2\n0 timeline g2\n0 group offline g2" + HISTORY)
    cluster["n1"].power_off()
    await asyncio.sleep(30)
    await run(REPORTS + "1 group online g2\n1 group add g9 --zone z9")
    await asyncio.sleep(LONG_LEASE_EXTRA_WITH_STANDBY_S)  # Quorum cannot be forced while n2 holds its long lease.
    await run("0 quorum force --yes" + HISTORY)


@pytest.mark.parametrize(
    "scene",
    [operate_groups, do_maintenance, change_configuration, make_mistakes, fail_check_and_start, fail_stop, lose_nodes],
)
def test_commands_print_no_english(tmp_path, operate, scene):
    async def play(cluster):
        (tmp_path / "new.yaml").write_text(cluster.source.replace("start1", "start3"))
        (tmp_path / "bad.yaml").write_text(cluster.source.replace("[n3, n2]", "[n9]").replace("2s", "x9"))
        await cluster.until(lambda: cluster.is_online("g1") and cluster.is_online("g2"), 120)
        await asyncio.sleep(5)
        await scene(cluster, partial(operate, cluster["n2"]))

    run_cluster(tmp_path, SOURCE, play)
    assert not operate.faults, "\n".join(operate.faults)


def test_commands_for_replicas_and_sites_print_no_english(tmp_path, operate):
    async def play(cluster):
        await operate(cluster["n3"], REPLICAS)
        await cluster.until(cluster.is_in_step, 60)
        cluster.lose_east()
        await asyncio.sleep(40)
        await operate(cluster["n3"], TAKEOVER)

    two_sites.run_on_sites(tmp_path, play)
    assert not operate.faults, "\n".join(operate.faults)


def test_commands_for_zones_print_no_english(tmp_path, operate):
    async def play(cluster):
        await cluster.until(lambda: cluster.is_online("g1"), 120)
        await asyncio.sleep(5)
        await operate(cluster["n2"], ZONES)

    source = SOURCE.partition("groups:")[0] + ZONE_GROUP
    run_cluster(tmp_path, source, play, types={**resource.parameters(), "zone": ZoneWithoutFile})
    assert not operate.faults, "\n".join(operate.faults)


def test_the_scripts_have_every_command():
    scripts = REPORTS + HISTORY + OPERATIONS + MAINTENANCE + RESUMPTION + CONFIGURATION + REFUSALS
    scripts += HOST_COMMANDS + REPLICAS + TAKEOVER + ZONES
    for name in main.SUBCOMMANDS:
        command = main.sundog.get_command(click.Context(main.sundog), name)
        for words in [f"{name} {sub}" for sub in getattr(command, "commands", ())] or [name]:
            assert re.search(rf"(?m)^. {words}\b", scripts), words


def test_english_is_found_beside_names_and_commands():
    assert find_english("g1 íś stop-failed óń n1; śéé 'sundog log' now --yes") == ["stop-failed", "now"]
