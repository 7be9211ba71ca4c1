"""The first cluster.yaml of a cluster of one host, with comments that say what comes next."""

from dataclasses import dataclass
from typing import Sequence

from sundog.joining.here import Seat

KEY_FILE = "/etc/sundog/key"


@dataclass(frozen=True)
class Draft:
    """What `sundog init` has found and been told."""

    cluster: str
    node: str
    seats: tuple[Seat, ...]
    key_file: str = KEY_FILE
    vote_disk: str = ""  # "": none yet
    candidates: tuple[str, ...] = ()  # for one
    controller: str = ""  # the address of the host's BMC

    def text(self) -> str:
        return "\n".join(
            (*self._head(), *self._nodes(), *self._links(), *self._quorum(), *self._fence(), *self._groups(), "")
        )

    def _head(self) -> Sequence[str]:
        return (
            f"# Cluster {self.cluster}: the same on every host. To change it, edit a copy on any of them:",
            "#   sundog check COPY && sundog apply COPY",
            "",
            f"cluster: {self.cluster}",
            _with(f"key_file: {self.key_file}", "the secret of the cluster: on every host, for root alone"),
            _with("timing: {timeout: 2s}", "a host that is silent for so long loses its groups to others"),
        )

    def _nodes(self) -> Sequence[str]:
        addresses = ", ".join(seat.address for seat in self.seats)
        return (
            "",
            "# 'sundog invite' takes more hosts in and writes them here.",
            "nodes:",
            _with(f"  {self.node}: {{addresses: [{_quoted(addresses)}]}}", remark(self.controller)),
        )

    def _links(self) -> Sequence[str]:
        return (
            "",
            "# Hosts hear each other on these; two that share no switch are better than one.",
            "links:",
            *(
                _with(
                    f"  lan{number}: {{type: lan, network: {_quoted(seat.network)}}}",
                    f"{seat.interface} here"
                    + ("" if seat.lasting else ", by DHCP: have it give this host the same address always"),
                )
                for number, seat in enumerate(self.seats, 1)
            ),
        )

    def _quorum(self) -> Sequence[str]:
        """Two hosts have no majority without each other."""
        why = (
            "",
            "# More than half of the votes must be there. Each host has one; two hosts need a third from",
            "# elsewhere: a small raw partition that all of them reach, or a witness on another host.",
        )
        if self.vote_disk:
            return (*why, "quorum:", "  holders:", f"    disk1: {{type: disk, device: {self.vote_disk}}}")
        blank = (
            (f"# Blank here, and of use if the other hosts reach it too: {', '.join(self.candidates)}",)
            if self.candidates
            else ()
        )
        device = self.candidates[0] if self.candidates else "/dev/rdsk/c0t5d0s6"
        return (*why, *blank, "#quorum:", "#  holders:", f"#    disk1: {{type: disk, device: {device}}}")

    def _fence(self) -> Sequence[str]:
        """Not in force: without the password no group of a dead host would start elsewhere."""
        return (
            "",
            "# What switches a host off, so that it is certain that it writes no more. A line for each host;",
            "# the password is the first line of a file of mode 0600, on every host.",
            "#fence:",
            f"#  {self.node}: [{{type: ipmi, address: {self.controller or '10.9.0.1'}, user: sundog, "
            "password_file: /etc/sundog/bmc}]",
        )

    def _groups(self) -> Sequence[str]:
        return (
            "",
            "# What the cluster runs: resources that move together from host to host.",
            "#groups:",
            "#  web:",
            f"#    nodes: [{self.node}]",
            "#    resources:",
            "#      data: {type: zpool, pool: tank}",
            f"#      ip:   {{type: floating-ip, address: {_example(self.seats[0])}, needs: [data]}}",
        )


def remark(controller: str) -> str:
    """Beside a node, for who writes the section fence."""
    return f"its controller is {controller}" if controller else ""


def _with(line: str, remark: str) -> str:
    return f"{line:<44}  # {remark}" if remark else line


def _quoted(text: str) -> str:
    """An IPv6 address has colons, which YAML may take for its own."""
    return ", ".join(f'"{part}"' if ":" in part else part for part in text.split(", "))


def _example(seat: Seat) -> str:
    """An address in its network that looks free for a group."""
    import ipaddress

    network = ipaddress.ip_network(seat.network)
    return _quoted(f"{network[min(100, network.num_addresses - 2)]}/{network.prefixlen}")
