"""Generates the first cluster.yaml of a cluster, with comments that explain the next steps."""

import ipaddress
from collections.abc import Sequence

from sundog.config.fence_offers import format_offers
from sundog.config.fields import Name
from sundog.config.hypervisors import VirtualMachine
from sundog.config.model import NEW_CLUSTER_TIMEOUT
from sundog.joining.host_discovery import HostAddress
from sundog.records import dataclass

KEY_FILE = "/etc/sundog/key"
WITNESS_NAME = "w1"


@dataclass(frozen=True)
class ReplicatedPair:
    """A dataset of this host, and the second node, to which it is replicated."""

    dataset: str
    standby: str
    addresses: tuple[str, ...]  # the standby's, one in each heartbeat network
    max_loss: str = ""  # "" if the user has not chosen


@dataclass(frozen=True)
class InitialConfig:
    """The values that `sundog init` has detected or was given."""

    cluster: str
    node: str
    seats: tuple[HostAddress, ...]
    key_file: str = KEY_FILE
    vote_disk: str = ""  # "" if there is no quorum disk yet
    candidates: tuple[str, ...] = ()  # partitions that could be a quorum disk
    controller: str = ""  # the address of the host's BMC
    witness: str = ""  # its address; "" without one
    pair: ReplicatedPair | None = None
    machine: VirtualMachine | None = None  # None on a physical host
    site: str = ""
    standby_site: str = ""
    timeout: str = NEW_CLUSTER_TIMEOUT
    accepts_no_tie_breaker: bool = False
    unfenced_vms: str = ""  # "" if the user has not chosen

    @property
    def replicated_group(self) -> str:
        """The name of the pair's group: the last part of the dataset's name if that is valid, else the cluster's."""
        last = self.pair.dataset.rpartition("/")[2] if self.pair else ""
        return last if last and not Name.objection(last) else self.cluster

    def text(self) -> str:
        return "\n".join(
            (*self._head(), *self._nodes(), *self._links(), *self._quorum(), *self._fence(), *self._groups(), "")
        )

    def _head(self) -> Sequence[str]:
        return (
            f"# Cluster {self.cluster}. This file is the same on every node. To change it, run on any node:",
            "#   sundog export new && vi new/cluster.yaml && sundog apply new/cluster.yaml",
            "",
            f"cluster: {_quote_name(self.cluster)}",
            _with_comment(f"key_file: {self.key_file}", "the cluster key: on every node, readable only by root"),
            _with_comment(
                f"timing: {{timeout: {self.timeout}}}", "the groups of a node that is silent for this long fail over"
            ),
        )

    def _nodes(self) -> Sequence[str]:
        addresses = ", ".join(seat.address for seat in self.seats)
        standby = []
        if self.pair is not None:
            standby.append(_node_line(self.pair.standby, ", ".join(self.pair.addresses), self.standby_site))
        return (
            "",
            "# 'sundog invite' adds more nodes and lists them here.",
            "nodes:",
            _with_comment(_node_line(self.node, addresses, self.site), bmc_comment(self.controller)),
            *standby,
        )

    def _links(self) -> Sequence[str]:
        return (
            "",
            "# Heartbeat links. Two that share no switch are better than one.",
            "links:",
            *(
                _with_comment(
                    f"  lan{number}: {{type: lan, network: {_link_network(seat)}}}",
                    f"{seat.interface} here"
                    + ("" if seat.is_static else ", by DHCP: reserve a fixed address for this host"),
                )
                for number, seat in enumerate(self.seats, 1)
            ),
        )

    def _quorum(self) -> Sequence[str]:
        """Return the quorum section. Two nodes need a tie-breaker, because neither has quorum without the other."""
        introduction = (
            "",
            "# Quorum needs more than half of the votes. Each node has one, so two nodes need a tie-breaker:",
            "# a quorum disk (a small raw partition that all nodes reach), or a witness on another host.",
        )
        if self.vote_disk:
            return (
                *introduction,
                "quorum:",
                "  holders:",
                f"    disk1: {{type: disk, device: {self.vote_disk}{_site_key(self.site)}}}",
            )
        if self.witness:
            witness = f"    {WITNESS_NAME}: {{type: witness, address: {_quote_ipv6(self.witness)}}}"
            return (*introduction, "quorum:", "  holders:", witness)
        blank = (
            (f"# Blank partitions, usable if the other nodes reach them too: {', '.join(self.candidates)}",)
            if self.candidates
            else ()
        )
        device = self.candidates[0] if self.candidates else "/dev/rdsk/c0t5d0s6"
        consent: Sequence[str] = ()
        if self.accepts_no_tie_breaker:
            consent = (_with_comment("no_tie_breaker: accept", "the failure of either node stops every group"),)
        return (
            *introduction,
            *consent,
            *blank,
            "#quorum:",
            "#  holders:",
            f"#    disk1: {{type: disk, device: {device}}}",
        )

    def _fence(self) -> Sequence[str]:
        """Return the fence section, commented out: without the password, the groups of a failed node would not fail
        over.
        """
        if self.machine is not None:
            return self._guest_fence(self.machine)
        return (
            "",
            "# Fence devices power a failed node off, so that it can no longer write. Add one line for each node;",
            "# the password is the first line of a file with mode 0600, on every node.",
            *([f"unfenced_vms: {self.unfenced_vms}"] if self.unfenced_vms else ()),
            "#fence:",
            f"#  {self.node}: [{{type: ipmi, address: {self.controller or '10.9.0.1'}, user: sundog, "
            "password_file: /etc/sundog/bmc}]",
        )

    def _guest_fence(self, machine: VirtualMachine) -> Sequence[str]:
        node = _quote_name(self.node)
        offers = format_offers(node, machine) or [f"{node}: [{{type: manual}}]"]
        return (
            "",
            f"# {self.node} is a guest of {machine.hypervisor}. Without fencing, a pause can corrupt a shared pool.",
            _with_comment(
                f"unfenced_vms: {self.unfenced_vms or 'warn'}",
                "'wait' for an operator, or 'accept' that risk; 'warn' waits, and is degraded",
            ),
            "# Add one line for each node. The manual's page 'Run on virtual machines' has the steps.",
            "#fence:",
            *(f"#  {offer}" for offer in offers),
        )

    def _groups(self) -> Sequence[str]:
        introduction = ("", "# Groups: sets of resources that run on one node and fail over together.")
        address = f"      ip:   {{type: floating-ip, address: {_example_address(self.seats[0])}, needs: [data]}}"
        if self.pair is not None:
            bound = f", max_loss: {self.pair.max_loss}" if self.pair.max_loss else ""
            return (
                *introduction,
                "# A zfs-replica is copied to the other node every second; max_loss bounds what a failover may lose.",
                "groups:",
                f"  {_quote_name(self.replicated_group)}:",
                f"    nodes: [{_quote_name(self.node)}, {_quote_name(self.pair.standby)}]",
                "    resources:",
                f'      data: {{type: zfs-replica, dataset: "{self.pair.dataset}"{bound}}}',
                f"#{address}",
            )
        return (
            *introduction,
            "#groups:",
            "#  web:",
            f"#    nodes: [{self.node}]",
            "#    resources:",
            "#      data: {type: zpool, pool: tank}",
            f"#{address}",
        )


def bmc_comment(controller: str) -> str:
    """Return the comment beside a node that gives its BMC address, as a help for writing the fence section."""
    return f"its controller is {controller}" if controller else ""


def _node_line(name: str, addresses: str, site: str) -> str:
    return f"  {_quote_name(name)}: {{addresses: [{_quote_ipv6(addresses)}]{_site_key(site)}}}"


def _site_key(site: str) -> str:
    return f", site: {_quote_name(site)}" if site else ""


def _link_network(seat: HostAddress) -> str:
    subnets = _quote_ipv6(", ".join(seat.subnets))
    return f"[{subnets}]" if seat.routed else subnets


def _with_comment(line: str, remark: str) -> str:
    return f"{line:<44}  # {remark}" if remark else line


def _quote_name(name: str) -> str:
    """Quote a name that YAML would not read as text."""
    return f'"{name}"' if name.lower() in ("yes", "no", "on", "off", "true", "false", "null") else name


def _quote_ipv6(text: str) -> str:
    """Quote the IPv6 addresses in a list, because YAML may treat their colons as syntax."""
    return ", ".join(f'"{part}"' if ":" in part else part for part in text.split(", "))


def _example_address(seat: HostAddress) -> str:
    """Return a plausible floating IP address in the interface's network."""
    network = ipaddress.ip_network(seat.network)
    return _quote_ipv6(f"{network[min(100, network.num_addresses - 2)]}/{network.prefixlen}")
