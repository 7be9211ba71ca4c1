"""Linux hosts in the lab, with helpers to operate them and to wait for their state."""

import os
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Any

from lab.site import Site
from sunlab.lab import Lab

BOOT_S = 120.0


class LinuxSite(Site):
    """Linux hosts of a lab. `status`, `control` and `owner` use the control socket, as on Solaris hosts."""

    def put(self, node: str, path: str, text: str, mode: str = "644") -> None:
        """Write a file on a host, and create its directory if necessary."""
        script = 'mkdir -p "$(dirname "$0")" && cat > "$0" && chmod "$1" "$0"'
        self.lab.exec(node, ["/bin/sh", "-c", script, path, mode], input=text)

    def address(self, node: str) -> str:
        """Return the first address of a host."""
        return next(iter(self.lab.spec.hosts[node].values())).partition("/")[0]

    def unit(self, node: str, unit: str, name: str = "ActiveState") -> str:
        """Return a property of a systemd unit, or "" if the host is off."""
        return self.sh(node, f"systemctl show --value -p {name} {unit}", check=False).strip()

    def until_rebooted(self, node: str, old_pid: int) -> None:
        """Wait until the host has booted again. `old_pid` is what `lab.pid` returned before the reboot."""
        self.until(f"{node} reboots", lambda: self.lab.init_pids().get(node, old_pid) != old_pid)
        self.lab.wait_booted(node, BOOT_S)

    def until(self, what: str, claim: Any, within_s: float = 90.0) -> Any:
        return super().until(what, claim, within_s)

    def told(self, node: str) -> str:
        lines = (
            "journalctl --no-pager -o short-precise -n 60",
            "systemctl --no-pager --failed",
            "sundog log --local -n 30",
            "sundog status --json",
        )
        return f"---- {node}\n" + "\n".join(self.sh(node, line, check=False) for line in lines)


def describe_lab(name: str, nodes: Sequence[str], **more: Any) -> dict[str, Any]:
    """Return a lab file with Linux hosts at 10.70.0.1, 10.70.0.2 and so on, and a client at 10.70.0.200.

    `name` has at most six characters. `more` has further keys of the lab file, such as python_packages=["oracledb"].
    """
    return {
        "lab": f"{name}{os.getpid() % 100000}",
        "networks": {"public": {"subnet": "10.70.0.0/24"}},
        "nodes": {
            node: {"system": "linux", "addresses": {"public": f"10.70.0.{number}/24"}}
            for number, node in enumerate(nodes, 1)
        },
        "clients": {"client": {"addresses": {"public": "10.70.0.200/24"}}},
        **{key.replace("_", "-"): value for key, value in more.items()},
    }


@contextmanager
def linux_hosts(name: str, nodes: Sequence[str] = ("web1",), group: str = "web", **more: Any) -> Iterator[LinuxSite]:
    """Yield the booted hosts of `describe_lab`. Sundog is installed on them, and not set up."""
    with Lab.up(describe_lab(name, nodes, **more)) as lab:
        for node in nodes:
            lab.wait_booted(node, BOOT_S)
        yield LinuxSite(lab, tuple(nodes), group)
