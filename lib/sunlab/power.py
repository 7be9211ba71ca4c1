"""A node's power supply: a host process that boots the node, and boots it again after a reset.

The signal that ended the node's init shows what happened (reboot(2) in a pid namespace, pid_namespaces(7)). SIGHUP
means a reset, SIGINT a halt, and anything else a power cut. After a reset the supply boots the node again. Otherwise
the supply exits.
"""

import os
import signal
import time
import traceback
from pathlib import Path

from sunlab import cgroups, init, linux, network, serial
from sunlab._boot_environments import BootEnvironments
from sunlab.disks import driver_control
from sunlab.linux_node import boot as linux_boot
from sunlab.paths import LabPaths
from sunlab.spec import NodeSpec, Spec
from sunlab.zones.registry import is_alive

_NAMESPACES = linux.CLONE_NEWNS | linux.CLONE_NEWUTS | linux.CLONE_NEWIPC | linux.CLONE_NEWPID | linux.CLONE_NEWNET


def switch_on(spec: Spec, places: LabPaths, node: str) -> None:
    """Start the node's power supply as a daemon, and wait until the node's init runs.

    Raises RuntimeError on failure.
    """
    directory = places.node(node)
    ready, ready_fd = os.pipe()
    child = os.fork()
    if child == 0:
        os.close(ready)
        _daemonise(directory / "power.log", ready_fd)
        status = 1
        try:
            run_supply(spec, places, spec.nodes[node], ready_fd)
            status = 0
        except Exception:  # noqa: BLE001  # the daemon's top level: log every error
            _log(traceback.format_exc())
        finally:
            os._exit(status)
    os.close(ready_fd)
    os.waitpid(child, 0)
    with os.fdopen(ready, "rb") as pipe:
        reply = pipe.read()
    if reply != b"on":
        raise RuntimeError(f"node {node} did not boot; its log ends with:\n{read_log(directory)}")


def read_log(directory: Path) -> str:
    """Return the end of a node's power.log, for an error that outlasts the lab and its files."""
    return (directory / "power.log").read_text(encoding="utf-8", errors="replace")[-2000:].rstrip()


def _daemonise(log: Path, keep: int) -> None:
    """Become a daemon (daemon(7)): fork twice, start a session, send output to `log`, and close all descriptors but
    `keep`.
    """
    os.setsid()
    if os.fork() != 0:
        os._exit(0)
    os.chdir("/")
    null = os.open("/dev/null", os.O_RDONLY)
    out = os.open(log, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o644)
    os.dup2(null, 0)
    os.dup2(out, 1)
    os.dup2(out, 2)
    for descriptor in range(3, 256):
        if descriptor != keep:
            try:
                os.close(descriptor)
            except OSError:
                pass
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    signal.signal(signal.SIGINT, signal.SIG_IGN)


def _log(text: str) -> None:
    """Write to the log directly. The program that forked this process may have replaced sys.stdout."""
    os.write(2, text.encode())


def run_supply(spec: Spec, places: LabPaths, node: NodeSpec, ready_fd: int) -> None:
    """Boot the node, and boot it again each time that it resets itself."""
    first = True
    (places.node(node.name) / "supply").write_text(str(os.getpid()))
    while True:
        result = _run_one_boot(spec, places, node, ready_fd if first else -1)
        first = False
        _log(f"the node's init ended by {signal.Signals(result).name if result else 'itself'}\n")
        if result != signal.SIGHUP:
            return


def _run_one_boot(spec: Spec, places: LabPaths, node: NodeSpec, ready_fd: int) -> int:
    """Boot the node and wait until its init ends. Return the signal that ended the init, or 0 if it exited."""
    directory = places.node(node.name)
    group = places.cgroup(node.name)
    cgroups.kill(group)
    cgroups.remove(group)
    BootEnvironments(directory).load()
    network.pause(spec, places, node.name, False)  # The node may have been frozen when its previous boot ended.
    contracts = cgroups.create(group / "contracts")
    cgroups.create(group / "kernel")
    from_child, to_parent = os.pipe()
    from_parent, to_child = os.pipe()
    middle = os.fork()
    if middle == 0:
        if ready_fd >= 0:
            os.close(ready_fd)  # Otherwise the reader of the pipe would block until the node ends.
        _run_namespace_parent(spec, places, node, (from_parent, to_parent), contracts)
    os.close(to_parent)
    os.close(from_parent)
    pid = int(os.read(from_child, 20) or b"0")
    if pid == 0:
        raise RuntimeError("the node's init could not be started")
    network.connect(spec, places, node.name, node.addresses, str(pid))
    init.set_addresses(pid, node.addresses, _read_ipadm_conf(node, directory))
    os.write(to_child, b"go")
    os.close(to_child)
    os.read(from_child, 1)  # Returns at the init's exec. Only then may other processes enter its root.
    os.close(from_child)
    (directory / "pid.new").write_text(str(pid))
    os.replace(directory / "pid.new", directory / "pid")
    if not init_pid(places, node.name):
        raise RuntimeError("the node's init exited before it could run the service manager")
    if ready_fd >= 0:
        os.write(ready_fd, b"on")
        os.close(ready_fd)
    _, status = os.waitpid(middle, 0)
    (directory / "pid").unlink(missing_ok=True)
    cgroups.kill(group)
    network.disconnect(places, node.name, len(node.addresses))
    return os.waitstatus_to_exitcode(status)


def _read_ipadm_conf(node: NodeSpec, directory: Path) -> str:
    """Return the node's persistent addresses. A Linux node always boots with those of the lab file."""
    if node.is_linux:
        return init.initial_ipadm_conf(node.addresses)
    return (directory / "upper/etc/ipadm/ipadm.conf").read_text(encoding="ascii")


def _run_namespace_parent(
    spec: Spec, places: LabPaths, node: NodeSpec, pipes: "tuple[int, int]", contracts: Path
) -> None:
    """Create the node's namespaces, fork the init into them, and exit with the signal that ended the init.

    Never returns.
    """
    from_parent, to_parent = pipes
    try:
        linux.unshare(_NAMESPACES)
        child = os.fork()
        if child == 0:
            _run_init(spec, places, node, from_parent, contracts)
        os.write(to_parent, str(child).encode())
        os.close(to_parent)
        _, status = os.waitpid(child, 0)
        os._exit(os.WTERMSIG(status) if os.WIFSIGNALED(status) else 0)
    except Exception:  # noqa: BLE001 - a forked child must not return into its parent's code
        _log(traceback.format_exc())
    finally:
        os._exit(1)


def _run_init(spec: Spec, places: LabPaths, node: NodeSpec, from_parent: int, contracts: Path) -> None:
    try:
        cgroups.enter(places.cgroup(node.name) / "kernel")
        if os.read(from_parent, 2) == b"go":
            os.close(from_parent)
            if node.is_linux:
                cgroups.enter(cgroups.create(places.cgroup(node.name) / linux_boot.ROOT_CGROUP))
                linux_boot.start_systemd(node.name, places.node(node.name), places.linux_image)
            disks = {node.local_disk_name(name): places.disks / name for name in node.disks if name not in spec.faulty}
            init.prepare(
                node.name,
                places.node(node.name),
                places.image,
                disks,
                contracts,
                lambda root: driver_control.start(spec, places, node, root),
                serial.node_terminals(places, node.name),
            )
    except Exception:  # noqa: BLE001 - as above
        _log(traceback.format_exc())
    finally:
        os._exit(1)


def init_pid(places: LabPaths, node: str) -> int:
    """Return the host pid of the node's init, or 0 if the node is off."""
    try:
        pid = int((places.node(node) / "pid").read_text())
    except (OSError, ValueError):
        return 0
    return pid if is_alive(pid) else 0


def supply_pid(directory: Path) -> int:
    """Return the pid of the power supply of the node with this directory, or 0 if there is none."""
    try:
        pid = int((directory / "supply").read_text())
        is_supply = b"python" in Path(f"/proc/{pid}/cmdline").read_bytes() and os.readlink(f"/proc/{pid}/cwd") == "/"
    except (OSError, ValueError):
        return 0
    return pid if is_supply else 0


def end_supply(directory: Path) -> None:
    """Kill the power supply of the node with this directory. The node keeps running until it is killed too."""
    pid = supply_pid(directory)
    if pid:
        os.kill(pid, signal.SIGKILL)
        linux.wait_for_exit(pid)


def wait_until_off(places: LabPaths, node: str) -> bool:
    """Wait until the power supply of a stopped node has cleaned up, so that the node can be powered on again.

    Return False if the node had reset itself and is on again. Raises RuntimeError after 10 s.
    """
    pid = supply_pid(places.node(node))
    deadline = time.monotonic() + linux.EXIT_TIMEOUT_S
    while pid and not linux.exits_within(pid, 0.05):
        if init_pid(places, node):
            return False
        if time.monotonic() > deadline:
            raise RuntimeError(
                f"the power supply of {node} (pid {pid}) does not exit; see {places.node(node)}/power.log"
            )
    return True


def cut(places: LabPaths, node: str) -> None:
    """Cut the node's power by killing all its processes.

    Wait until the node neither runs nor answers on the network.
    """
    pid = init_pid(places, node)
    if pid:
        os.kill(pid, signal.SIGKILL)
    cgroups.kill(places.cgroup(node))
    if pid:
        linux.wait_for_exit(pid)
        wait_until_off(
            places, node
        )  # The kernel answers for the node's addresses until the supply has removed the cables.
