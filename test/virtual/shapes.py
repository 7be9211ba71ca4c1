"""The builder of configurations, and the clusters on which random faults run."""

import re
from typing import NamedTuple

_GROUPS = """
groups:
  web:
    nodes: [NODES]
    resources:
      data: {type: zpool, pool: tank}
      ip: {type: floating-ip, address: 192.0.2.100/24}
      app: {type: exec, start: /opt/app 0, stop: /opt/app stop, needs: [data, ip]}
    monitors:
      page: {type: command, run: /opt/check, resource: app}
  db:
    nodes: [REVERSED_NODES]
    failback: automatic
    resources:
      server: {type: exec, start: /opt/db 0, stop: /opt/db stop}
"""
DISK = "quorum: {holders: {disk1: {type: disk, device: /dev/rdsk/c0t5d0s6}}}\n"
WITNESS = "quorum: {holders: {w1: {type: witness, address: 192.0.2.9}}}\n"


class Shape(NamedTuple):
    size: int
    quorum: str = ""
    has_fencing: bool = False

    @classmethod
    def with_majority(cls, size):
        """Return a cluster of that size, with a quorum disk if its number of nodes is even."""
        return cls(size, "" if size % 2 else DISK)

    def list_nodes(self, first=0):
        """Return the names of all nodes, beginning at that position."""
        return [f"n{(first + offset) % self.size + 1}" for offset in range(self.size)]

    def build(self, groups, timeout_s=4, has_private_link=True):
        """Return a configuration with these groups (see `name_nodes`). One node alone runs in single mode."""
        if self.size == 1:
            return "cluster: n1\nmode: single\n" + groups.replace("    nodes: [NODES]\n", "")
        head = build_nodes(*self, timeout_s)
        return (head if has_private_link else without_private_link(head)) + self.name_nodes(groups)

    def name_nodes(self, groups):
        """Replace NODES and REVERSED_NODES by the names of all nodes."""
        groups = groups.replace("REVERSED_NODES", ", ".join(reversed(self.list_nodes())))
        return groups.replace("NODES", ", ".join(self.list_nodes()))


def format_group(name, nodes, resources, monitors=None):
    """Return the lines of a group. `resources` and `monitors` have the keys of each, as text, by its name."""
    lines = [f"  {name}:", f"    nodes: [{', '.join(nodes)}]"]
    for section, entries in ("resources", resources), ("monitors", monitors):
        if entries:
            lines += [f"    {section}:", *(f"      {entry}: {{{keys}}}" for entry, keys in entries.items())]
    return "".join(f"{line}\n" for line in lines)


def build_nodes(size, quorum="", has_fencing=False, timeout_s=4):
    """Return a configuration without groups."""
    numbers = range(1, size + 1)
    lines = ["cluster: shop", f"timing: {{timeout: {timeout_s:g}s}}", "nodes:"]
    lines += [f"  n{number}: {{addresses: [198.51.100.{number}, 192.0.2.{number}]}}" for number in numbers]
    lines += [
        "links:",
        "  private: {type: lan, network: 198.51.100.0/24}",
        "  public: {type: lan, network: 192.0.2.0/24}",
    ]
    if has_fencing:
        device = "type: ipmi, user: sundog, password_file: /etc/sundog/bmc"
        lines += ["fence:", *(f"  n{number}: [{{address: 203.0.113.{number}, {device}}}]" for number in numbers)]
    return "\n".join([*lines, quorum])


def without_private_link(source):
    """Half of the heartbeats save processor time."""
    return re.sub(r"198\.51\.100\.\d, |  private: .*\n", "", source)


def build_source(size, quorum="", has_fencing=False):
    """Return a cluster with two groups. Even one node is a cluster."""
    return build_nodes(size, quorum, has_fencing) + Shape(size).name_nodes(_GROUPS)


SHAPES = {
    "three nodes": build_source(3),
    "two nodes, a disk and fencing": build_source(2, DISK, has_fencing=True),
    "two nodes and a witness": build_source(2, WITNESS),
    "three nodes and fencing": build_source(3, has_fencing=True),
    "four nodes and a disk": build_source(4, DISK).replace("  web:\n", "  web:\n    apart: [db]\n"),
}
