"""The troubles of a scenario. Each is a coroutine that injects its fault, waits, and repairs it."""

import asyncio
import itertools
from contextlib import ExitStack

from virtual.comparison.layout import APPLICATION, DISK_FILE, WITNESS_NAME
from virtual.comparison.room import ROUTER, Room
from virtual.comparison.scenario import BOOT_S, DISK, ZONES, Trouble
from virtual.devices import DevicePath

_RETRY_S = 2.0
_WRONG_USAGE = 2
_CLEAR_INTERVAL_S = 10.0
#: The survivors have reset themselves by then, and are up again.
_BEFORE_FORCE_S = BOOT_S + 20.0


async def play_trouble(room: Room, trouble: Trouble) -> None:
    await asyncio.sleep(trouble.at_s)
    room.cluster.note("test", trouble.describe())
    await globals()[trouble.kind](room, trouble)
    room.cluster.note("test", f"{trouble.kind} has ended")


# ---- power


async def cut_power(room, trouble):
    for node in trouble.nodes:
        room.cluster[node].power_off()
    await _keep_off(room, trouble)


async def shut_down(room, trouble):
    for node in trouble.nodes:
        if room.cluster[node].is_on:
            room.cluster[node].shut_down()
    await _keep_off(room, trouble)


async def _keep_off(room, trouble):
    room.power_cuts.update(trouble.nodes)
    await asyncio.sleep(trouble.lasts_s)
    room.power_cuts.subtract(trouble.nodes)
    await asyncio.gather(*(_boot(room.cluster[node]) for node in trouble.nodes if not room.power_cuts[node]))


async def _boot(machine):
    while machine.is_shutting_down:
        await asyncio.sleep(1.0)
    if not machine.has_power:
        machine.boot()


# ---- networks


async def _hold(trouble, fault):
    with ExitStack() as faults:
        for node in trouble.nodes:
            faults.enter_context(fault(node, trouble.links))
        await asyncio.sleep(trouble.lasts_s)


async def unplug(room, trouble):
    await _hold(trouble, room.cabling.pull_cables)


async def drop_traffic(room, trouble):
    await _hold(trouble, room.cabling.drop_traffic)


async def reboot_switches(room, trouble):
    with room.cabling.drop_traffic(ROUTER, trouble.links):
        await unplug(room, trouble)


async def _cut_paths(room, trouble, paths):
    subnets = room.cluster.config.subnets
    cuts = [(*path, subnets[link][0]) for path in paths for link in trouble.links]
    for cut in cuts:
        room.cluster.network.cut(*cut)
    await asyncio.sleep(trouble.lasts_s)
    for cut in cuts:
        room.cluster.network.mend(*cut)


def _list_outbound_paths(room, trouble):
    peers = trouble.peers or (*room.scenario.nodes, ROUTER, WITNESS_NAME)
    return [(node, peer) for node, peer in itertools.product(trouble.nodes, peers) if node != peer]


async def filter_output(room, trouble):
    await _cut_paths(room, trouble, _list_outbound_paths(room, trouble))


async def filter_input(room, trouble):
    await _cut_paths(room, trouble, [path[::-1] for path in _list_outbound_paths(room, trouble)])


async def split(room, trouble):
    await asyncio.gather(filter_input(room, trouble), filter_output(room, trouble))


# ---- quorum devices


async def _disturb_disk(room, trouble, fault):
    for node in trouble.nodes:
        room.cluster.hardware.disk(node, DISK_FILE, fault)
    await asyncio.sleep(trouble.lasts_s)
    for node in trouble.nodes:
        room.cluster.hardware.disk(node, DISK_FILE, "ok")


async def hang_device(room, trouble):
    await _disturb_disk(room, trouble, "hang")


async def fail_device(room, trouble):
    if room.scenario.device == DISK:
        await _disturb_disk(room, trouble, "fail")
        return
    witness = room.cluster.device(WITNESS_NAME)
    usual = witness.paths
    witness.paths = {**usual, **{node: DevicePath(usual[node].delay_s, error_rate=1.0) for node in trouble.nodes}}
    await asyncio.sleep(trouble.lasts_s)
    witness.paths = usual


# ---- applications


async def crash_application(room, trouble):
    for machine in room.cluster.machines:
        application = machine.resource(trouble.group, APPLICATION)
        if not (application.has_started and application.is_active):
            continue
        if room.scenario.find_group(trouble.group).kind == ZONES:
            application.is_active = False
        else:
            machine.smf.end_processes(trouble.group, APPLICATION)


async def break_application(room, trouble):
    applications = [room.cluster[node].resource(trouble.group, APPLICATION) for node in trouble.nodes]
    for application in applications:
        application.start_error = "syntax error in its configuration"
    await crash_application(room, trouble)
    await asyncio.sleep(trouble.lasts_s)
    for application in applications:
        application.start_error = ""
    while not room.observer.find_server(trouble.group):
        await _run_command(room, "group", "clear", trouble.group)
        await asyncio.sleep(_CLEAR_INTERVAL_S)


# ---- the operator


async def _run_command(room, *words):
    """Run a command on the first host that is up, preferably one with a network. Return whether it has succeeded."""
    machines = [machine for machine in room.cluster.machines if machine.is_on and not machine.is_shutting_down]
    if not machines:
        return False
    machine = min(machines, key=lambda machine: not room.reaches_clients(machine.name))
    ran = await room.cluster.operator.run(machine, " ".join(words))
    assert ran.status != _WRONG_USAGE, ran.err
    return ran.status == 0


async def _run_and_undo(room, trouble, command, undoing):
    """Run a command, and after the trouble's time repeat another until it succeeds."""
    running = asyncio.ensure_future(_run_command(room, *command))
    await asyncio.sleep(trouble.lasts_s)
    while not await _run_command(room, *undoing):
        await asyncio.sleep(_RETRY_S)
    await running


async def move_group(room, trouble):
    await _run_command(room, "group", "move", trouble.group, "--node", trouble.nodes[0])


async def drain_node(room, trouble):
    (node,) = trouble.nodes
    await _run_and_undo(room, trouble, ("node", "drain", node, "--reason", "patching"), ("node", "resume", node))


async def take_offline(room, trouble):
    room.observer.unwanted.add(trouble.group)
    room.cluster.scheduler.call_later(trouble.lasts_s, lambda: room.observer.unwanted.discard(trouble.group))
    await _run_and_undo(room, trouble, ("group", "offline", trouble.group), ("group", "online", trouble.group))


async def force_quorum(room, trouble):
    async def force():
        await asyncio.sleep(_BEFORE_FORCE_S)
        await _run_command(room, "quorum", "force", "--yes")

    await asyncio.gather(cut_power(room, trouble), force())
