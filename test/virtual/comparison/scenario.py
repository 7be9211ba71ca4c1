"""A scenario as pure data, which every library plays alike, and its description in words."""

from typing import NamedTuple

#: The timeout that `sundog init` writes.
TIMEOUT_S = 10.0
BOOT_S = 120.0
DISK = "disk"
WITNESS = "witness"
PUBLIC = "public"
PRIVATE = "private"
BOTH = (PUBLIC, PRIVATE)

#: The kinds of groups. Sundog watches the network of those that have an address.
ADDRESSED = "a pool, an address and an application"
UNWATCHED = "an application without a watched network"
ZONES = "a pool of two zones without a watched network"
REPLICATED = "a replica, an address and an application"
WATCHING_KINDS = (ADDRESSED, REPLICATED)

#: The habits of an application's stop command.
STOP_WORKS = ""
STOP_NEEDS_NETWORK = "its stop hangs without the public network"
STOP_FAILS_IF_DOWN = "its stop command fails when nothing runs"

#: Each kind of trouble has a coroutine of the same name in troubles.py.
_TROUBLE_TEXTS = {
    "cut_power": "{nodes}: no power, until the boot has ended",
    "shut_down": "{nodes}: an orderly shutdown, until the boot has ended",
    "unplug": "{nodes}: cables pulled ({links})",
    "drop_traffic": "{nodes}: all frames dropped while the links stay up ({links})",
    "filter_input": "{nodes}: a packet filter drops all input from {peers} ({links})",
    "filter_output": "{nodes}: a packet filter drops all output to {peers} ({links})",
    "split": "{nodes}: no path to or from {peers} ({links})",
    "reboot_switches": "the switches reboot ({links})",
    "fail_device": "{nodes}: every request to the quorum device fails",
    "hang_device": "{nodes}: every request to the quorum disk hangs",
    "crash_application": "the application of {group} crashes",
    "break_application": "the application of {group} crashes, and a typo fails its starts on {nodes}",
    "move_group": "the operator moves {group} to {nodes}",
    "drain_node": "the operator drains {nodes}, and resumes it at the end",
    "take_offline": "the operator takes {group} offline, and online at the end",
    "force_quorum": "{nodes}: no power, until the boot has ended; 30 s before that, the operator forces quorum",
}


class Group(NamedTuple):
    name: str
    kind: str
    nodes: tuple[str, ...]  # it runs on the first when the troubles begin
    stop_habit: str = STOP_WORKS
    stop_s: float = 0.5
    max_loss_s: float = 60.0  # only for a replica

    def describe(self) -> str:
        habit = f"; {self.stop_habit}" if self.stop_habit else ""
        bound = f"; max_loss is {self.max_loss_s:g} s" if self.kind == REPLICATED else ""
        return f"{self.name} on {', '.join(self.nodes)}: {self.kind}{bound}; a stop takes {self.stop_s:g} s{habit}"


class PathQuality(NamedTuple):
    """What each read and each write of one node meets on its way to the quorum device."""

    node: str
    delay_s: float
    error_rate: float = 0.0

    def describe(self) -> str:
        errors = f" and {self.error_rate:.0%} errors" if self.error_rate else ""
        return f"{self.node} {self.delay_s * 1000:g} ms{errors}"


class Trouble(NamedTuple):
    kind: str
    at_s: float
    lasts_s: float = 0.0
    nodes: tuple[str, ...] = ()
    links: tuple[str, ...] = ()
    peers: tuple[str, ...] = ()  # the other ends of a filter; none means every host, the clients included
    group: str = ""

    @property
    def until_s(self) -> float:
        return self.at_s + self.lasts_s

    def describe(self) -> str:
        text = _TROUBLE_TEXTS[self.kind].format(
            nodes=", ".join(self.nodes),
            links=" and ".join(self.links),
            peers=", ".join(self.peers) or "any host",
            group=self.group,
        )
        return f"{self.at_s:g} to {self.until_s:g} s: {text}" if self.lasts_s else f"{self.at_s:g} s: {text}"


class Scenario(NamedTuple):
    seed: int
    nodes: tuple[str, ...]
    leader: str  # when the troubles begin
    device: str  # DISK, WITNESS or ""
    paths: tuple[PathQuality, ...]
    groups: tuple[Group, ...]
    troubles: tuple[Trouble, ...]

    @property
    def votes(self) -> int:
        return len(self.nodes) + bool(self.device)

    @property
    def repaired_s(self) -> float:
        return max(trouble.until_s for trouble in self.troubles)

    def find_group(self, name: str) -> Group:
        return next(group for group in self.groups if group.name == name)

    def describe(self) -> list[str]:
        device = f"a {self.device}" if self.device else "no quorum device"
        lines = [f"{len(self.nodes)} nodes and {device}; {self.leader} leads"]
        if self.paths:
            lines.append(f"a request to the {self.device}: {', '.join(path.describe() for path in self.paths)}")
        return lines + [part.describe() for part in (*self.groups, *self.troubles)]
