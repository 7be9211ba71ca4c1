"""Profiles of random runs: the clusters to generate, the rate of faults, and the weight of each fault kind."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from random import Random

from simulation import group_rules, site_layouts
from simulation.world import World

HOSTS = (
    "power cut",
    "power cut in a step",
    "freeze",
    "freeze in a step",
    "stall",
    "daemon crash",
    "daemon crash in a step",
    "daemon stays down",
    "all power cut",
)
LINKS = ("cut off", "cut pair", "cut one link", "bad link", "bad way", "halves", "ring", "heard by some")
DISKS = ("slow disk", "failing disk", "lost path", "hung disk")
CLOCKS = ("suspend", "suspend in a step", "wall clock set", "all wall clocks set")
VOTES = ("other voters", "lost vote file", "older vote file", "new label")
FENCES = ("sick device", "device out of reach", "operator fences", "operator confirms")
#: Faults for two nodes with ping targets: there are no other voters, and no vote file is lost.
PING_TARGETS = {
    "power cut": 6,
    "power cut in a step": 3,
    "freeze": 4,
    "freeze in a step": 2,
    "stall": 4,
    "daemon crash": 5,
    "daemon crash in a step": 3,
    "cut off": 8,
    "cut pair": 5,
    "cut one link": 3,
    "bad link": 5,
    "slow methods": 2,
    "resource dies": 3,
    "svcadm": 3,
    "start astray": 4,
    "operator": 8,
    "all power cut": 2,
    "targets lost": 24,
}
#: Faults while a quorum disk is often the only link. Hosts and disks fail seldom enough for L3 to apply in between.
SWITCHES = {
    **dict.fromkeys(LINKS, 4),
    "switches reboot": 20,
    "unplugged": 8,
    "operator": 8,
    "resource dies": 3,
    **dict.fromkeys(("power cut", "power cut in a step", "daemon crash", "stall", "hung disk", "lost path"), 1),
}
#: Faults while coordinators are disabled and enabled again.
MAINTENANCE = {
    "leave": 20,
    "maintenance": 12,
    "power cut": 4,
    "freeze": 3,
    "stall": 3,
    "daemon crash": 4,
    "cut off": 3,
    "cut pair": 3,
    "bad link": 3,
    "method fails": 2,
    "slow methods": 3,
    "resource dies": 3,
    "operator": 8,
    "slow disk": 3,
    "suspend": 2,
    "started by hand": 6,
}
#: Faults while nodes are added and removed.
MEMBERS = {
    "node joins": 16,
    "node leaves": 16,
    "power cut": 5,
    "power cut in a step": 2,
    "freeze": 3,
    "stall": 3,
    "daemon crash": 4,
    "cut off": 4,
    "cut pair": 3,
    "halves": 2,
    "bad link": 3,
    "not fetched": 6,
    "apply": 3,
    "other voters": 3,
    "slow methods": 2,
    "resource dies": 2,
    "operator": 6,
    "start astray": 2,
    "slow disk": 2,
    "suspend": 2,
    "operator fences": 2,
    "all power cut": 1,
}
#: Unhealthy resources, wrong check results, and the faults that accompany them.
UNHEALTHY = {
    "cable pulled": 4,
    "disks lost": 4,
    "ill here": 6,
    "ill everywhere": 5,
    "outage": 2,
    "lying check": 4,
    "late checks": 4,
    "held up": 8,
    "resource dies": 3,
    "daemon crash": 2,
}
#: Faults while timeouts change and nodes detach.
STRETCH = {
    "stretch": 14,
    "apply timeout": 6,
    "detach": 5,
    "power cut": 3,
    "power cut in a step": 2,
    "freeze": 6,
    "freeze in a step": 2,
    "stall": 5,
    "daemon crash": 3,
    "daemon crash in a step": 3,
    "cut off": 7,
    "cut pair": 3,
    "bad link": 4,
    "not fetched": 2,
    "operator": 4,
    "slow disk": 2,
    "lost path": 1,
}
#: Faults that make groups move.
PLACEMENT = {
    "power cut": 10,
    "power cut in a step": 2,
    "freeze": 2,
    "daemon crash": 4,
    "cut off": 3,
    "operator": 14,
    "all power cut": 1,
    "maintenance": 4,
    "leave": 3,
    "method fails": 3,
    "resource dies": 4,
    "held up": 3,
    "unfit": 2,
    "ill here": 2,
}
#: Faults while sites are lost, quorum is forced, and the sites return.
FORCED = {
    "site lost": 30,
    "power cut": 4,
    "power cut in a step": 3,
    "daemon crash": 4,
    "daemon crash in a step": 3,
    "freeze": 2,
    "stall": 2,
    "cut off": 2,
    "cut pair": 3,
    "bad link": 3,
    "operator": 8,
}
#: Faults of replication.
REPLICATION = {
    "replication cut": 6,
    "replication hangs": 4,
    "replication slow": 6,
    "replication stalls, then the owner dies": 6,
    "loss accepted": 2,
}
#: Faults of clusters with several sites, and every reason for which a group might leave its site.
SITES = {
    **PLACEMENT,
    **dict.fromkeys(REPLICATION, 2),
    "operator": 8,
    "WAN cut": 10,
    "WAN slow": 8,
    "site power cut": 5,
    "site lost": 3,
    "takeover requested": 16,
    "takeover disturbed": 10,
}
OPERATORS = (
    "svcadm",
    "start astray",
    "operator",
    "unfit",
    "apply",
    "other contents",
    "not fetched",
    "other timeout",
    "method fails",
    "slow methods",
    "resource dies",
    "address handed on",
    "started by hand",
)


@dataclass(frozen=True)
class Profile:
    """One kind of random run. Each seed picks one value from each tuple.

    `every_s` is the mean time between faults, and `drifts` the largest error of a clock's rate. `factors` multiply the
    weights of fault kinds, and `weights` replace them all.

    `honest` is None without ping targets. Otherwise ping targets are the tie-breaker of two nodes, and if it is False,
    both nodes may reach them during a partition.
    """

    name: str
    about: str
    nodes: tuple[int, ...]
    every_s: tuple[float, ...] = (4.0,)
    factors: Mapping[str, float] = field(default_factory=dict)
    disks: tuple[int, ...] = ()  # number of quorum devices; if empty, one is added mainly as a tie-breaker
    links: tuple[int, ...] = (1, 1, 2)
    drifts: tuple[float, ...] = (0.02, 0.02, 0.05)
    weights: Mapping[str, float] | None = None
    honest: bool | None = None
    mirrored: float = 0.0  # the share of worlds whose pools are mirrors
    replicated: bool = False  # the first group, and most others, have replicated data
    identified: bool = False  # every node has a fence device that can be verified as its own controller


def _boost(*kinds: str, by: float = 6.0) -> dict[str, float]:
    return dict.fromkeys(kinds, by)


PROFILES = {
    profile.name: profile
    for profile in (
        Profile(
            "mixed", "the profile of CI: 2 to 5 nodes, a broad mix of faults", (2, 2, 3, 3, 3, 3, 4, 5), mirrored=0.25
        ),
        Profile(
            "calm",
            "a fault every 30 to 60 s, so that the cluster must recover in between",
            (2, 3, 3, 5, 7),
            (30.0, 60.0),
        ),
        Profile(
            "partitions",
            "network partitions: cuts, halves, rings and one-way links",
            (3, 4, 5, 5, 7),
            (3.0,),
            _boost(*LINKS),
        ),
        Profile(
            "disks",
            "one to three quorum disks that fail",
            (2, 2, 3, 4),
            (4.0,),
            _boost(*DISKS, by=10.0),
            (1, 2, 3),
        ),
        Profile(
            "switches",
            "three to eight nodes that lose their networks, and vote through a quorum disk",
            (3, 3, 4, 5, 8),
            (3.0,),
            disks=(1, 1, 2),
            weights=SWITCHES,
        ),
        Profile("hosts", "power cuts, frozen hosts and coordinator crashes", (2, 3, 3, 5), (3.0,), _boost(*HOSTS)),
        Profile("clocks", "clocks that stop with their hosts, or are set", (2, 3, 4), (4.0,), _boost(*CLOCKS)),
        Profile("votes", "voter changes, and voters that lose their storage", (2, 3, 4, 5), (3.0,), _boost(*VOTES)),
        Profile("fences", "fence devices that are slow, dead, or unreachable", (2, 3, 4), (4.0,), _boost(*FENCES)),
        Profile(
            "power",
            "power cuts and failed stops, with fence devices that are the hosts' own controllers",
            (2, 3, 3, 4, 5),
            (4.0, 8.0),
            {**_boost("power cut", "power cut in a step", "method fails", by=4.0), **_boost(*FENCES, by=2.0)},
            identified=True,
        ),
        Profile(
            "operators",
            "operator commands, failing methods and configuration changes",
            (2, 3, 4),
            (3.0,),
            _boost(*OPERATORS),
        ),
        Profile(
            "upkeep",
            "coordinator shutdowns, drained nodes and suspended groups",
            (2, 3, 3, 4, 5),
            (3.0,),
            weights=MAINTENANCE,
        ),
        Profile(
            "stretch",
            "timeout multipliers, timeout changes and detached nodes",
            (2, 2, 3, 3, 4),
            (2.0, 5.0),
            weights={**STRETCH, "other timeout": 1, "wall clock set": 2},
        ),
        Profile(
            "stretch-pings",
            "the same with two nodes and ping targets",
            (2,),
            (3.0,),
            honest=True,
            weights={**STRETCH, "targets lost": 8},
        ),
        Profile("members", "nodes that are added and removed while groups run", (2, 3, 3, 4), (3.0,), weights=MEMBERS),
        Profile(
            "ill",
            "unhealthy resources, wrong check results and blocked stops",
            (2, 2, 3, 3, 4),
            (3.0, 8.0),
            weights=UNHEALTHY,
        ),
        Profile(
            "pings", "two nodes and ping targets as the tie-breaker", (2,), (3.0,), weights=PING_TARGETS, honest=True
        ),
        Profile(
            "forks",
            "the same, with split brains: both nodes may reach the targets",
            (2,),
            (3.0,),
            weights=PING_TARGETS,
            honest=False,
        ),
        Profile(
            "forced",
            "lost sites, forced quorums, and the return of the lost sites",
            (2, 2, 3, 3, 4, 5),
            (4.0, 8.0),
            weights={
                **FORCED,
                "maintenance": 3,
                "apply": 2,
                "apply timeout": 1,
                "other voters": 2,
                "slow disk": 1,
                "lost vote file": 1,
                "older vote file": 1,
            },
        ),
        Profile(
            "forced-pings", "the same with two nodes and ping targets", (2,), (4.0, 8.0), weights=FORCED, honest=True
        ),
        Profile(
            "placement",
            "capacity, priorities, affinity, anti-affinity and ordering",
            (3, 3, 4),
            (4.0, 8.0),
            links=(1,),
            weights=PLACEMENT,
        ),
        Profile(
            "mirrors",
            "mirrored pools that lose one half, and then their owner with the other half",
            (2, 3, 3, 4),
            (4.0, 8.0),
            _boost("half lost", "half lost, then the site"),
            mirrored=1.0,
        ),
        Profile(
            "replicas",
            "replicated groups under the faults of the profile mixed, and faults of replication",
            (2, 2, 3, 3, 4),
            (3.0, 8.0),
            replicated=True,
        ),
        Profile(
            "replicas-upkeep",
            "replicated groups with shutdowns, drains, timeout changes, other members and forced quorums",
            (2, 2, 3, 3, 4),
            (4.0, 8.0),
            weights={
                **STRETCH,
                **MAINTENANCE,
                **REPLICATION,
                "stretch": 4,
                "apply timeout": 2,
                "leave": 10,
                "node joins": 3,
                "node leaves": 3,
                "site lost": 4,
            },
            replicated=True,
        ),
        Profile(
            "sites",
            "two or three sites with manual standbys, a slow or broken WAN, lost sites and requested takeovers",
            (3,),
            (4.0, 8.0, 20.0),
            links=(1,),
            weights=SITES,
        ),
        Profile(
            "forwarding",
            "nodes that reach each other only through a third, among other faults of links and hosts",
            (3, 3, 4, 5, 7),
            (3.0,),
            weights={"forwarded pair": 20, "operator": 6, "apply": 2, **dict.fromkeys((*HOSTS, *LINKS), 1)},
        ),
        Profile("large", "8 to 32 nodes, of which 5 or 7 vote", (8, 12, 16, 32), (2.0,), links=(1,)),
    )
}
NAMES = (*PROFILES, "nightly")
NIGHTLY = (
    "mixed",
    "mixed",
    "calm",
    "partitions",
    "disks",
    "hosts",
    "clocks",
    "votes",
    "fences",
    "operators",
    "pings",
    "forks",
    "large",
    "upkeep",
    "ill",
    "members",
    "stretch",
    "stretch-pings",
    "placement",
    "mirrors",
    "forced",
    "forced-pings",
    "replicas",
    "replicas-upkeep",
    "power",
    "sites",
    "forwarding",
    "switches",
)


def profile_for_seed(name: str, seed: int) -> Profile:
    """Return the profile for a seed; "nightly" cycles through the others. Raise KeyError for an unknown name."""
    return PROFILES[NIGHTLY[seed % len(NIGHTLY)] if name == "nightly" else name]


def random_for_seed(seed: int) -> Random:
    return Random(seed ^ 0x5D0)


def random_world(seed: int, timeout_s: float = 2.0, profile: str = "mixed") -> World:
    """Generate the cluster for a seed: nodes, tie-breaker, links, groups, clocks and fence devices."""
    kind = profile_for_seed(profile, seed)
    draw = random_for_seed(seed)
    count = draw.choice(kind.nodes)
    world = World(seed, timeout_s, links=draw.choice(kind.links), drift=draw.choice(kind.drifts))
    if kind.name == "sites":
        return site_layouts.populate(world, draw)
    world.mirrors.are_used = random_for_seed(seed + 2).random() < kind.mirrored
    names = [f"n{number}" for number in range(1, count + 1)]
    if kind.honest is None:
        _add_voters(world, kind, names, draw)
    else:
        _add_ping_targets(world.nodes(*names), kind.honest, draw)
    for number in range(draw.choice((1, 2, 2, 3)) if count < 8 else count // 2):
        nodes = tuple(draw.sample(names, draw.randint(2, min(count, 6))))
        world.group(
            f"g{number}", nodes=nodes, pool=draw.random() < 0.8, failback=draw.choice(("manual", "manual", "automatic"))
        )
        if kind.replicated and (not number or draw.random() < 0.7):
            max_loss_s = timeout_s * draw.choice((0.0, 2.5, 2.5, 3.0, 5.0))
            world.replicate(f"g{number}", max_loss_s, timeout_s / 2, draw.choice(nodes))
    if kind.name == "placement":
        world.cluster = group_rules.with_random_rules(world.cluster, names, draw)
    world.recovery(
        window_s=60.0,
        on_stop_failed=draw.choice(("fence", "fence", "block")),
        fencing=draw.choice(("required", "required", "tried")),
    )
    if kind.identified:
        return world.fence(identified=True)
    # In a split brain, two nodes with fence devices would fence each other.
    with_device = draw.choice((0, 0, count, count - 1)) if kind.honest is not False else 0
    if world.cluster.arbiter is not None and (with_device < count or world.cluster.recovery.fencing != "required"):
        for group in world.cluster.groups.values():  # such a configuration may have no shared storage
            world.group(group.name, nodes=group.nodes, pool=False, failback=group.failback)
    if not with_device:
        return world
    fenced = draw.sample(names, with_device)
    return world.fence(*fenced, by=random_for_seed(seed + 1).choice(("ipmi", "ipmi", "scsi")))


def _add_voters(world: World, kind: Profile, names: list[str], draw: Random) -> None:
    """Add the nodes, with and without votes, and the quorum devices."""
    count = len(names)
    if count > 7:
        voting = draw.choice((5, 7))
    elif count > 3 and draw.random() < 0.2:
        voting = 3
    else:
        voting = count
    world.nodes(*names[:voting]).nodes(*names[voting:], votes=0)
    for number in range(_device_count(kind, voting, draw.random, draw.choice)):
        if draw.random() < 0.2:
            world.witness(f"w{number + 1}")
        else:
            world.disk(f"disk{number + 1}")
    if kind.name in ("mixed", "forced") and draw.random() < 0.05:
        world.ensemble()


def _add_ping_targets(world: World, honest: bool, draw: Random) -> None:
    """Add ping targets. If a split brain is possible, half of the worlds also hide each node's addresses from the
    other.
    """
    world.arbiter(honest, draw.choice(("stop-both", "yield")))
    assert world.pings is not None
    world.pings.hidden = not honest and draw.random() < 0.5


def _device_count(
    kind: Profile, voting: int, random: Callable[[], float], choice: Callable[[tuple[int, ...]], int]
) -> int:
    if kind.disks:
        return choice(kind.disks)
    return 1 if voting in (2, 4) or random() < 0.2 else 0
