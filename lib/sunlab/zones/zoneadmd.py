"""The daemon of one zone: changes the zone's state, starts its init, serves its console, and cleans up after it.

The daemon starts on demand, and exits when its zone is halted and no client is attached to the console. On Solaris
11.4 it runs as long as its zone is more than configured (Oracle Support document 2927057.1). The messages are those of
zoneadmd.c.

A zone's init is its own svc.startd in nested namespaces. The init dies of SIGHUP when the zone reboots itself
(reboot(2) in a pid namespace). Any other end means that the zone has halted.
"""

from __future__ import annotations

import _socket
import os
import select
import signal
import sys

from sunlab.net import exclusive_links, zone_isolation
from sunlab.platform import here
from sunlab.process_calls import exec_python, open_pidfd
from sunlab.zones import _delegation, _held_mounts, _kstats, config, registry
from sunlab.zones.boot import bootargs, console, links, on_demand_vnics, scratch
from sunlab.zones.boot.bootargs import BootArguments
from sunlab.zones.install import boot_environment, root
from sunlab.zones.registry import RunningZone

CONTRACTS = "/system/contract"
DAEMON_CGROUP = f"{CONTRACTS}/zoneadmd"  # the daemons' control group, outside the contract of zoneadm's caller
LOG = "/var/log/zoneadmd.log"
BOOT = (
    "import sys; sys.path.insert(0, '/usr/lib/sunlab/lib'); from sunlab.smf import startd; "
    "startd.run(zone=sys.argv[1], milestone=sys.argv[2])"
)
GUEST = "import sys; sys.path.insert(0, '/usr/lib/sunlab/lib'); from sunlab.zones import guest; guest.main()"
#: Brands whose guest the lab replaces with a stand-in -> the name of that process.
GUESTS = {"lx": "init", "bhyve": "bhyve", "solaris-kz": "kzhost"}
#: Seconds that a halt waits for a virtual machine to power itself off (omniosorg/pkg5, bhyve/support).
VM_POWER_OFF_TIMEOUT_S = {"bhyve": 1800.0}
#: The minimum run time of the brand's poststate script, which starts zfs and beadm.
POSTSTATE_S = 0.05


class ZoneadmdError(Exception):
    """The zone cannot be started or stopped. The message gives the reason."""


def zone_cgroup(zone: str, part: str = "") -> str:
    """Return the path of the zone's control group, or of its `init` or `contracts` subgroup."""
    return f"{CONTRACTS}/zone.{zone}/{part}".rstrip("/")


def start(zone: str) -> None:
    """Start the zone's daemon, and wait until its door is open. Raises ZoneadmdError."""
    from sunlab.zones.boot import processes

    for directory in (DAEMON_CGROUP, zone_cgroup(zone, "init"), zone_cgroup(zone, "contracts"), registry.RUN):
        os.makedirs(directory, exist_ok=True)
    read_end, write_end = os.pipe()
    if processes.fork_into(DAEMON_CGROUP) == 0:
        status = 1
        try:
            _become_daemon(write_end)
            daemon = ZoneDaemon(zone)
            os.write(write_end, b"open")
            os.close(write_end)
            daemon.serve()
            status = 0
        except Exception as error:  # noqa: BLE001  # the daemon's top level: log every error
            sys.stderr.write(f"zone '{zone}': {error!r}\n")
            sys.stderr.flush()
        finally:
            os._exit(status)
    os.close(write_end)
    with os.fdopen(read_end, "rb") as pipe:
        if pipe.read() != b"open":
            raise ZoneadmdError(f"could not start zoneadmd; see {LOG}")


def _become_daemon(write_end: int) -> None:
    """Start a new session, send errors to the log, and close all inherited descriptors except the given one."""
    os.setsid()
    os.chdir("/")
    null = os.open("/dev/null", os.O_RDWR)
    log = os.open(LOG, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o644)
    for descriptor, source in ((0, null), (1, null), (2, log)):
        os.dup2(source, descriptor)
    os.closerange(3, write_end)
    os.closerange(write_end + 1, 256)
    signal.signal(signal.SIGPIPE, signal.SIG_IGN)


def is_invalid_in_state(verb: str, state: str) -> bool:
    """Return whether the command is invalid for a zone in this state."""
    if state in ("configured", "incomplete", "unavailable"):
        return True
    if state == "mounted":
        return verb != "unmount"
    if verb in ("mount", "unmount"):
        return state != "installed"
    return verb == "reboot" and state in ("installed", "ready")


def exec_alternative_init(program: str, root: str) -> None:
    """Execute, in the zone, the first process that the boot argument -i names. Raises OSError or ZoneadmdError."""
    from sunlab.zones.boot import processes

    if not os.path.exists(program):
        raise ZoneadmdError(f"could not stat {root}{program}: No such file or directory")
    if not os.access(program, os.X_OK):
        raise ZoneadmdError(f"{root}{program} is not executable")
    os.execve(program, [program], processes.ENVIRONMENT)


class ZoneadmdDoor:
    """The daemon's side of its door. zoneadmd_door.py has the callers' side."""

    def __init__(self, zone: str) -> None:
        self.path = registry.door_path(zone)
        if os.path.exists(self.path):
            os.unlink(self.path)
        self.socket = _socket.socket(_socket.AF_UNIX, _socket.SOCK_STREAM)
        self.socket.bind(self.path)
        self.socket.listen(16)
        self.listener = self.socket.fileno()
        self.caller = -1

    def has_pending_caller(self) -> bool:
        """Return whether a connection is waiting to be accepted."""
        return bool(select.select([self.socket], [], [], 0)[0])

    def accept(self) -> list[str]:
        """Accept a connection and return its command with the arguments, or [] if the caller only checked that the
        daemon runs.
        """
        self.caller, _ = self.socket._accept()  # type: ignore[attr-defined]  # noqa: SLF001 (`socket` loads slowly)
        request = b""
        while not request.endswith(b"\n"):
            try:
                chunk = os.read(self.caller, 4096)
            except OSError:
                chunk = b""
            if not chunk:
                os.close(self.caller)
                return []
            request += chunk
        return request.decode().rstrip("\n").split("\x1f")

    def reply(self, status: int, text: str) -> None:
        try:
            os.write(self.caller, f"{status}\n{text}".encode())
        except OSError:
            pass  # The caller has gone. The command was carried out anyway.
        os.close(self.caller)

    def close(self) -> None:
        os.unlink(self.path)
        self.socket.close()


class ZoneDaemon:
    def __init__(self, zone: str) -> None:
        self.zone = zone
        self.zone_config = config.load(zone) or config.blank()
        self.door = ZoneadmdDoor(zone)
        self.console = console.ZoneConsole(zone)
        self.zone_links: list[links.ZoneLink] = []
        self.network = -1  # the network namespace of an exclusive-IP zone
        self.init_pidfd = -1  # readable when the zone's init has exited
        self.poststate_pending = False  # the brand's poststate script is due once the caller has seen the new state
        run_state = registry.running(zone)
        if run_state is not None:  # The previous daemon died.
            run_state.daemon = os.getpid()
            registry.save_run_state(zone, run_state)
            self.adopt(run_state)

    def adopt(self, run_state: RunningZone) -> None:
        if run_state.state in ("running", "shutting_down") and run_state.init:
            self.init_pidfd = open_pidfd(run_state.init)
            if links.is_exclusive_ip(self.zone_config):
                self.network = os.open(f"/proc/{run_state.init}/ns/net", os.O_RDONLY)

    def state(self) -> str:
        run_state = registry.running(self.zone)
        zone = registry.index().get(self.zone)
        if run_state:
            return run_state.state
        return zone.state if zone else "configured"

    # --- the loop

    def serve(self) -> None:
        while True:
            ready = select.poll()
            for descriptor in (self.door.listener, self.init_pidfd, *self.console.descriptors()):
                if descriptor >= 0:
                    ready.register(descriptor, select.POLLIN)
            for descriptor, _ in ready.poll():
                if descriptor == self.door.listener:
                    self.handle_request()
                elif descriptor == self.init_pidfd:
                    self.handle_init_exit()
                elif descriptor in self.console.descriptors():  # An earlier event may have closed it.
                    self.console.handle_readable(descriptor)
            self.reap()
            if (
                self.state() in (("configured",) if here().zoneadmd_stays else registry.HALTED_STATES)
                and not self.console.has_client()
                and not self.door.has_pending_caller()
            ):
                self.door.close()
                return

    def reap(self) -> None:
        """Reap the children that only had to close a socket (net/neighbour_discovery.py).

        The init's exit is handled separately.
        """
        run_state = registry.running(self.zone)
        try:
            while True:
                dead = os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT)
                if dead is None or run_state is not None and dead.si_pid == run_state.init:
                    return
                os.waitpid(dead.si_pid, 0)
        except ChildProcessError:
            return

    def handle_request(self) -> None:
        """Serve one command from zoneadm."""
        args = self.door.accept()
        if not args:
            return
        messages: list[str] = []
        try:
            self.run_command(args[0], args[1:], messages)
            status = 0
        except (ZoneadmdError, OSError) as error:
            messages += str(error).split("\n")
            status = 1
        self.door.reply(status, "".join(f"zone '{self.zone}': {line}\n" for line in messages))
        self.run_poststate()

    def run_command(self, verb: str, args: list[str], messages: list[str]) -> None:
        """Run a command according to the zone's state (server() in zoneadmd.c). Raises ZoneadmdError."""
        state = self.state()
        if verb == "mount" and state == "incomplete" and "-f" in args:
            state = "installed"
        if is_invalid_in_state(verb, state):
            raise ZoneadmdError(f"{verb} operation is invalid for zones in state '{state}'")
        if verb in ("halt", "poweroff") and state == "installed":
            messages.append("zone is already halted")
        elif verb == "ready" and state == "ready":
            messages.append("zone is already ready")
        elif verb == "boot" and state in ("running", "shutting_down", "down"):
            messages.append("zone is already booted")
        elif verb in ("halt", "poweroff"):
            self.halt(wait=verb == "halt")
            if verb == "halt":
                self.run_poststate()
            self.console.notice("Zone halted")
        elif verb == "ready":
            if state != "installed":
                self.halt()
            self.make_ready(messages)
            self.console.notice("Zone readied")
        elif verb in ("boot", "reboot"):
            if verb == "reboot":
                self.console.notice("Zone rebooting")
                self.halt(again=True)
            self.boot(messages, " ".join(args))
        elif verb == "mount":
            self.mount()
        elif state == "installed":
            messages.append("zone is already unmounted")
        else:
            self.unmount()

    # --- state changes

    def make_ready(self, messages: list[str]) -> None:
        """Make the zone ready: allocate its ID and bring up its addresses, without starting a process."""
        self.zone_config = config.load(self.zone) or config.blank()
        path = registry.index()[self.zone].path
        boot_environment.mount(path)
        if not root.is_present(path):
            raise ZoneadmdError(f"cannot stat {path}/root: No such file or directory")
        for dataset in self.zone_config.resources_of_kind("dataset"):
            if not _delegation.set_zoned(dataset.get("name")):
                raise ZoneadmdError(f"cannot set 'zoned' property for ZFS dataset '{dataset.get('name')}'")
        on_demand_vnics.create(self.zone, self.zone_config)
        unusable = links.link_error(self.zone_config)
        if unusable:
            on_demand_vnics.delete(self.zone_config)
            messages.append(unusable)
            raise ZoneadmdError("failed to add network device")
        for directory in ("init", "contracts"):
            os.makedirs(zone_cgroup(self.zone, directory), exist_ok=True)
        _kstats.record_caps(self.zone)
        addresses = [address for _, address in links.add_shared_addresses(self.zone_config, messages)]
        registry.save_run_state(self.zone, RunningZone(registry.next_zone_id(), 0, os.getpid(), "ready"))
        zone_isolation.assign_addresses(self.zone, *addresses)

    def mount(self) -> None:
        zone_config = config.load(self.zone) or config.blank()
        path = registry.index()[self.zone].path
        boot_environment.mount(path)
        try:
            scratch.mount(path, zone_config)
        except OSError:
            scratch.unmount(path)
            raise
        registry.save_run_state(self.zone, RunningZone(registry.next_zone_id(), 0, os.getpid(), "mounted"))

    def unmount(self) -> None:
        scratch.unmount(registry.index()[self.zone].path)
        registry.save_run_state(self.zone, None)

    def boot(self, messages: list[str], arguments: str = "") -> None:
        try:
            if self.state() != "ready":
                self.make_ready(messages)
            self.console.notice("Zone booting up")
            self.start_init(messages, self.read_arguments(arguments, messages))
        except (OSError, ZoneadmdError):
            self.clean_up()
            raise

    def read_arguments(self, arguments: str, messages: list[str]) -> BootArguments:
        """Parse the arguments of this boot, or else the zone's bootargs. Unknown arguments cause only a warning."""
        parsed = bootargs.parse(arguments or self.zone_config.get("bootargs"))
        if parsed.unused:
            self.console.notice(f"Ignoring invalid boot arguments: {' '.join(parsed.unused)}")
        if parsed.words:
            messages.append(f"WARNING: Unused or invalid boot arguments `{' '.join([*parsed.unused, *parsed.words])}'.")
        return parsed

    def start_init(self, messages: list[str], arguments: BootArguments) -> None:
        """Start the zone's init, and wait until it has executed its program. Raises ZoneadmdError."""
        from sunlab.zones.boot import processes

        read_end, write_end = os.pipe()  # Closed on exec, so end of file means success.
        wait, go = os.pipe()
        namespaces = processes.NEWNS | processes.NEWUTS | processes.NEWIPC | processes.NEWPID
        exclusive_ip = links.is_exclusive_ip(self.zone_config)
        init = processes.fork_into(
            zone_cgroup(self.zone, "init"), namespaces | (processes.NEWNET if exclusive_ip else 0)
        )
        if init == 0:
            os.close(go)
            self.become_init(wait, write_end, arguments)
        os.close(write_end)
        os.close(wait)
        run_state = registry.running(self.zone)
        registry.save_run_state(
            self.zone, RunningZone(run_state.number if run_state else 0, init, os.getpid(), "ready")
        )
        self.init_pidfd = open_pidfd(init)
        plan = b""
        if exclusive_ip:
            self.network = os.open(f"/proc/{init}/ns/net", os.O_RDONLY)
            self.zone_links = links.assign_links(
                self.zone, registry.index()[self.zone].uuid, self.zone_config, self.network, messages
            )
            configured = self.zone_links
            if not here().anet and self.zone_config.get("brand") not in GUESTS:
                configured = links.select_configured(f"{registry.index()[self.zone].path}/root", self.zone_links)
            plan = "\n".join(" ".join([link.inside, *link.addresses]) for link in configured).encode()
        os.write(go, plan)
        os.close(go)
        with os.fdopen(read_end, "rb") as pipe:
            error = pipe.read().decode()
        if error:
            os.waitpid(init, 0)
            raise ZoneadmdError(error)
        registry.save_run_state(self.zone, RunningZone(run_state.number if run_state else 0, init, os.getpid()))

    def become_init(self, wait: int, write_end: int, arguments: BootArguments) -> None:
        """Set up the zone and execute its init. This runs in the child, and never returns."""
        from sunlab.zones.boot import processes, root_mounts

        try:
            with os.fdopen(wait, "rb") as pipe:
                lines = [line.split(" ") for line in pipe.read().decode().splitlines()]
            if links.is_exclusive_ip(self.zone_config):
                links.configure_links([links.ZoneLink(line[0], "", line[1:]) for line in lines])
            path, run_state = registry.index()[self.zone].path, registry.running(self.zone)
            root_mounts.enter_root(
                path,
                zone_cgroup(self.zone, "contracts"),
                self.zone,
                self.zone_config,
                self.console.name,
                run_state.number if run_state else 0,
            )
            os.mkdir("/run/svc")
            brand = self.zone_config.get("brand")
            signal.signal(signal.SIGPIPE, signal.SIG_DFL)
            if arguments.init:
                exec_alternative_init(arguments.init, f"{path}/root")
            if brand in GUESTS:
                # Process 1 loses a signal that it neither handles nor blocks, and the interpreter starts slowly.
                signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
                exec_python(GUESTS[brand], GUEST, [self.zone], processes.ENVIRONMENT)
            exec_python("svc.startd", BOOT, [self.zone, arguments.milestone], processes.ENVIRONMENT)
        except Exception as error:  # noqa: BLE001 - a forked child must not return into its parent's code
            os.write(write_end, str(error).encode())
        finally:
            os._exit(1)

    def handle_init_exit(self) -> None:
        """Handle an init that ended by itself, because the zone rebooted (reboot(2)) or halted."""
        status = self.reap_init()
        self.console.notice("Zone halted" if status != signal.SIGHUP else "Zone rebooting")
        messages: list[str] = []
        try:
            self.clean_up(again=status == signal.SIGHUP)
            self.run_poststate()
            if status == signal.SIGHUP:
                self.boot(messages)
        except (OSError, ZoneadmdError) as error:
            messages += str(error).split("\n")
        sys.stderr.write("".join(f"zone '{self.zone}': {line}\n" for line in messages))
        sys.stderr.flush()

    def reap_init(self) -> int:
        """Reap the init. Return the signal that ended it, or 0 if that is unknown."""
        run_state = registry.running(self.zone)
        os.close(self.init_pidfd)
        self.init_pidfd = -1
        try:
            _, status = os.waitpid(run_state.init if run_state else -1, 0)
        except ChildProcessError:
            return 0  # The init is the child of an earlier daemon.
        return os.WTERMSIG(status) if os.WIFSIGNALED(status) else 0

    def halt(self, again: bool = False, wait: bool = True) -> None:
        """Kill the zone's init, and with it all its processes. An unkillable process blocks the halt, as on Solaris.

        With `wait`, a virtual machine is first asked to power off, and is given time to do so.
        """
        run_state = registry.running(self.zone)
        if run_state is not None and self.init_pidfd >= 0:
            if wait and self.zone_config.get("brand") in VM_POWER_OFF_TIMEOUT_S:
                os.kill(run_state.init, signal.SIGTERM)
                select.select([self.init_pidfd], [], [], VM_POWER_OFF_TIMEOUT_S[self.zone_config.get("brand")])
            run_state.state = "shutting_down"
            registry.save_run_state(self.zone, run_state)
            os.kill(run_state.init, signal.SIGKILL)
            select.select([self.init_pidfd], [], [])
            self.reap_init()
        self.clean_up(again)

    def clean_up(self, again: bool = False) -> None:
        """Remove the zone's links, addresses, control groups and run file, after its last process has exited.

        With `again`, the zone boots again at once, and never appears as installed. Raises ZoneadmdError if a mount of
        the zone is in use.
        """
        run_state = registry.running(self.zone)
        number = run_state.number if run_state is not None else 0
        if self.network >= 0:
            links.release_links(self.zone_links, self.network)
            os.close(self.network)
            self.network = -1
            self.zone_links = []
        exclusive_links.clear_assignments(self.zone)
        on_demand_vnics.delete(self.zone_config)
        zone_isolation.release_addresses(self.zone)
        links.remove_shared_addresses(self.zone_config)
        zone_isolation.remove_zone(self.zone)
        held = _held_mounts.list_held(self.zone, registry.index()[self.zone].path)
        registry.save_held_mounts(self.zone, held)
        if held:
            registry.save_run_state(self.zone, RunningZone(number, 0, os.getpid(), "down"))
            raise ZoneadmdError(
                f"unable to unmount '{held[-1]}'\nunable to unmount file systems in zone\nunable to destroy zone"
            )
        self.poststate_pending = not again and root.dataset_at(registry.index()[self.zone].path) != ""
        if self.poststate_pending:
            registry.write_atomically(registry.poststate_marker(self.zone), "")
        registry.save_run_state(self.zone, RunningZone(number, 0, os.getpid(), "down") if again else None)

    def run_poststate(self) -> None:
        """Imitate the brand's poststate script. The zone already counts as installed (zone_halt in zoneadmd.c)."""
        if self.poststate_pending:
            self.poststate_pending = False
            select.select([], [], [], POSTSTATE_S)
            os.unlink(registry.poststate_marker(self.zone))
