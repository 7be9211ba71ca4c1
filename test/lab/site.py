"""A cluster in the lab, with helpers to operate it and to wait for its state."""

import json
import os
import time
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

from sundog.control.client import Control
from sundog.errors import SundogError
from sunlab.demo.shop import write_key
from sunlab.lab import Lab, LabError

COORDINATOR = "svc:/system/sundog/coordinator:default"
FAILFAST = "svc:/system/sundog/failfast:default"
#: A timeout long enough for an owner's daemons to restart, while other labs share the same two cores.
RESTARTS_WITHIN_S = 8


def layout(
    folder: Path,
    name: str,
    net: int,
    nodes: tuple[str, ...],
    quorum: str = "",
    hostids: Mapping[str, str] | None = None,
    disks: Mapping[str, Any] | None = None,
    server: str = "exec, start: /usr/bin/sleep 100000 &",
    files: Mapping[str, str] | None = None,
    links: tuple[str, ...] = (),
    serial: tuple[Mapping[str, str], ...] = (),
    ipv6: bool = False,
    more: str = "",
    timeout_s: int = 3,
    platform: str = "",
) -> Path:
    """Write the files of a lab on the networks 10.NET and 192.168.NET. Return the path of the lab file.

    The cluster has one group, with a server and a floating IP address. The lab is named after this process, so that
    several labs can run side by side.

    * `quorum`: the quorum section of the configuration.
    * `server`: the type and parameters of the server.
    * `files`: further files, as text by path on the node.
    * `links`: further lines of the links section.
    * `serial`: the lab's serial lines.
    * `ipv6`: use fd00:NET::/64 as the second network.
    * `more`: text to append to the configuration.
    """
    stem, subnet, bits = (
        (f"fd00:{net}::", f"fd00:{net}::/64", 64) if ipv6 else (f"192.168.{net}.", f"192.168.{net}.0/24", 24)
    )
    ends = {node: (f"10.{net}.0.{number}", f"{stem}{number}") for number, node in enumerate(nodes, 1)}
    lines = ["cluster: site", "key_file: /etc/sundog/key", f"timing: {{timeout: {timeout_s}s}}", "nodes:"]
    lines += [f"  {node}: {{addresses: [{public}, '{private}']}}" for node, (public, private) in ends.items()]
    lines += [
        "links:",
        f"  private: {{type: lan, network: '{subnet}'}}",
        f"  public:  {{type: lan, network: 10.{net}.0.0/24}}",
        *(f"  {link}" for link in links),
        quorum.rstrip("\n"),
        "groups:",
        "  tcp:",
        f"    nodes: [{', '.join(nodes)}]",
        "    resources:",
        f"      server: {{type: {server}}}",
        f"      ip:     {{type: floating-ip, address: 10.{net}.0.100/24}}",
        more,
        "",
    ]
    (folder / "cluster.yaml").write_text("\n".join(lines))
    write_key(folder)
    hosts: dict[str, Any] = {
        node: {"addresses": {"public": f"{public}/24", "private": f"{private}/{bits}"}}
        for node, (public, private) in ends.items()
    }
    for node in nodes if platform else ():
        hosts[node]["platform"] = platform
    for node, hostid in (hostids or {}).items():
        hosts[node]["hostid"] = hostid
    lab = {
        "lab": f"{name}{os.getpid() % 100000}",
        "nodes": hosts,
        "disks": dict(disks or {}),
        "networks": {"public": {"subnet": f"10.{net}.0.0/24"}, "private": {"subnet": subnet}},
        "files": {"/etc/sundog/cluster.yaml": "cluster.yaml", "/etc/sundog/key": {"from": "key", "mode": "0600"}},
    }
    for number, (place, text) in enumerate((files or {}).items()):
        (folder / f"file{number}").write_text(text)
        lab["files"][place] = f"file{number}"
    if serial:
        lab["serial"] = [dict(line) for line in serial]
    # JSON is YAML too.
    (folder / "lab.yaml").write_text(json.dumps(lab))
    return folder / "lab.yaml"


class Site:
    """A cluster in a lab. Methods that concern a group use `group`; a parameter `ask` names the node to query."""

    asks_each_s = 0.1

    def __init__(self, lab: Lab, nodes: tuple[str, ...], group: str = "tcp") -> None:
        self.lab = lab
        self.nodes = nodes
        self.group = group

    def sh(self, node: str, line: str, check: bool = True) -> str:
        """Run a shell command and return its output. Without `check`, return "" if it fails or the node is off."""
        try:
            return str(self.lab.exec(node, ["/bin/sh", "-c", line], check=check, timeout=60).stdout)
        except LabError:
            if check:
                raise
            return ""

    def start(self, *nodes: str) -> None:
        for node in nodes or self.nodes:
            self.sh(node, f"svcadm enable {FAILFAST} {COORDINATOR}")

    def start_led_by_others(self, node: str, within_s: float) -> None:
        """Start all nodes, with a leader other than `node`, because the leader cannot be asked to fence itself."""
        others = [one for one in self.nodes if one != node]
        self.start()
        self.until("a leader is elected", lambda: self.status(others[0]).get("leader"), within_s)
        self.until("the group is online", lambda: self.owner(others[0]), within_s)
        if self.status(others[0]).get("leader") == node:
            self.sh(node, f"svcadm disable -s {COORDINATOR}")
            self.until(f"{' or '.join(others)} leads", lambda: self.status(others[0]).get("leader") in others, within_s)
            self.start(node)
        self.until(f"{node} has joined", lambda: self.status(node).get("lease_s"), within_s)
        self.until("the group is online", lambda: self.owner(others[0]), within_s)

    def bring(self, node: str, ask: str, within_s: float) -> None:
        """Bring the group online on `node`, by a command on `ask`."""
        self.until_fit(node, ask, within_s)
        self.sh(ask, f"sundog group online {self.group} --node {node}")
        self.until(f"the group is online on {node}", lambda: self.owner(ask) == node, within_s)

    def until_fit(self, node: str, ask: str, within_s: float = 30.0) -> None:
        """Wait until the leader considers `node` ready for the group.

        Any frame makes a node "up", but the node is ready only after its first heartbeat.
        """

        def is_ready() -> bool:
            try:
                explanation = self.control(ask).explain(self.group)
            except (LabError, SundogError):
                return False
            return bool(explanation["seen_by"]) and any(
                one["node"] == node and one["verdict"] in ("fits", "chosen") for one in explanation["candidates"]
            )

        self.until(f"{node} is ready for the group", is_ready, within_s)

    def take_over(self, dead: str, by: str) -> None:
        """Cut the power of `dead`, and check that the group fails over to `by` and stays there when `dead` rejoins."""
        self.lab.kill(dead)
        self.until(f"the group is online on {by}", lambda: self.owner(by) == by)
        self.lab.boot(dead)
        self.lab.wait_booted(dead, 60)
        self.until(
            "the failed node has rejoined",
            lambda: self.status(by)["nodes"][dead]["state"] == "up" and self.owner(dead) == by,
        )
        self.until_leases_are_short(dead)

    def until_leases_are_short(self, ask: str) -> None:
        """Wait until `ask` has joined and knows of no long lease, which would delay the next failover."""

        def are_short() -> bool:
            status = self.status(ask)
            return bool(status.get("lease_s")) and not status.get("timeouts", {}).get("long_leases")

        self.until(f"{ask} has joined, and no node has a long lease", are_short, 60)

    def control(self, node: str) -> Control:
        self.lab.argv(node, [])  # raises if the node is off or frozen
        return Control(f"/proc/{self.lab.pid(node)}/root/run/sundog/control", 20)

    def status(self, node: str) -> dict[str, Any]:
        """Return the node's status as in `sundog status --json`, or {} if the node does not answer.

        This uses the control socket instead of the command, because tests poll it.
        """
        try:
            return self.control(node).status()
        except (LabError, SundogError):
            return {}

    def owner(self, ask: str) -> str | None:
        group = self.status(ask).get("groups", {}).get(self.group, {})
        return group.get("owner") if group.get("state") == "online" else None

    def until_owner(self, ask: str, node: str) -> None:
        """Wait until `ask` shows the group online on `node`. Followers learn a change later than the leader."""
        self.until(f"{ask} shows the group online on {node}", lambda: self.owner(ask) == node)

    def pid(self, node: str) -> str:
        """Return the pid of the node's coordinator, or "" if none runs."""
        rows = self.sh(node, f"svcs -Hp {COORDINATOR}", check=False).splitlines()
        return rows[1].split()[1] if len(rows) > 1 else ""

    def state(self, node: str, fmri: str) -> str:
        return self.sh(node, f"svcs -H -o state {fmri}", check=False).strip()

    def read_journal(self, node: str) -> list[dict[str, Any]]:
        return [json.loads(line) for line in self.lab.path(node, "/var/sundog/journal").read_text().splitlines()]

    def errors(self, node: str, skipped: int = 0) -> list[dict[str, Any]]:
        """Return the errors in the node's journal, after its first `skipped` entries."""
        return [entry for entry in self.read_journal(node)[skipped:] if entry["severity"] == "error"]

    def told(self, node: str) -> str:
        """Return the node's logs and status, for the message of a failed wait."""
        lines = (
            f"tail -20 $(svcs -L {COORDINATOR})",
            "sundog log --local -n 30",
            "sundog status --json",
            f"sundog explain {self.group}",
            "svcs -x",
        )
        return f"---- {node}\n" + "\n".join(self.sh(node, line, check=False) for line in lines)

    def until(self, what: str, claim: Callable[[], Any], within_s: float = 30.0) -> Any:
        """Poll `claim` until it returns a true value, and return that value.

        `what` describes it if the wait times out.
        """
        until = time.monotonic() + within_s
        while True:
            result = claim()
            if result:
                return result
            assert time.monotonic() < until, what + "\n" + "\n".join(map(self.told, self.nodes))
            time.sleep(self.asks_each_s)
