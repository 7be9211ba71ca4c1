"""Latent faults: the groups keep serving, and only a move or a failover would meet them.

Each fault is a context whose end repairs it. It changes both what a check finds and what a start does.
"""

from contextlib import ExitStack, asynccontextmanager
from pathlib import Path
from unittest.mock import patch

from sundog.errors import SundogError
from sundog.platforms.problems import CodedProblem
from sundog.resource._callers.preflight import ON_OWNER
from virtual import chores, threads
from virtual.forecast.shapes import SECRET


@asynccontextmanager
async def missing_program(cluster, standby, group):
    failing = patch.object(standby.resource(group, "app"), "start_error", "no such program")
    with failing, patch.dict(standby.missing, {(group, "app"): "no such program"}):
        yield


@asynccontextmanager
async def changed_under_owner(cluster, owner, group):
    """The running group does not notice the change. Its next start on this node would fail."""
    async with missing_program(cluster, owner, group):
        yield


@asynccontextmanager
async def hanging_on_owner(cluster, owner, group):
    """The owner's check is stuck in the kernel, which must hold up neither a command nor a stop."""
    check = owner.smf.check_readiness
    released = threads.Event()

    def hang(config, node, checks, reads_disks=True):
        if any(one.hooks == ON_OWNER for one in checks):
            released.wait()
        return check(config, node, checks, reads_disks)

    with patch.object(owner.smf, "check_readiness", hang):
        yield
    released.set()


@asynccontextmanager
async def link_down(cluster, standby, group):
    failing = patch.object(standby.resource("web", "ip"), "start_error", "net1 is down")
    with failing, patch.dict(standby.missing, {("web", "ip"): "net1 is down"}):
        yield


@asynccontextmanager
async def slow_check(cluster, standby, group):
    """The check's commands time out. A start would succeed, but nobody can know that."""
    standby.smf.pools_answer.clear()
    yield
    standby.smf.pools_answer.set()


@asynccontextmanager
async def hanging_check(cluster, standby, group):
    """The check is stuck in the kernel, where no timeout ends it. A start would be stuck too."""
    standby.smf.pools_answer.clear()
    stuck = patch.object(standby.resource(group, "app"), "during_start", standby.smf.pools_answer.wait)
    with stuck, patch.object(standby, "check_timeout_s", None):
        yield
    standby.smf.pools_answer.set()


@asynccontextmanager
async def old_secret(cluster, standby, group):
    """The file has an earlier value, and cannot be replaced."""
    given = cluster.tmp_path / "value"
    file = Path(standby.paths.etc, SECRET)
    values = []
    for value in ("old", "new"):
        given.write_text(value)
        given.chmod(0o600)
        await cluster.operator.require(standby, f"secret set {SECRET} --file {given}")
        values.append(file.read_text())
    file.write_text(values[0])

    def log_in():
        if file.read_text() != values[1]:
            raise SundogError("wrong password")

    failing = patch.object(
        standby.run.daemon.secret_replicator.store, "_write", side_effect=SundogError("read-only file system")
    )
    with (
        failing,
        patch.object(standby.resource("db", "app"), "during_start", log_in),
    ):
        yield
    file.write_text(values[1])


@asynccontextmanager
async def old_configuration(cluster, standby, group):
    def refuse_old_command():
        if "/opt/web 1" in standby.smf.defined.source:
            raise SundogError("this version of the program is gone")

    changed = cluster.operator.write_config("changed", cluster.source.replace("/opt/web 1", "/opt/web 2"))
    standby.resource("web", "app").during_start = refuse_old_command
    with patch.object(standby.run.daemon.rollout.bundles, "install", side_effect=SundogError("read-only file system")):
        await cluster.operator.run(cluster["n1"], f"apply {changed} --yes")
        yield
    await cluster.until(lambda: "/opt/web 2" in standby.smf.defined.source, 300)


@asynccontextmanager
async def refused_reservation(cluster, standby, group):
    with patch.object(standby, "reservation_error", "the array refuses this initiator's key"):
        yield


@asynccontextmanager
async def lagging_replica(cluster, standby, group):
    cluster.unreached.add(standby.name)
    yield
    cluster.unreached.remove(standby.name)


@asynccontextmanager
async def drained(cluster, standby, group):
    await cluster.operator.require(standby, f"node drain {standby.name} --reason patches")
    yield
    await cluster.operator.require(cluster["n1"], f"node resume {standby.name}")


@asynccontextmanager
async def suspended(cluster, standby, group):
    await cluster.operator.require(standby, f"group suspend {group} --reason backup --for 1h")
    yield
    await cluster.operator.require(cluster["n1"], f"group resume {group}")


@asynccontextmanager
async def dead_fence_device(cluster, standby, group):
    with patch.object(cluster["n1"], "fence_device_answers", False):
        yield


@asynccontextmanager
async def distrusted_fence_device(cluster, standby, group):
    with patch.object(cluster["n1"], "fence_device_shows_off", True):
        yield


@asynccontextmanager
async def unreachable_fence_device(cluster, standby, group):
    with patch.object(standby, "reaches_fence_devices", False):
        yield


@asynccontextmanager
async def lost_quorum_device(cluster, standby, group):
    with patch.object(cluster.device(min(cluster.config.holders)), "error", "I/O error"):
        yield


@asynccontextmanager
async def unreachable_quorum_device(cluster, standby, group):
    cluster.partition([standby.name], list(cluster.config.holders))
    yield
    cluster.heal()


@asynccontextmanager
async def powered_off(cluster, standby, group):
    standby.power_off()
    yield
    standby.boot()


@asynccontextmanager
async def earlier_duplicate(cluster, standby, group):
    """The check still reports a duplicate address that is gone, so a start would succeed."""
    problem = CodedProblem("address-duplicate", "two machines use the address", is_doubtful=True)
    with patch.dict(standby.doubts, {("web", "ip"): problem}):
        yield


@asynccontextmanager
async def housekeeping(cluster, owner, group):
    """Tools rotate the logs and rewrite /etc on all hosts."""
    with ExitStack() as work:
        for machine in cluster.machines:
            for chore in chores.UNNOTICED:
                work.enter_context(chore(machine))
        yield


OF_CHECKS = (slow_check, hanging_check)
OF_OWNER = (changed_under_owner, hanging_on_owner)
OF_FENCING = (dead_fence_device, distrusted_fence_device, unreachable_fence_device)
OF_QUORUM = (lost_quorum_device, unreachable_quorum_device)
#: These may begin or end just before a move, so that no periodic check has seen that.
SUDDEN = (missing_program, link_down, refused_reservation)
#: The faults that show only after a timeout, with the seconds until every node must know of them.
DETECTION_S = {
    slow_check: 12,
    refused_reservation: 13,
    powered_off: 13,
    **dict.fromkeys(OF_QUORUM, 19),
    lagging_replica: 33,
    hanging_check: 20,
}


def list_faults(config, random):
    """Return the faults that apply to a cluster, in an order in which they can be planted."""
    has_scsi = any(level.type == "scsi" for level in config.fence.get("n1", ()))
    return [
        *(
            old_configuration,
            old_secret,
            drained,
            suspended,
            missing_program,
            link_down,
            earlier_duplicate,
            *random.choices(OF_CHECKS, (3, 1)),
        ),
        *([refused_reservation] if has_scsi else ()),
        *([lagging_replica] if config.groups["db"].replica else ()),
        *(OF_FENCING if config.fence else ()),
        *(OF_QUORUM if config.holders else [powered_off]),
    ]
