"""The clp commands, run by a shell against three real coordinators in this process, and the variables of scripts."""

import asyncio
import os
import subprocess
import sys
from importlib import import_module
from pathlib import Path

import pytest

from sundog import runtime
from sundog.clusterpro.commands.states import ClusterStates
from sundog.control.rights import Denied, Rights, check_permission, filter_reply
from sundog.resource import parameters
from virtual.cluster import run_cluster
from virtual.shell import run_shell
from virtual.three_nodes import ThreeNodes

pytestmark = pytest.mark.slow
LIBRARY = Path(__file__).parents[3] / "lib/sundog"
COMMANDS = sorted(path.stem for path in (LIBRARY / "clusterpro/commands").glob("clp*.py"))
SOURCE = """
cluster: shop
key_file: {key}
timing: {{timeout: 4s}}
nodes:
  n1: {{addresses: [127.0.{net}.1, 192.0.2.1]}}
  n2: {{addresses: [127.0.{net}.2, 192.0.2.2]}}
  n3: {{addresses: [127.0.{net}.3, 192.0.2.3]}}
links:
  private: {{type: lan, network: 127.0.{net}.0/24, port: {port}}}
networks: {{service: 192.0.2.0/24}}
groups:
  web:
    nodes: [n1, n2, n3]
    recovery: {{restarts: 0, script: {recovery}, script_environment: clusterpro, script_before: [move]}}
    resources:
      ip: {{type: floating-ip, address: 192.0.2.100/24}}
      db: {{type: exec, start: /opt/db, stop: /opt/db, environment: clusterpro, needs: [ip]}}
      app: {{type: exec, start: /opt/app, needs: [db]}}
    monitors:
      check: {{type: command, run: /opt/check, environment: clusterpro, resource: db}}
clusterpro:
  cluster: cluster1
  servers: [{{name: alpha, node: n1, comment: Primary}}, {{name: beta, node: n2}}]
  heartbeats: [{{name: lanhb1, type: lanhb, link: private}}]
  groups: [{{name: 1st-failover, group: web}}]
  resources: [{{name: fip1, type: fip, resource: web.ip}}, {{name: exec-postgresql-main, type: exec, resource: web.db}}]
  monitors: [{{name: genw1, type: genw, checks: [web.check]}}]
"""
OVERVIEW = """\
 ========================  CLUSTER STATUS  ===========================
  Cluster : cluster1
  <server>
    alpha ...........: Online           Primary
      lanhb1         : Normal           LAN Heartbeat
   *beta ............: Online
      lanhb1         : Normal           LAN Heartbeat
    n3 ..............: Online
      lanhb1         : Normal           LAN Heartbeat
  <group>
    1st-failover ....: Online
      current        : alpha
      fip1           : Online
      exec-postgresq : Online
      app            : Online
  <monitor>
    genw1            : Normal
 =====================================================================
"""


def last_run(machine, *names):
    """Return the last method of the resource db, and these variables of its command."""
    method, variables = machine.resource("web", "db").runs[-1]
    return " ".join([method, *(variables[name] for name in names or ("SUNDOG_CAUSE", "CLP_EVENT", "CLP_FACTOR"))])


class Shop(ThreeNodes):
    async def sh(self, node, line):
        programs = {name: import_module(f"sundog.clusterpro.commands.{name}").main for name in COMMANDS}
        return await run_shell(self[node], line, programs)

    async def out(self, node, line):
        ran = await self.sh(node, line)
        assert ran.status == 0, ran
        return ran.out.strip()

    async def fails(self, node, line, status=1):
        ran = await self.sh(node, line)
        assert (ran.status, ran.out) == (status, ""), ran
        return ran.err

    async def shows(self, node, line, expected):
        """Wait until the pipeline prints `expected`: a node learns of a change a moment after the leader."""
        deadline = asyncio.get_running_loop().time() + 40
        while (printed := (await self.sh(node, line)).out.strip()) != expected:
            assert asyncio.get_running_loop().time() < deadline, printed
            await asyncio.sleep(0.3)

    async def settled_on(self, node, *among):
        def is_settled(name):
            entry = self.entry(name)
            return (entry.state, entry.owner) == ("online", node) and self[name].run.node.leader

        await self.until(lambda: self.owner() == node and all(map(is_settled, among or ("n1", "n2", "n3"))), 40)

    async def report(self, node, state):
        await self[node].ask(op="found", group="web", epoch=self.entry(node).epoch, resource="check", state=state)


def run_in_shop(tmp_path, scene):
    (tmp_path / "recovery").write_text(
        f"#!/bin/sh\necho $CLP_ACTION $CLP_MONITORNAME $SUNDOG_NODE >> {tmp_path}/actions\n"
    )
    (tmp_path / "recovery").chmod(0o755)

    async def run(shop):
        for machine in shop.machines:
            machine.smf.shutdowns = []
            machine.smf.shut_down = machine.smf.shutdowns.append
        await shop.settled_on("n1")
        await shop.until(lambda: all(len(one.run.daemon.members()) == 3 for one in shop.machines), 40)
        await scene(shop)

    source = SOURCE.replace("{recovery}", str(tmp_path / "recovery"))
    run_cluster(tmp_path, source, run, types=parameters(), kind=Shop)


def state_of(name):
    return f"clpstat --long | grep ' {name} ' | cut -d: -f2 | awk '{{print $1}}'"


def test_pipelines_find_owner_local_server_and_states(tmp_path):
    async def scene(shop):
        assert await shop.out("n2", state_of("genw1")) == "Unknown"
        await shop.report("n1", "good")
        await shop.shows("n2", "clpstat | sed 's/ *$//'", OVERVIEW.strip())
        pipelines = {
            "clpstat | awk '$1 == \"current\" {print $3}'": "alpha",
            "clpstat | sed -n 's/^   \\*\\([^ ]*\\) .*/\\1/p'": "beta",
            "clpstat --long | grep exec-postgresql-main | tr -d ' ' | cut -d: -f2": "Online",
            "clpstat --local | grep -e current -e fip1 | tr -d ' '": "current:None\nfip1:Offline",
            "clpstat -h alpha | grep -F '*' | tr -d ' .'": "*alpha:OnlinePrimary",
            "clpstat -g | grep -F '1st-failover[o]' | awk '{print $1}'": "server0",
            "clpstat -g | awk '$3 == \"beta\" {print $1}'": "*server1",
            "clpstat -m | grep Monitor": "Monitor0 [genw1 : Normal]",
            "clpstat -n | grep -c 'on server. : Online]'": "3",
            "clpstat -p | grep -c 'on server. : Online]'": "3",
            "clpstat --rsc fip1 | grep IP | cut -d: -f2": "192.0.2.100",
            "clpstat --sv | grep Server | tr -d ']' | awk '{print $3}' | xargs": "alpha beta n3",
            "clpgrp -n 1st-failover; clpgrp -n web; clprsc -n db": "alpha\nalpha\nalpha",
            "clpmonctrl -v | awk '/Resource/ {print $3}'": "genw1",
        }
        for line, expected in pipelines.items():
            assert await shop.out("n2", line) == expected, line
        assert "/opt/" not in await shop.out("n2", "clpstat -i --detail")

        assert "not supported by Sundog; use 'sundog status --json'" in await shop.fails("n2", "clpstat -f")
        assert "choices are: 1st-failover" in await shop.fails("n2", "clpgrp -n nothing")
        assert "usage: clptoratio" in await shop.fails("n2", "clptoratio -r 3 -t 31d")
        assert "only for those" in await shop.fails("n2", "clprexec --script x.sh -h alpha")
        await shop.fails("n2", "clpmonctrl -s -m nothing", 6)
        await shop.fails("n2", "clpmonctrl -s -r", 2)
        await shop.fails("n2", f"SUNDOG_CONTROL={tmp_path}/absent clpmonctrl -s", 10)

        await shop.out("n3", "clpmonctrl -s -m genw1 && clptoratio -r 3 -t 1h && clplogcmd -m disk is full -l warn")
        await shop.shows("n3", f"{state_of('genw1')}; clptoratio -s", "Suspend\npresent toratio : 3")
        await shop.out("n3", "clpmonctrl -r && clptoratio -i && clpcl --suspend")
        await shop.shows("n3", f"{state_of('alpha')}; clptoratio -s", "Suspend\npresent toratio : 1")
        await shop.out("n3", "clpcl --resume")
        await shop.shows("n3", state_of("genw1"), "Normal")
        journal = (await shop["n3"].ask(op="journal", here=True, codes="NOTE,ASKED"))["entries"]
        assert [entry["severity"] for entry in journal if entry["text"].endswith(": disk is full")] == ["warning"]
        assert len([entry for entry in journal if entry["code"] == "ASKED"]) == 6

        rights = Rights(groups=frozenset({"other"}))
        names = filter_reply(rights, "clusterpro-names", await shop["n2"].ask(op="clusterpro-names"))
        statuses = filter_reply(rights, "node-statuses", await shop["n2"].ask(op="node-statuses", nodes=["n1"]))
        assert "web" not in str([names, statuses]) and "127.0" not in str(names)

        status = (await shop["n2"].ask(op="status"))["status"]
        assert ClusterStates(status).group("web") == "Online"
        for doubt in ({"leader": None}, {"nodes": {**status["nodes"], "n1": {"state": "down"}}}):
            states = ClusterStates({**status, **doubt})
            assert (states.group("web"), states.resource("web", "db"), states.owner("web")) == (
                "Unknown",
                "Unknown",
                None,
            )
            assert states.monitor({"targets": ["web.check"]}, status["nodes"]) == "Unknown"
            assert "Online" not in states.server("n1")

    run_in_shop(tmp_path, scene)


def test_commands_change_groups_and_scripts_learn_the_cause(tmp_path):
    async def scene(shop):
        one, two = shop["n1"], shop["n2"]
        assert last_run(one) == "start first-start START CLUSTERSTART"
        assert (
            last_run(one, "CLP_GROUPNAME", "CLP_RESOURCENAME", "CLP_SERVER")
            == "start 1st-failover exec-postgresql-main HOME"
        )
        assert "add -h alpha" in await shop.fails("n2", "clpgrp -m web")
        assert "already started" in await shop.fails("n1", "clpgrp -s web")

        inside = []
        call = "until clpstat | grep -q 'failover.*Online Pending'; do sleep 0.2; done; clplogcmd -m up; clpgrp -t web"

        two.resource("web", "db").during_start = lambda: inside.append(runtime.current().run_loop(shop.sh("n2", call)))
        assert await shop.out("n1", "clpgrp -m 1st-failover -a beta") == "Command succeeded."
        two.resource("web", "db").during_start = lambda: None
        assert (inside[0].status, "is starting" in inside[0].err) == (1, True)
        assert (last_run(one), last_run(two)) == ("stop move-requested START GROUPMOVE", "start moved START GROUPMOVE")
        assert last_run(two, "SUNDOG_NODE", "CLP_SERVER", "CLP_PRIORITY") == "start n2 OTHER 2"
        await shop.settled_on("n2")

        assert "is needed by app" in await shop.fails("n2", "clprsc -t db")
        await shop.out("n3", "clprsc -t exec-postgresql-main -h beta -f")
        assert last_run(two) == "stop offline-requested START GROUPSTOP"
        states = f"{state_of('fip1')}; {state_of('exec-postgresql-main')}; {state_of('app')}"
        await shop.shows("n3", states, "Online\nOffline\nOffline")
        await shop.out("n2", "clprsc -s app -f")
        assert last_run(two) == "start online-requested START GROUPSTART"
        await shop.shows("n3", states, "Online\nOnline\nOnline")
        await shop.until(lambda: not shop["n2"].run.node.ledger.groups["web"].stop_records)

        await shop["n2"].ask(op="resource-restart", group="web", resource="db", wait_s=30)
        assert last_run(two) == "start restart-requested START RESOURCERESTART"
        await shop.report("n2", "bad")
        await shop.settled_on("n1")
        assert last_run(two) == "stop failover FAILOVER GROUPFAILOVER"
        assert last_run(one) == "start failover FAILOVER GROUPFAILOVER"
        assert (tmp_path / "actions").read_text() == "FAILOVER genw1 n2\n"
        assert (
            await shop.out("n1", "clpmonctrl -v | awk '/Failover/ {print $4}'; clpmonctrl -c")
            == "1/1\nCommand succeeded."
        )

        assert (
            "when this script of web has ended" in await shop.out("n1", "SUNDOG_GROUP=web clpgrp -t web")
            or not shop.owner()
        )
        await shop.until(lambda: all(shop.entry(name).state == "offline" for name in ("n1", "n2", "n3")))
        assert await shop.out("n3", "clpgrp -n web; clpgrp -s") == "None\nCommand succeeded."
        await shop.settled_on("n3")
        await shop.out("n2", "clprexec --failover 1st-failover -h 127.0.20.3")
        assert shop.owner() in ("n1", "n2")

    run_in_shop(tmp_path, scene)


def test_servers_and_cluster_stop_and_start(tmp_path):
    async def scene(shop):
        await shop.out("n3", "clpcl -t -h alpha")
        await shop.settled_on("n2")
        await shop.shows("n3", state_of("alpha"), "Offline")
        await shop.out("n3", "clpcl -s -h alpha && clpcl -t -a")
        assert last_run(shop["n2"]) == "stop cluster-stopped START CLUSTERSHUTDOWN"
        await shop.out("n3", "clpcl -s -a")
        await shop.settled_on("n1")
        await shop.out("n1", "clpcl -r")
        await shop.settled_on("n2")
        await shop.shows("n3", state_of("alpha"), "Online")
        await shop.out("n3", "clpcl -t && clpstat | grep 'n3 [.]*: Offline' && clpcl -s")

        await shop.out("n1", "clpdown -h n3")
        await shop.until(lambda: shop["n3"].smf.shutdowns == [False])
        await shop.out("n2", "clpstdn -r")
        await shop.until(lambda: all(machine.smf.shutdowns[-1:] == [True] for machine in shop.machines))
        assert not shop.owner()
        assert Path(shop["n1"].paths.run, "private/last-action").read_text() == "REBOOT"
        for machine in shop.machines:
            machine.power_off()
        for machine in shop.machines:
            machine.boot()
        await shop.until(shop.owner, 60)
        assert last_run(shop[shop.owner()], "CLP_EVENT", "CLP_FACTOR") == "start START CLUSTERSTART"
        markers = [os.path.join(machine.paths.var, "start-after-boot") for machine in shop.machines]
        await shop.until(lambda: not any(map(os.path.exists, markers)))

    run_in_shop(tmp_path, scene)


@pytest.mark.parametrize("operation", ["host-shutdown", "cluster-shutdown"])
def test_only_root_shuts_hosts_down(operation):
    with pytest.raises(Denied):
        check_permission("ann", Rights(True, True, True), operation, {})


@pytest.mark.parametrize("name", COMMANDS)
def test_launcher_starts_the_command_without_site_packages(name):
    command = [sys.executable, "-IS", LIBRARY / "launch.py", "-m", f"sundog.clusterpro.commands.{name}", "--help"]
    assert subprocess.check_output(command, text=True).startswith(f"usage: {name}")


def test_package_delivers_every_command():
    manifest = (LIBRARY.parents[1] / "pkg/clusterpro.p5m").read_text()
    assert len(COMMANDS) == 11
    assert all(f" path=usr/sbin/{name} " in manifest for name in COMMANDS)
