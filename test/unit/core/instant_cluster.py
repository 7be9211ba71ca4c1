"""A cluster of three nodes whose frames arrive instantly, for tests of the core's state machine."""

from sundog.config.model import Cluster, Group, NodeSpec, Resource, Timing
from sundog.core.messages import effects, events
from sundog.core.messages.effects import Effect, VoteState
from sundog.core.messages.events import Boot, FrameReceived
from sundog.core.node import Node

NODES = ("n1", "n2", "n3")
CLUSTER = Cluster(
    "shop",
    "key",
    {name: NodeSpec(name, ()) for name in NODES},
    {},
    {"web": Group("web", NODES, (Resource("ip", "floating-ip", (), ()),))},
    Timing(2.0),
    source="x",
)


def effects_of[Kind: Effect](kind: type[Kind], done: list[Effect]) -> list[Kind]:
    return [one for one in done if isinstance(one, kind)]


class InstantCluster:
    """Three nodes with synchronised clocks and instant frames. The test submits the results of starts and stops."""

    cluster = CLUSTER

    def __init__(self) -> None:
        self.now = 0.0
        self.nodes: dict[str, Node] = {}
        self.runs = dict.fromkeys(NODES, 0)  # the incarnation of each node's coordinator
        self.done: dict[str, list[Effect]] = {name: [] for name in NODES}
        for name in NODES:
            self.boot(name)

    def boot(self, name: str) -> None:
        self.runs[name] += 1
        boot = Boot(f"boot-{name}", self.runs[name], f"host-{name}")
        self.nodes[name] = Node(self.cluster, name, boot, VoteState(store_id=f"{name}.1"))
        self.submit(name, events.Adopted({}))

    def restart_daemon(self, name: str, found: dict[str, str]) -> None:
        """Restart only the coordinator. Its stored state and the running groups remain."""
        stored = effects_of(effects.Store, self.done[name])[-1].stored
        self.runs[name] += 1
        self.nodes[name] = Node(self.cluster, name, Boot(f"boot-{name}", self.runs[name], f"host-{name}"), stored)
        self.submit(name, events.Adopted(found))

    def submit(self, name: str, event: events.Event) -> list[Effect]:
        if name not in self.nodes:
            return []
        wanted = self.nodes[name].step(self.now, event)
        self.done[name] += wanted
        for one in effects_of(effects.Send, wanted):
            self.submit(one.to, FrameReceived("lan", name, f"boot-{name}", self.runs[name], one.body))
        return wanted

    def run(self, for_s: float) -> "InstantCluster":
        end = self.now + for_s
        while self.now < end:
            self.now += 0.05
            for name in list(self.nodes):
                if self.nodes[name].wake_at(self.now) <= self.now:
                    self.submit(name, events.Tick())
        return self

    def settled(self) -> "InstantCluster":
        self.run(3.0)
        self.submit("n1", events.Activated("web", 1, True))
        return self.run(1.0)
