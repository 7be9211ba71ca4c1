"""An operator who reads the health of two real replication services, and types the commands that it names.

The problems come from the product's status and health code. `sundog` commands are parsed by the product, and then
become the tasks that a coordinator would hand out. A standby counts as in step if its last round has succeeded.
"""

import re
import shlex
import shutil
from dataclasses import replace
from types import SimpleNamespace

from sundog.cli.replica import command as replica_command
from sundog.config.model import Group, ReplicaSpec, Timing
from sundog.core.ledger.ledger import GroupEntry, Ledger
from sundog.core.ledger.replicas import ReplicaRecord
from sundog.daemon.health_reports import pool_data_errors
from sundog.daemon.health_reports.pool_data_errors import examine_pools
from sundog.daemon.replication.peer_reports import NodeReplicas
from sundog.daemon.replication.replica_status import build_replica_status
from sundog.health import replica_problems
from sundog.replication.duties import TaskKind
from sundog.system.run import run

COMMAND = re.compile(r"(?:'|: )((?:sundog|zfs|zpool) [^']+)(?:'( finish twice)?|$)")


def list_problems(replica):
    spec = ReplicaSpec("data", replica.name(node=replica.standby), 1.0, 5.0)
    group = Group(replica.group, tuple(node.name for node in replica.nodes), (), replica=spec)
    is_paused = replica.settings.get("paused", False)
    progress = replica.progress()
    in_step = (progress.node,) if progress.round and not progress.fault and not is_paused else ()
    record = ReplicaRecord(spec.dataset, 5.0, replica.source.name, in_step=in_step, paused=is_paused)
    entry = GroupEntry(state="online", replica=record)
    messages = {}
    for node in replica.nodes:
        reports = tuple(replace(each, dataset=spec.dataset) for each in node.report.replicas)  # the pools' names differ
        messages[node.name] = NodeReplicas(reports, 0.0 if node.process.poll() is None else 60.0), 0.0
    status = build_replica_status(group, Ledger(groups={group.name: entry}), Timing(), messages.get)
    members = dict.fromkeys(group.nodes, SimpleNamespace(joined=True))
    ledger = SimpleNamespace(members=members, maintenance={}, groups={group.name: entry})
    evidence = SimpleNamespace(ledger=ledger, cluster=SimpleNamespace(groups={group.name: group}))
    problems = list(replica_problems.find_pauses(evidence))
    for node in replica.nodes:
        problems += replica_problems.find_node_problems(node.name, [status], ledger)
    return problems


def list_damage(replica, node):
    damage, _ = examine_pools(run, {replica.group: replica.name(node=node)}, {})
    if node.pool not in damage:
        return []
    return [pool_data_errors.describe_damage(node.name, node.pool, replica.group, damage[node.pool])]


def type_commands(replica, advice):
    """Run each command in the advice. If Sundog refuses one, follow the advice of that refusal."""
    commands = COMMAND.findall(advice)
    assert commands, advice
    for line, twice in commands:
        words = shlex.split(line)
        if words[0] == "sundog":
            fault = run_sundog(replica, words)
            if fault is not None:
                assert line not in fault.remedy, fault
                type_commands(replica, fault.remedy)
        elif words[:2] == ["zpool", "scrub"]:
            for _ in range(2 if twice else 1):
                scrub(replica, words[2])
        else:
            replica.host.run(*words)


def run_sundog(replica, words):
    _, noun, verb, *arguments = words
    if noun == "drill" or verb == "restore":
        return None  # these alternatives to a discard need coordinators; see groups/test_mistaken_takeover.py
    params = replica_command.commands[verb].make_context(verb, arguments).params
    assert (noun, params["group"]) == ("replica", replica.group)
    if verb == "resume":
        return replica.assign(paused=False)
    if verb == "sync":
        return replica.try_sync().fault
    (node,) = (each for each in replica.nodes if each.name == params["node"])
    if verb == "discard":
        (kept,) = replica.kept(node)  # the advice leaves the choice to the operator
        return replica.begin_task(TaskKind.DISCARD, node, name=kept)()[0].fault
    assert verb == "rebuild"
    kept = tuple(replica.kept(node)) if params["discard_kept"] else ()
    fault = replica.begin_task(TaskKind.REBUILD, nodes=(node.name,), kept=kept)()[0].fault
    return fault or replica.try_sync().fault


def scrub(replica, pool):
    replica.host.run("zpool", "scrub", pool)
    replica.until(lambda: "in progress" not in replica.host.run("zpool", "status", pool))


def power_off(replica, node):
    """Leave only what is on the disk."""
    node.kill()
    replica.unmount(node.pool)
    export_pool(replica, node)
    shutil.rmtree(node.directory, ignore_errors=True)


def export_pool(replica, node):
    def is_exported():
        replica.host.run("zpool", "export", node.pool, check=False)  # a command of the killed service may still run
        return node.pool not in replica.host.run("zpool", "list", "-H", "-o", "name").split()

    replica.until(is_exported)


def power_on(replica, node):
    node.start(**node.options)
    replica.until(lambda: replica.report(node))
    if node is replica.source:
        replica.start()
