"""The configurations on which random faults run."""

import re

_GROUPS = """
groups:
  web:
    nodes: [{nodes}]
    resources:
      data: {{type: zpool, pool: tank}}
      ip: {{type: floating-ip, address: 192.0.2.100/24}}
      app: {{type: exec, start: /opt/app 0, stop: /opt/app stop, needs: [data, ip]}}
    monitors:
      page: {{type: command, run: /opt/check, resource: app}}
  db:
    nodes: [{reversed_nodes}]
    failback: automatic
    resources:
      server: {{type: exec, start: /opt/db 0, stop: /opt/db stop}}
"""
DISK = "quorum: {holders: {disk1: {type: disk, device: /dev/rdsk/c0t5d0s6}}}\n"
WITNESS = "quorum: {holders: {w1: {type: witness, address: 192.0.2.9}}}\n"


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
    names = [f"n{number}" for number in range(1, size + 1)]
    groups = _GROUPS.format(nodes=", ".join(names), reversed_nodes=", ".join(reversed(names)))
    return build_nodes(size, quorum, has_fencing) + groups


SHAPES = {
    "three nodes": build_source(3),
    "two nodes, a disk and fencing": build_source(2, DISK, has_fencing=True),
    "two nodes and a witness": build_source(2, WITNESS),
    "three nodes and fencing": build_source(3, has_fencing=True),
    "four nodes and a disk": build_source(4, DISK).replace("  web:\n", "  web:\n    apart: [db]\n"),
}
