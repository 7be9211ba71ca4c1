"""The host under test, accessed only through the commands of a Solaris host.

The target is a lab host, or this host with --target local. This module knows nothing about the lab's internals.
"""

import os
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple
from xml.sax.saxutils import quoteattr

if TYPE_CHECKING:
    from sunlab.lab import Lab

PREFIX = "site/conf-"
#: How long a case waits for a state. A slow host needs more.
WITHIN_S = float(os.environ.get("CONF_WAIT") or 60)


class CommandOutput(NamedTuple):
    status: int
    out: str
    err: str


class Target:
    """A host under test. `platform` is illumos or solaris11.4; `zones` is a directory for zonepaths."""

    platform = ""
    zones = "/var/tmp/conf-zones"
    neighbour: str | None = None  # an address of another host on the first link, if there is one
    spare_disk: str | None = None  # a device that may be overwritten

    def run(self, command: str, text: str | None = None) -> CommandOutput:
        """Run a command line with /bin/sh, in the C locale and without a terminal, and wait for it."""
        raise NotImplementedError

    def second(self) -> "Target | None":
        """Return another host that shares the same disks, if there is one."""
        return None

    def fail_disk(self, fails: bool) -> bool:
        """Turn I/O errors of the spare disk on or off for this host only. Return False if that is not supported."""
        return False

    def slow_disk(self) -> bool:
        """Delay every request to the spare disk until the next `fail_disk`. Return False if that is not supported."""
        return False

    def put(self, path: str, text: str) -> None:
        """Write a file on the host."""
        assert self.run(f"cat > {path}", text).status == 0, path

    def do(self, command: str, text: str | None = None) -> str:
        """Run a command that must succeed, and return its standard output."""
        result = self.run(command, text)
        assert result.status == 0, f"{command}: exit {result.status}: {result.err or result.out}"
        return result.out

    def fails(self, command: str, status: int = 1) -> str:
        """Run a command that must exit with `status`, and return its standard error."""
        result = self.run(command)
        assert result.status == status, f"{command}: exit {result.status}, not {status}: {result.out}{result.err}"
        return result.err

    def until(self, test: str, within_s: float = WITHIN_S) -> None:
        """Wait until the command line `test` succeeds."""
        deadline = time.monotonic() + within_s
        while (result := self.run(test)).status != 0:
            assert time.monotonic() < deadline, f"timed out waiting for: {test}\nlast: {result.out}{result.err}"
            time.sleep(0.1)

    # ---- services

    def load(self, name: str, body: str) -> str:
        """Import the service `site/conf-NAME`, with one instance and the XML elements in `body`. Return its FMRI.

        The instance is enabled afterwards, because an import also refreshes an instance that it has started.
        """
        path = f"/var/tmp/conf-{name}.xml"
        self.do(
            f"cat > {path} && svccfg import {path} && svcadm enable {fmri(name)}", manifest(name, body, enabled=False)
        )
        return fmri(name)

    def unload(self, name: str) -> None:
        """Stop and delete a service, whatever its state is."""
        self.run(
            f"svcadm disable {fmri(name)}; "
            f'for i in 1 2 3 4 5 6 7 8 9 10; do [ "$(svcs -Ho state {fmri(name)})" = disabled ] && break; '
            f"sleep 0.2; done; svccfg delete -f {PREFIX}{name}; rm -f /var/tmp/conf-{name}.xml"
        )

    def reaches(self, name: str, state: str) -> None:
        """Wait until the service is in `state` and not in transition, which svcs would mark with an asterisk."""
        self.until(f'state=$(svcs -Ho state {fmri(name)}); echo "$state"; [ "$state" = {state} ]')

    def state(self, name: str) -> str:
        return self.do(f"svcs -Ho state {fmri(name)}").strip()

    def log(self, name: str) -> str:
        return self.do(f"cat `svcs -L {fmri(name)}`")


class LabTarget(Target):
    def __init__(self, lab: "Lab", node: str, platform: str) -> None:
        self.lab = lab
        self.node = node
        self.platform = platform
        self.neighbour = "10.86.0.2" if node == "n1" else "10.86.0.1"
        self.spare_disk = "/dev/dsk/c0t1d0s0"

    def run(self, command: str, text: str | None = None) -> CommandOutput:
        process = self.lab.exec(self.node, ["/bin/sh", "-c", command], input=text, check=False)
        return CommandOutput(process.returncode, process.stdout, process.stderr)

    def fail_disk(self, fails: bool) -> bool:
        self.lab.disk(self.node, "c0t1d0s0", "fail" if fails else "ok")
        return True

    def slow_disk(self) -> bool:
        self.lab.disk(self.node, "c0t1d0s0", "slow 200")
        return True

    def second(self) -> "Target | None":
        return LabTarget(self.lab, "n2" if self.node == "n1" else "n1", self.platform)


class LocalTarget(Target):
    """This host. It needs root, and changes only services named site/conf-… and files below /var/tmp/conf-…"""

    def __init__(self) -> None:
        version = self.do("uname -v")
        self.platform = "solaris11.4" if version.startswith("11.4") else "illumos"
        self.spare_disk = os.environ.get("CONF_DISK")
        root = self.run("zfs list -H -o mountpoint")
        pools = [m for m in root.out.split() if m.count("/") == 1 and m != "/"]
        self.zones = f"{pools[0]}/conf-zones" if pools else self.zones

    def run(self, command: str, text: str | None = None) -> CommandOutput:
        process = subprocess.run(
            ["/bin/sh", "-c", command],
            input=text,
            capture_output=True,
            text=True,
            check=False,
            stdin=None if text is not None else subprocess.DEVNULL,
            cwd="/",
            env={"PATH": "/usr/sbin:/usr/bin:/sbin", "LC_ALL": "C"},
        )
        return CommandOutput(process.returncode, process.stdout, process.stderr)


# ---- manifests

DAEMON = "sleep 100000 &"


def fmri(name: str, instance: str = "default") -> str:
    return f"svc:/{PREFIX}{name}:{instance}"


def method(name: str, command: str, timeout_s: int = 30, inside: str = "") -> str:
    return (
        f"<exec_method type='method' name={quoteattr(name)} exec={quoteattr(command)} "
        f"timeout_seconds='{timeout_s}'>{inside}</exec_method>"
    )


def daemon(start: str = DAEMON, stop: str = ":kill") -> str:
    return method("start", start) + method("stop", stop)


def depends(
    name: str, *entities: str, grouping: str = "require_all", restart_on: str = "none", kind: str = "service"
) -> str:
    elements = "".join(f"<service_fmri value={quoteattr(one)}/>" for one in entities)
    return (
        f"<dependency name='{name}' grouping='{grouping}' restart_on='{restart_on}' "
        f"type='{kind}'>{elements}</dependency>"
    )


def group(name: str, kind: str = "application", **properties: str) -> str:
    """Return a property group of strings."""
    elements = "".join(
        f"<propval name='{key}' type='astring' value={quoteattr(value)}/>" for key, value in properties.items()
    )
    return f"<property_group name='{name}' type='{kind}'>{elements}</property_group>"


def duration(kind: str) -> str:
    return group("startd", "framework", duration=kind)


def manifest(name: str, body: str, enabled: bool = True) -> str:
    """Return a complete manifest. The DTD requires this order in `body`: dependencies, methods, property groups."""
    return (
        "<?xml version='1.0'?>\n<!DOCTYPE service_bundle SYSTEM '/usr/share/lib/xml/dtd/service_bundle.dtd.1'>\n"
        f"<service_bundle type='manifest' name='conf-{name}'>\n"
        f"<service name='{PREFIX}{name}' type='service' version='1'>\n"
        f"<create_default_instance enabled='{str(enabled).lower()}'/>\n{body}\n"
        f"<template><common_name><loctext xml:lang='C'>conformance {name}</loctext></common_name></template>\n"
        "</service>\n</service_bundle>\n"
    )


def folder(name: str) -> Path:
    """Return the directory in which the named case may keep files on the host."""
    return Path(f"/var/tmp/conf-{name}.d")


def change(name: str, *commands: str, level: str = "instance") -> str:
    """Return a command line that passes `commands` to svccfg on its standard input."""
    entity = fmri(name) if level == "instance" else f"{PREFIX}{name}"
    return "svccfg <<'!'\nselect " + entity + "\n" + "\n".join(commands) + "\n!"


def value(host: Target, name: str, prop: str, view: str = "-c") -> str:
    return host.do(f"svcprop {view} -p {prop} {fmri(name)}").strip()


#: The type of the `service` fixture: service(body) -> short name.
Make = Callable[..., str]
QUIET = method("start", ":true") + method("stop", ":true") + duration("transient")
BROKEN = method("start", "sh -c 'exit 95'") + method("stop", ":kill")
