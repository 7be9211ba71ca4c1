"""Draws a scenario from a seed. No library takes part, so all libraries get the same one."""

from collections.abc import Mapping, Sequence
from random import Random

from virtual.comparison.scenario import (
    ADDRESSED,
    BOOT_S,
    BOTH,
    DISK,
    PRIVATE,
    PUBLIC,
    REPLICATED,
    STOP_FAILS_IF_DOWN,
    STOP_NEEDS_NETWORK,
    STOP_WORKS,
    UNWATCHED,
    WATCHING_KINDS,
    WITNESS,
    ZONES,
    Group,
    PathQuality,
    Scenario,
    Trouble,
)

# Each of these tables gives the weight of its choices. Large clusters are rare, because they cost most processor time.
_SIZES = {2: 48, 3: 70, 4: 42, 5: 28, 6: 6, 7: 3, 8: 3}
_DEVICES = {DISK: 65, WITNESS: 15, "": 20}
_FAST_S = 0.002
_SLOW_DELAYS_S = {0.02: 1, 0.06: 2, 0.12: 4, 0.24: 2}
_ERROR_RATES = {0.01: 1, 0.03: 1, 0.1: 2}
_GROUP_KINDS = {ADDRESSED: 4, UNWATCHED: 4, ZONES: 2}
_REPLICA_SHARE = 0.15
#: The first leaves no room for the grace of an isolated owner.
_MAX_LOSSES_S = {15.4: 1, 30.0: 1, 60.0: 2}
#: The share of scenarios that begin with a failing stop on an unplugged host, of those in which one is possible.
_FAILING_STOP_SHARE = 0.1
_CRASH_DELAYS_S = {0.0: 1, 2.0: 1}
_STOP_HABITS = {STOP_WORKS: 2, STOP_NEEDS_NETWORK: 1, STOP_FAILS_IF_DOWN: 1}
_STOP_TIMES_S = {0.5: 3, 3.0: 1}
_TROUBLE_COUNTS = {1: 5, 2: 4, 3: 1}
_TROUBLE_KINDS = {
    "cut_power": 10,
    "shut_down": 3,
    "unplug": 22,
    "drop_traffic": 6,
    "filter_input": 7,
    "filter_output": 7,
    "split": 4,
    "reboot_switches": 8,
    "fail_device": 5,
    "hang_device": 4,
    "crash_application": 2,
    "break_application": 8,
    "move_group": 3,
    "drain_node": 3,
    "take_offline": 2,
    "force_quorum": 2,
}
_LINKS = {BOTH: 8, (PUBLIC,): 1, (PRIVATE,): 1}
#: From less than a lease, through the grace of an isolated node, to more than a failover after that grace.
_DURATIONS_S = {4.0: 1, 5.0: 1, 8.0: 1, 12.0: 3, 16.0: 1, 20.0: 3, 30.0: 2, 35.0: 2, 60.0: 5}
_LASTING_DURATIONS_S = {35.0: 1, 60.0: 2}
_ABSENCES_S = {45.0: 2, 70.0: 1}
_GAPS_S = {0.0: 1, 3.0: 1, 7.0: 2, 15.0: 1, 25.0: 4}
#: A scenario has at most one trouble of each of these sets, because the repair of one would undo the other.
_EXCLUSIVE_KINDS = (
    {"fail_device", "hang_device"},
    {"crash_application", "break_application", "take_offline"},
    {"drain_node"},
    {"cut_power", "shut_down", "force_quorum"},
)


def draw_scenario(seed: int) -> Scenario:
    random = Random(f"comparison {seed}")
    nodes = tuple(f"n{number + 1}" for number in range(_choose(random, _SIZES)))
    leader = random.choice(nodes)
    device = _choose(random, _DEVICES)
    paths = _draw_paths(random, nodes, leader) if device else ()
    scenario = Scenario(seed, nodes, leader, device, paths, _draw_groups(random, nodes, leader), ())
    if scenario.groups[0].kind in WATCHING_KINDS and random.random() < _FAILING_STOP_SHARE:
        scenario = _begin_with_failing_stop(random, scenario)
    for _ in range(_choose(random, _TROUBLE_COUNTS) - len(scenario.troubles)):
        trouble = _draw_trouble(random, scenario)
        scenario = scenario._replace(troubles=(*scenario.troubles, trouble))
        if trouble.kind == "force_quorum":
            break  # the manual requires that the lost nodes reach the survivors when they return
    return scenario


def _choose[Choice](random: Random, weights: Mapping[Choice, float]) -> Choice:
    return random.choices(list(weights), list(weights.values()))[0]


def _begin_with_failing_stop(random: Random, scenario: Scenario) -> Scenario:
    """The first group's owner is unplugged. Its server cannot run without the network, so its stop command fails."""
    group = scenario.groups[0]._replace(stop_habit=STOP_FAILS_IF_DOWN)
    owner = group.nodes[:1]
    unplugged = Trouble("unplug", 0.0, _choose(random, _LASTING_DURATIONS_S), owner, random.choice([BOTH, (PUBLIC,)]))
    at_s = _choose(random, _CRASH_DELAYS_S)
    broken = Trouble("break_application", at_s, unplugged.until_s - at_s, owner, group=group.name)
    return scenario._replace(groups=(group, *scenario.groups[1:]), troubles=(unplugged, broken))


def _draw_paths(random: Random, nodes: Sequence[str], leader: str) -> tuple[PathQuality, ...]:
    def draw_affected(share_of_none: int) -> Sequence[str]:
        return random.choices([(), nodes, [leader], [random.choice(nodes)]], [share_of_none, 3, 1, 1])[0]

    delays_s = dict.fromkeys(draw_affected(5), _choose(random, _SLOW_DELAYS_S))
    error_rates = dict.fromkeys(draw_affected(25), _choose(random, _ERROR_RATES))
    return tuple(PathQuality(node, delays_s.get(node, _FAST_S), error_rates.get(node, 0.0)) for node in nodes)


def _draw_groups(random: Random, nodes: Sequence[str], leader: str) -> tuple[Group, ...]:
    """Return two or three groups. The first runs on the leader in most scenarios."""
    groups = []
    for number in range(1, random.randint(2, 3) + 1):
        order = random.sample(nodes, len(nodes))
        if number == 1 and random.random() < 0.7:
            order.sort(key=lambda node: node != leader)
        kind = _choose(random, _GROUP_KINDS)
        habit = STOP_WORKS if kind == ZONES else _choose(random, _STOP_HABITS)  # a zone has no stop command
        groups.append(Group(f"g{number}", kind, tuple(order), habit, _choose(random, _STOP_TIMES_S)))
    if random.random() < _REPLICA_SHARE:
        # The model of replication knows only this group, whose data is on n1 at first.
        groups[-1] = groups[-1]._replace(name="db", kind=REPLICATED, nodes=("n1", random.choice(nodes[1:])))
        groups[-1] = groups[-1]._replace(max_loss_s=_choose(random, _MAX_LOSSES_S))
    return tuple(groups)


def _can_add(scenario: Scenario, kind: str) -> bool:
    if kind == "fail_device" and not scenario.device or kind == "hang_device" and scenario.device != DISK:
        return False
    present = {trouble.kind for trouble in scenario.troubles}
    if kind == "cut_power" and "shut_down" not in present:
        return True  # a host stays off until the last of its cuts has ended
    return not any(kind in kinds and present & kinds for kinds in _EXCLUSIVE_KINDS)


def _draw_victims(random: Random, scenario: Scenario) -> tuple[str, ...]:
    """Return the leader, the owner of a group or any node, and sometimes others, up to half of the nodes."""
    owner = random.choice(scenario.groups).nodes[0]
    victims = {random.choice([scenario.leader, scenario.leader, owner, owner, random.choice(scenario.nodes)])}
    if random.random() < 0.25:
        others = [node for node in scenario.nodes if node not in victims]
        victims.update(random.sample(others, random.randint(0, len(scenario.nodes) // 2 - 1)))
    return tuple(sorted(victims))


def _draw_trouble(random: Random, scenario: Scenario) -> Trouble:
    kind = _choose(random, {kind: weight for kind, weight in _TROUBLE_KINDS.items() if _can_add(scenario, kind)})
    at_s = scenario.troubles[-1].at_s + _choose(random, _GAPS_S) if scenario.troubles else 0.0
    lasts_s = _choose(random, _DURATIONS_S)
    victims = _draw_victims(random, scenario)
    others = tuple(node for node in scenario.nodes if node not in victims)
    links = _choose(random, _LINKS)
    group = random.choice(scenario.groups)
    if kind in ("cut_power", "shut_down"):
        return Trouble(kind, at_s, _choose(random, _ABSENCES_S), victims)
    if kind in ("unplug", "drop_traffic"):
        return Trouble(kind, at_s, lasts_s, victims, links)
    if kind in ("filter_input", "filter_output"):
        peers = random.choice([(), (), others, (random.choice(others),)])
        return Trouble(kind, at_s, lasts_s, victims, links, peers)
    if kind == "split":
        return Trouble(kind, at_s, lasts_s, victims, links, others)
    if kind == "reboot_switches":
        return Trouble(kind, at_s, lasts_s, scenario.nodes, links)
    if kind in ("fail_device", "hang_device"):
        return Trouble(kind, at_s, lasts_s, random.choice([scenario.nodes, victims]))
    if kind == "crash_application":
        return Trouble(kind, at_s, group=group.name)
    if kind == "break_application":
        broken = random.choice([group.nodes, group.nodes[:1]])
        return Trouble(kind, at_s, max(lasts_s, 20.0), broken, group=group.name)
    if kind == "move_group":
        return Trouble(kind, at_s, nodes=(random.choice(group.nodes[1:]),), group=group.name)
    if kind == "drain_node":
        return Trouble(kind, at_s, lasts_s, victims[:1])
    if kind == "take_offline":
        return Trouble(kind, at_s, lasts_s, group=group.name)
    # The manual requires that every node which does not answer is off, so no other trouble overlaps this one.
    lost = random.sample(scenario.nodes, min(scenario.votes - scenario.votes // 2, len(scenario.nodes) - 1))
    at_s = scenario.repaired_s + 25.0 if scenario.troubles else 0.0
    return Trouble(kind, at_s, BOOT_S + 50.0, tuple(sorted(lost)))
