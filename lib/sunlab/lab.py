"""The lab's Python API: create a lab, run commands on its nodes, inject faults, and remove the lab.

Every call reads the lab's current state from the host, so `sunlab` and several programs can use the same lab.
"""

import contextlib
import os
import shutil
import signal
import subprocess
import threading
import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from types import TracebackType
from typing import Any

import yaml

from sunlab import bmc, cgroups, image, init, linux, network, power, router, serial
from sunlab.bmc import driver as bmc_driver
from sunlab.commands import smbios
from sunlab.disks import array, driver_control
from sunlab.disks.fault import parse_fault
from sunlab.fileserver import installation as file_server_installation
from sunlab.linux_node import boot as linux_boot
from sunlab.linux_node import layers as linux_layers
from sunlab.linux_node import product as linux_product
from sunlab.net.routes import ROUTES
from sunlab.nfs import nas
from sunlab.paths import BASE, LabPaths
from sunlab.smf.client import call
from sunlab.spec import NodeSpec, Spec, parse, read
from sunlab.standin.python import CLOCK_OFFSET

ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin", "HOME": "/root", "LC_ALL": "C", "TERM": os.environ.get("TERM", "dumb")}
#: Commands on a Linux node run as in a shell that has activated Sundog's virtual environment.
LINUX_PATH = f"{linux_product.ENVIRONMENT}/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin"
#: Joins the control group whose cgroup.procs is the next argument, so that the command ends with the lab.
ENTER = ("/bin/sh", "-c", 'echo $$ > "$0" && exec nsenter "$@"')


class LabError(Exception):
    """A lab operation failed. The message gives the reason and the next step."""


class CommandFailed(LabError, subprocess.CalledProcessError):
    """A command on a node exited with a non-zero status. The message includes its output."""

    def __init__(self, where: str, done: "subprocess.CompletedProcess[str]") -> None:
        subprocess.CalledProcessError.__init__(self, done.returncode, done.args, done.stdout, done.stderr)
        self.where = where

    def __str__(self) -> str:
        output = " ".join((self.stderr.strip(), self.stdout.strip()[-500:])).strip()
        return f"{self.where}: {' '.join(self.cmd)}: exit {self.returncode}: {output}"


class Lab:
    """A running lab."""

    def __init__(self, name: str) -> None:
        """Open an existing lab. Raises LabError if there is no lab with that name."""
        self.places = LabPaths(name)
        if not self.places.spec.exists():
            raise LabError(f"there is no lab {name!r}; to create one, run `sunlab up FILE`")
        self.spec = Spec.load(self.places.spec.read_text(encoding="utf-8"))

    @classmethod
    def up(cls, source: str | Path | Mapping[str, Any]) -> "Lab":
        """Build a lab from a lab file, or from the same data as a mapping, and power on its nodes.

        No lab with that name may exist. From now on, SIGTERM interrupts the caller as Ctrl-C does, so that the caller
        can still remove its lab.

        Raises SpecError, LabError or OSError. A partly built lab is removed.
        """
        if isinstance(source, Mapping):
            spec = parse(yaml.safe_dump(dict(source), sort_keys=False), "lab", Path.cwd())
        else:
            spec = read(Path(source).resolve())
        places = LabPaths(spec.lab)
        if os.geteuid() != 0:
            raise LabError("a lab needs root, because it creates namespaces and mounts")
        if signal.getsignal(signal.SIGTERM) == signal.SIG_DFL and threading.current_thread() is threading.main_thread():
            signal.signal(signal.SIGTERM, signal.default_int_handler)
        _claim_name(places)
        try:
            _build(spec, places)
            places.spec.write_text(spec.dump(), encoding="utf-8")
            lab = cls(spec.lab)
            if spec.serial:
                serial.start(places)
            for name in spec.nas:
                nas.switch_on(places, name)
            for name in array.array_names(spec):
                array.start(spec, places, name)
            for name, node in spec.nodes.items():
                if node.bmc:
                    bmc.start(places, name)
                lab.boot(name)
            for name in spec.nas:
                nas.wait_ready(places, name)
        except BaseException:
            take_down(spec.lab)
            raise
        return lab

    def __enter__(self) -> "Lab":
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self.down()

    # ---- running commands

    def argv(self, where: str, argv: Sequence[str]) -> list[str]:
        """Return the host command that runs `argv` on a node or client. Killing the host command also kills `argv`."""
        if where in self.spec.clients or where in self.spec.nas or where in self.spec.routers:
            procs = self.places.client_cgroup(where) / "cgroup.procs"
            return [*ENTER, str(procs), f"--net=/run/netns/{self.places.client_netns(where)}", "--", *argv]
        pid = self.pid(where)
        if cgroups.is_frozen(self.places.cgroup(where)):
            raise LabError(f"node {where} is frozen; to resume it, run `sunlab thaw {where}`")
        group = self.places.cgroup(where) / "kernel"
        namespaces = ["-m", "-u", "-i", "-n", "-p"]
        setpriv = ["/usr/bin/setpriv", "--pdeathsig", "KILL"]
        if self.spec.nodes[where].is_linux:
            group = self.places.cgroup(where) / linux_boot.COMMAND_CGROUP
            with contextlib.suppress(FileNotFoundError):  # The node has just gone down, so the command will fail.
                group.mkdir(exist_ok=True)
            namespaces.append("-C")
            setpriv.append("--bounding-set=" + ",".join(f"-{name}" for name in linux_boot.DROPPED_CAPABILITIES))
        procs = group / "cgroup.procs"
        return [*ENTER, str(procs), "-t", str(pid), *namespaces, "-r", "-w", "--", *setpriv, "--", *argv]

    def exec(
        self,
        where: str,
        argv: Sequence[str],
        *,
        input: str | None = None,
        check: bool = True,
        timeout: float | None = 60,
    ) -> "subprocess.CompletedProcess[str]":
        """Run a command to completion, and return its result with the output as text. `timeout` is in seconds.

        Raises CommandFailed (a LabError) if `check` is true and the exit status is not 0. Raises TimeoutExpired.
        """
        result = subprocess.run(
            self.argv(where, argv),
            input=input,
            capture_output=True,
            text=True,
            check=False,
            stdin=None if input is not None else subprocess.DEVNULL,
            timeout=timeout,
            env=self.environment(where),
        )
        result.args = list(argv)
        if check and result.returncode != 0:
            raise CommandFailed(where, result)
        return result

    def popen(self, where: str, argv: Sequence[str], **options: Any) -> "subprocess.Popen[bytes]":
        """Start a command. The caller is responsible for ending it."""
        return subprocess.Popen(self.argv(where, argv), env=self.environment(where), **options)

    def environment(self, where: str) -> dict[str, str]:
        if where not in self.spec.nodes:
            return dict(os.environ)
        if self.spec.nodes[where].is_linux:
            return {**ENVIRONMENT, "PATH": LINUX_PATH}
        return dict(ENVIRONMENT)

    def path(self, node: str, inside: str) -> Path:
        """Return the host path of a file in the node's own layer. The node's /run and /tmp are not in that layer."""
        upper = self.places.node(node) / "upper"
        first, _, rest = inside.lstrip("/").partition("/")
        return upper / (f"usr/{first}" if first in ("lib", "bin", "sbin") else first) / rest

    def pid(self, node: str) -> int:
        """Return the host pid of the node's init. Raises LabError if the node is off or unknown."""
        if node not in self.spec.nodes:
            raise LabError(f"lab {self.spec.lab} has no node or client {node!r}; it has {', '.join(self.spec.hosts)}")
        pid = power.init_pid(self.places, node)
        if not pid:
            raise LabError(f"node {node} is off; to power it on, run `sunlab boot {node}`")
        return pid

    def init_pids(self) -> dict[str, int]:
        """Return the host pid of the init of each node that is on."""
        pids = {node: power.init_pid(self.places, node) for node in self.spec.nodes}
        return {node: pid for node, pid in pids.items() if pid}

    # ---- faults

    def boot(self, node: str) -> None:
        """Power on a node and wait until its init runs (see `wait_booted`), or power on a NAS and wait
        until it serves.
        """
        if node in self.spec.nas:
            if nas.is_on(self.places, node):
                raise LabError(f"NAS {node} is already on")
            nas.switch_on(self.places, node)
            nas.wait_ready(self.places, node)
            return
        if power.init_pid(self.places, node) or not power.wait_until_off(self.places, node):
            raise LabError(f"node {node} is already on")
        if self.spec.nodes[node].bmc and not bmc.pid_of(self.places.node(node)):
            bmc.start(self.places, node)
        power.switch_on(self.spec, self.places, node)

    def wait_booted(self, node: str, timeout: float = 60) -> None:
        """Wait until milestone/multi-user-server is online, or on Linux multi-user.target.

        Raises LabError after `timeout` seconds.
        """
        deadline = time.monotonic() + timeout
        while not self._is_booted(node):
            if time.monotonic() > deadline:
                log = power.read_log(self.places.node(node))
                raise LabError(f"node {node} did not boot within {timeout:g} s; its log ends with:\n{log}")
            time.sleep(0.05)

    def _is_booted(self, node: str) -> bool:
        """Return whether the node has booted.

        This asks svc.startd directly, because polling with commands would take CPU time from the booting node.
        """
        pid = power.init_pid(self.places, node)
        if not pid:
            return False
        self.argv(node, ())  # Raises if the node is frozen, because it would not reply.
        if self.spec.nodes[node].is_linux:
            return os.path.exists(f"/proc/{pid}/root{linux_layers.BOOTED}")
        try:
            reply = call(
                "svcs",
                ["-H", "-o", "state", "svc:/milestone/multi-user-server:default"],
                door=f"/proc/{pid}/root/run/svc/door",
            )
        except (OSError, ValueError):  # The node was powered off in the meantime.
            return False
        return ("out", "online\n") in (reply or [])

    def kill(self, node: str, plug: bool = False) -> None:
        """Cut the power of a node or NAS. The node's BMC keeps running unless `plug` is true."""
        if node in self.spec.nas:
            if not nas.is_on(self.places, node):
                raise LabError(f"NAS {node} is off; to power it on, run `sunlab boot {node}`")
            nas.cut_power(self.places, node)
            return
        if not plug:
            self.pid(node)
        elif node not in self.spec.nodes:
            raise LabError(f"lab {self.spec.lab} has no node {node!r}")
        else:
            bmc.end(self.places, node)
        power.cut(self.places, node)
        network.pause(self.spec, self.places, node, False)

    def freeze(self, node: str) -> None:
        """Pause a node.

        Raises LabError if the node is off, or if it goes down during the call: its next boot must not start frozen.
        """
        pid = self.pid(node)
        self._pause(node, True)
        if power.init_pid(self.places, node) != pid:
            self._pause(node, False)
            raise LabError(f"node {node} has just powered off or reset itself")

    def thaw(self, node: str) -> None:
        """Resume a frozen node."""
        self.pid(node)
        self._pause(node, False)

    def _pause(self, node: str, paused: bool) -> None:
        network.pause(self.spec, self.places, node, paused)
        with contextlib.suppress(OSError):  # The node has no control group between two boots.
            cgroups.freeze(self.places.cgroup(node), paused)

    def cut(self, node: str, network_name: str | None = None, peer: str | None = None, one_way: bool = False) -> None:
        """Drop the traffic of a node or router. See `network.cut` and `router.cut` for the arguments."""
        if node in self.spec.routers:
            networks = self.spec.routers[node].addresses
            if peer is not None or network_name not in (None, *networks):
                raise LabError(f"router {node} can cut off only its networks: {', '.join(networks)}")
            router.cut(self.places, self.spec.routers[node], network_name, one_way)
            return
        for name in (node, *([peer] if peer else [])):
            if name not in self.spec.nodes and name not in self.spec.nas:
                raise LabError(f"lab {self.spec.lab} has no node {name!r}")
        if network_name is not None and network_name not in self.spec.networks:
            raise LabError(f"lab {self.spec.lab} has no network {network_name!r}")
        network.cut(self.spec, self.places, node, network_name, peer, one_way)

    def heal(self) -> None:
        """Undo all network cuts."""
        network.heal(self.places)
        for router_spec in self.spec.routers.values():
            router.heal(self.places, router_spec)

    def disk(self, node: str, disk: str, fault: str) -> None:
        """Set the fault that a disk shows on one node: `slow MS`, `hang`, `fail` or `ok`. The fault persists across
        boots.

        With `volatile`, the node's writes stay in the disk's cache until it is flushed. `lose` discards that cache now.

        The fault is active when this method returns. Raises LabError.
        """
        if node not in self.spec.nodes:
            raise LabError(f"lab {self.spec.lab} has no node {node!r}")
        known = self.spec.nodes[node].disks
        if disk not in known:
            raise LabError(f"node {node} has no disk {disk!r}; it has {', '.join(known) or 'none'}")
        if disk not in self.spec.faulty:
            raise LabError(
                f"disk {disk} does not support faults; set `{disk}: {{size: …, faults: true}}` in the lab file"
            )
        try:
            parse_fault(fault)
        except ValueError as error:
            raise LabError(str(error)) from error
        driver_control.set_fault(
            self.places,
            node,
            disk,
            fault,
            power.init_pid(self.places, node),
            self.spec.nodes[node].local_disk_name(disk),
        )

    def set_clock(self, node: str, offset_s: float) -> None:
        """Offset the wall clock of the product's processes on a node.

        Only processes started after the first call are affected. Raises LabError for a Linux node.
        """
        if node in self.spec.nodes and self.spec.nodes[node].is_linux:
            raise LabError(f"{node} is a Linux node, whose clock cannot be set")
        self.exec(node, ["/bin/sh", "-c", f"echo {offset_s:f} > $0.new && mv $0.new $0", CLOCK_OFFSET])

    def unplug(self, node: str, interface: str) -> None:
        """Unplug the cable of a node's interface (such as net0), its BMC (bmc) or a serial port (such as term/a).

        The node sees the link go down. The link stays down across boots.
        """
        network.unplug(self.places, *self._port(node, interface), True)

    def plug(self, node: str, interface: str) -> None:
        """Plug a cable back in."""
        network.unplug(self.places, *self._port(node, interface), False)

    def _port(self, node: str, interface: str) -> tuple[str, int | None]:
        if node not in self.spec.nodes:
            raise LabError(f"lab {self.spec.lab} has no node {node!r}")
        known = [f"net{number}" for number in range(len(self.spec.nodes[node].addresses))]
        ports = [f"term/{line[node]}" for line in self.spec.serial if node in line]
        if interface in ports:
            return serial.cable_name(node, interface.partition("/")[2]), None
        if interface == "bmc" and self.spec.nodes[node].bmc:
            return network.bmc_name(node), 0
        if interface not in known:
            raise LabError(f"node {node} has no interface {interface!r}; it has {', '.join(known + ports)}")
        return node, known.index(interface)

    def status(self) -> Mapping[str, Any]:
        """Return the state of the lab's nodes, NAS hosts, clients and disks, as `sunlab status --json` prints it."""
        nodes = {}
        for name, node in self.spec.nodes.items():
            pid = power.init_pid(self.places, name)
            group = self.places.cgroup(name)
            frozen = bool(pid) and cgroups.is_frozen(group)
            nodes[name] = {
                "power": "on" if pid else "off",
                "pid": pid or None,
                "frozen": frozen,
                "addresses": dict(node.addresses),
                "faults": driver_control.read_faults(self.places, name),
                "bmc": "".join(node.bmc.addresses.values()).partition("/")[0] if node.bmc else None,
            }
        servers = {
            name: {
                "power": "on" if nas.is_on(self.places, name) else "off",
                "addresses": dict(server.addresses),
                "exports": list(server.exports),
            }
            for name, server in self.spec.nas.items()
        }
        return {
            "lab": self.spec.lab,
            "nodes": nodes,
            "nas": servers,
            "clients": list(self.spec.clients),
            "disks": dict(self.spec.disks),
        }

    def down(self) -> None:
        """Remove the lab."""
        take_down(self.spec.lab)


def _claim_name(places: LabPaths) -> None:
    """Reserve the lab's name by creating its directory. Raises LabError if the name is in use."""
    while True:
        try:
            places.top.mkdir(parents=True)
            return
        except FileExistsError as error:
            raise LabError(
                f"lab {places.lab!r} already exists; to remove it, run `sunlab down {places.lab}`"
            ) from error
        except FileNotFoundError:
            continue  # The removal of the last other lab has just deleted the parent directory.


def _build(spec: Spec, places: LabPaths) -> None:
    linux.mount("tmpfs", str(places.top), "tmpfs", options="mode=755")
    for directory in (places.image, places.disks):
        directory.mkdir()
    try:
        _build_images(spec, places)
    except image.ImageError as error:
        raise LabError(str(error)) from error
    for disk, size in spec.disks.items():
        with open(places.disks / disk, "wb") as out:
            out.truncate(size)
    cgroups.create(places.cgroup())
    for client in spec.clients:
        cgroups.create(places.client_cgroup(client))
    network.build(spec, places)
    for router_spec in spec.routers.values():
        router.build(spec, places, router_spec)
    for server in spec.nas.values():
        cgroups.create(places.client_cgroup(server.name))
        nas.build(spec, places, server)
    for name, node in spec.nodes.items():
        directory = places.node(name)
        for part in ("upper/etc", "work", "root"):
            (directory / part).mkdir(parents=True)
        if node.is_linux:
            linux_layers.add_identity(directory / "upper", name, hosts_file(spec))
        else:
            _add_solaris_identity(spec, node, directory / "upper")
        for file in spec.files:
            target = directory / "upper" / image.to_merged_usr(file.target.lstrip("/"))
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(file.source, target)
            target.chmod(file.mode)


def _build_images(spec: Spec, places: LabPaths) -> None:
    """Build the shared layer of each system that the lab's nodes run. Raises ImageError."""
    if any(node.is_linux for node in spec.nodes.values()):
        linux_layers.build_image(places.linux_image)
        linux_product.install(places.linux_image, spec.preinstalled, spec.python_packages)
        if all(node.is_linux for node in spec.nodes.values()):
            return
    image.build(places.image, spec.preinstalled)
    image.add_python_packages(places.image, spec.python_packages)
    if spec.file_servers:
        file_server_installation.install(places.image)
    if spec.arrays:
        image.add_sgio(places.image)


def _add_solaris_identity(spec: Spec, node: NodeSpec, layer: Path) -> None:
    """Write the node's name, hostid, addresses, routes and platform to its own layer."""
    (layer / "etc/hostid").write_bytes(init.encode_hostid(node.hostid))
    (layer / "etc/nodename").write_text(f"{node.name}\n")
    if spec.nas:
        (layer / "etc/hosts").write_text(hosts_file(spec))
    (layer / "etc/ipadm").mkdir()
    (layer / "etc/ipadm/ipadm.conf").write_text(init.initial_ipadm_conf(node.addresses))
    if routes := spec.routes(node.addresses):
        path = layer / ROUTES.lstrip("/")
        path.parent.mkdir(exist_ok=True)
        path.write_text("".join(f"{subnet.replace('/', ' ')} {gateway}\n" for subnet, gateway in routes.items()))
    (layer / smbios.FILE.lstrip("/")).write_text(node.hypervisor)
    image.add_platform(node.platform, layer)
    bmc_driver.install(node, layer)


def hosts_file(spec: Spec) -> str:
    """Return an /etc/hosts with the first address of every host."""
    first = {name: next(iter(addresses.values())).split("/")[0] for name, addresses in spec.hosts.items() if addresses}
    return "::1 localhost\n127.0.0.1 localhost loghost\n" + "".join(f"{first[name]} {name}\n" for name in first)


def take_down(name: str) -> None:
    """Remove a lab, even a partly built or crashed one: its processes, control groups, namespaces, mounts and files."""
    places = LabPaths(name)
    group = places.cgroup()
    serial.stop(places)
    for directory in places.top.glob("nodes/*"):
        bmc.end(places, directory.name)
        power.end_supply(directory)  # End the supply first, or it would boot the node again.
    inits = [power.init_pid(places, directory.name) for directory in places.top.glob("nodes/*")]
    cgroups.kill(group)
    for pid in filter(None, inits):
        linux.wait_for_exit(pid)  # An init exists until the last process of its node is reaped.
    if group.exists():
        cgroups.remove(group)
    network.remove(places)
    if places.top.exists():
        for _ in range(8):  # Mounts can be stacked if an earlier attempt was interrupted.
            try:
                linux.umount(str(places.top), linux.MNT_DETACH)
            except OSError:
                break
        shutil.rmtree(places.top, ignore_errors=True)
    with contextlib.suppress(OSError):  # Other labs still use the directory.
        BASE.rmdir()


def list_labs() -> list[str]:
    """Return the names of the labs on this host."""
    return sorted(path.name for path in BASE.glob("*") if (path / "spec").is_file()) if BASE.exists() else []
