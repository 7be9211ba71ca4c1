"""The daemon of one zone: changes the zone's state, starts its init, serves its console, and cleans up after it.

The daemon starts on demand, and exits when its zone is halted and no client is attached to the console. The messages
are those of zoneadmd.c.

A zone's init is its own svc.startd in nested namespaces. The init dies of SIGHUP when the zone reboots itself
(reboot(2) in a pid namespace). Any other end means that the zone has halted.
"""

from __future__ import annotations

import os
import select
import signal
import sys

from sunlab.net import apart, loans
from sunlab.zones import config, registry
from sunlab.zones.boot import bootargs, console, links, ondemand, scratch
from sunlab.zones.boot.bootargs import BootArguments
from sunlab.zones.calls import Door
from sunlab.zones.install import environment, root
from sunlab.zones.registry import Running

CONTRACTS = "/system/contract"
OWN = f"{CONTRACTS}/zoneadmd"  # the daemons' control group, outside the contract of zoneadm's caller
LOG = "/var/log/zoneadmd.log"
BOOT = (
    "import sys; sys.path.insert(0, '/usr/lib/sunlab/lib'); from sunlab.smf import startd; "
    "startd.run(zone=sys.argv[1], milestone=sys.argv[2])"
)
GUEST = "import sys; sys.path.insert(0, '/usr/lib/sunlab/lib'); from sunlab.zones import guest; guest.main()"
#: Brands whose guest the lab replaces with a stand-in -> the name of that process.
GUESTS = {"lx": "init", "bhyve": "bhyve", "solaris-kz": "kzhost"}
#: Seconds that a halt waits for a virtual machine to power itself off (omniosorg/pkg5, bhyve/support).
MACHINES = {"bhyve": 1800.0}
#: The minimum run time of the brand's poststate script, which starts zfs and beadm.
SCRIPT_S = 0.05


class ZoneBroken(Exception):
    """The zone cannot be started or stopped. The message gives the reason."""


def group(zone: str, part: str = "") -> str:
    """Return the path of the zone's control group, or of its `init` or `contracts` subgroup."""
    return f"{CONTRACTS}/zone.{zone}/{part}".rstrip("/")


def start(zone: str) -> None:
    """Start the zone's daemon, and wait until its door is open. Raises ZoneBroken."""
    from sunlab.zones.boot import birth

    for directory in (OWN, group(zone, "init"), group(zone, "contracts"), registry.RUN):
        os.makedirs(directory, exist_ok=True)
    read_end, write_end = os.pipe()
    if birth.fork_into(OWN) == 0:
        status = 1
        try:
            _become_daemon(write_end)
            daemon = Daemon(zone)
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
            raise ZoneBroken(f"could not start zoneadmd; see {LOG}")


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


def invalid(verb: str, state: str) -> bool:
    """Return whether the command is invalid for a zone in this state."""
    if state in ("configured", "incomplete", "unavailable"):
        return True
    if state == "mounted":
        return verb != "unmount"
    if verb in ("mount", "unmount"):
        return state != "installed"
    return verb == "reboot" and state in ("installed", "ready")


def run_other(program: str, root: str) -> None:
    """Execute, in the zone, the first process that the boot argument -i names. Raises OSError or ZoneBroken."""
    from sunlab.zones.boot import birth

    if not os.path.exists(program):
        raise ZoneBroken(f"could not stat {root}{program}: No such file or directory")
    if not os.access(program, os.X_OK):
        raise ZoneBroken(f"{root}{program} is not executable")
    os.execve(program, [program], birth.ENVIRONMENT)


class Daemon:
    def __init__(self, zone: str) -> None:
        self.zone = zone
        self.own = config.load(zone) or config.blank()
        self.door = Door(zone)
        self.console = console.Console(zone)
        self.lent: list[links.Lent] = []
        self.network = -1  # the network namespace of an exclusive-IP zone
        self.watch = -1  # readable when the zone's init has exited
        self.owes_script = False  # the brand's poststate script is due once the caller has seen the new state
        run_state = registry.running(zone)
        if run_state is not None:  # The previous daemon died.
            run_state.daemon = os.getpid()
            registry.record(zone, run_state)
            self.adopt(run_state)

    def adopt(self, run_state: Running) -> None:
        if run_state.state in ("running", "shutting_down") and run_state.init:
            self.watch = os.pidfd_open(run_state.init)
            if links.exclusive(self.own):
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
            for descriptor in (self.door.listener, self.watch, *self.console.descriptors()):
                if descriptor >= 0:
                    ready.register(descriptor, select.POLLIN)
            for descriptor, _ in ready.poll():
                if descriptor == self.door.listener:
                    self.answer()
                elif descriptor == self.watch:
                    self.ended()
                elif descriptor in self.console.descriptors():  # An earlier event may have closed it.
                    self.console.ready(descriptor)
            self.reap()
            if self.state() in registry.AT_REST and not self.console.attended() and not self.door.called():
                self.door.close()
                return

    def reap(self) -> None:
        """Reap the children that only had to close a socket (net/neighbours.py).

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

    def answer(self) -> None:
        """Serve one command from zoneadm."""
        args = self.door.accept()
        if not args:
            return
        messages: list[str] = []
        try:
            self.command(args[0], args[1:], messages)
            status = 0
        except (ZoneBroken, OSError) as error:
            messages.append(str(error))
            status = 1
        self.door.reply(status, "".join(f"zone '{self.zone}': {line}\n" for line in messages))
        self.last_script()

    def command(self, verb: str, args: list[str], messages: list[str]) -> None:
        """Run a command according to the zone's state (server() in zoneadmd.c). Raises ZoneBroken."""
        state = self.state()
        if verb == "mount" and state == "incomplete" and "-f" in args:
            state = "installed"
        if invalid(verb, state):
            raise ZoneBroken(f"{verb} operation is invalid for zones in state '{state}'")
        if verb in ("halt", "poweroff") and state == "installed":
            messages.append("zone is already halted")
        elif verb == "ready" and state == "ready":
            messages.append("zone is already ready")
        elif verb == "boot" and state in ("running", "shutting_down", "down"):
            messages.append("zone is already booted")
        elif verb in ("halt", "poweroff"):
            self.halt(wait=verb == "halt")
            if verb == "halt":
                self.last_script()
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
        self.own = config.load(self.zone) or config.blank()
        path = registry.index()[self.zone].path
        environment.mount(path)
        if not root.present(path):
            raise ZoneBroken(f"cannot stat {path}/root: No such file or directory")
        ondemand.create(self.zone, self.own)
        unusable = links.unusable(self.own)
        if unusable:
            ondemand.delete(self.own)
            messages.append(unusable)
            raise ZoneBroken("failed to add network device")
        for directory in ("init", "contracts"):
            os.makedirs(group(self.zone, directory), exist_ok=True)
        addresses = [address for _, address in links.bring_up(self.own, messages)]
        registry.record(self.zone, Running(registry.next_number(), 0, os.getpid(), "ready"))
        apart.assign_addresses(self.zone, *addresses)

    def mount(self) -> None:
        zone_config = config.load(self.zone) or config.blank()
        path = registry.index()[self.zone].path
        environment.mount(path)
        try:
            scratch.mount(path, zone_config)
        except OSError:
            scratch.unmount(path)
            raise
        registry.record(self.zone, Running(registry.next_number(), 0, os.getpid(), "mounted"))

    def unmount(self) -> None:
        scratch.unmount(registry.index()[self.zone].path)
        registry.record(self.zone, None)

    def boot(self, messages: list[str], arguments: str = "") -> None:
        try:
            if self.state() != "ready":
                self.make_ready(messages)
            self.console.notice("Zone booting up")
            self.give_birth(messages, self.read_arguments(arguments, messages))
        except (OSError, ZoneBroken):
            self.tidy()
            raise

    def read_arguments(self, arguments: str, messages: list[str]) -> BootArguments:
        """Parse the arguments of this boot, or else the zone's bootargs. Unknown arguments cause only a warning."""
        parsed = bootargs.read(arguments or self.own.get("bootargs"))
        if parsed.unused:
            self.console.notice(f"Ignoring invalid boot arguments: {' '.join(parsed.unused)}")
        if parsed.words:
            messages.append(f"WARNING: Unused or invalid boot arguments `{' '.join([*parsed.unused, *parsed.words])}'.")
        return parsed

    def give_birth(self, messages: list[str], arguments: BootArguments) -> None:
        """Start the zone's init, and wait until it has executed its program. Raises ZoneBroken."""
        from sunlab.zones.boot import birth

        read_end, write_end = os.pipe()  # Closed on exec, so end of file means success.
        wait, go = os.pipe()
        namespaces = birth.NEWNS | birth.NEWUTS | birth.NEWIPC | birth.NEWPID
        exclusive_ip = links.exclusive(self.own)
        init = birth.fork_into(group(self.zone, "init"), namespaces | (birth.NEWNET if exclusive_ip else 0))
        if init == 0:
            os.close(go)
            self.become_init(wait, write_end, arguments)
        os.close(write_end)
        os.close(wait)
        run_state = registry.running(self.zone)
        registry.record(self.zone, Running(run_state.number if run_state else 0, init, os.getpid(), "ready"))
        self.watch = os.pidfd_open(init)
        plan = b""
        if exclusive_ip:
            self.network = os.open(f"/proc/{init}/ns/net", os.O_RDONLY)
            self.lent = links.lend(self.zone, registry.index()[self.zone].uuid, self.own, self.network, messages)
            plan = "\n".join(" ".join([link.inside, *link.addresses]) for link in self.lent).encode()
        os.write(go, plan)
        os.close(go)
        with os.fdopen(read_end, "rb") as pipe:
            error = pipe.read().decode()
        if error:
            os.waitpid(init, 0)
            raise ZoneBroken(error)
        registry.record(self.zone, Running(run_state.number if run_state else 0, init, os.getpid()))

    def become_init(self, wait: int, write_end: int, arguments: BootArguments) -> None:
        """Set up the zone and execute its init. This runs in the child, and never returns."""
        from sunlab.zones.boot import assembly, birth

        try:
            with os.fdopen(wait, "rb") as pipe:
                lines = [line.split(" ") for line in pipe.read().decode().splitlines()]
            if links.exclusive(self.own):
                links.settle([links.Lent(line[0], "", line[1:]) for line in lines])
            path, run_state = registry.index()[self.zone].path, registry.running(self.zone)
            assembly.enter(
                path,
                group(self.zone, "contracts"),
                self.zone,
                self.own,
                self.console.name,
                run_state.number if run_state else 0,
            )
            os.mkdir("/run/svc")
            brand = self.own.get("brand")
            signal.signal(signal.SIGPIPE, signal.SIG_DFL)
            if arguments.init:
                run_other(arguments.init, f"{path}/root")
            if brand in GUESTS:
                os.execve("/usr/bin/python3", [GUESTS[brand], "-IS", "-c", GUEST, self.zone], birth.ENVIRONMENT)
            os.execve(
                "/usr/bin/python3", ["svc.startd", "-IS", "-c", BOOT, self.zone, arguments.milestone], birth.ENVIRONMENT
            )
        except Exception as error:  # noqa: BLE001 - a forked child must not return into its parent's code
            os.write(write_end, str(error).encode())
        finally:
            os._exit(1)

    def ended(self) -> None:
        """Handle an init that ended by itself, because the zone rebooted (reboot(2)) or halted."""
        status = self.collect()
        self.console.notice("Zone halted" if status != signal.SIGHUP else "Zone rebooting")
        self.tidy(again=status == signal.SIGHUP)
        self.last_script()
        if status != signal.SIGHUP:
            return
        messages: list[str] = []
        try:
            self.boot(messages)
        except (OSError, ZoneBroken) as error:
            messages.append(str(error))
        sys.stderr.write("".join(f"zone '{self.zone}': {line}\n" for line in messages))
        sys.stderr.flush()

    def collect(self) -> int:
        """Reap the init. Return the signal that ended it, or 0 if that is unknown."""
        run_state = registry.running(self.zone)
        os.close(self.watch)
        self.watch = -1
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
        if run_state is not None and self.watch >= 0:
            if wait and self.own.get("brand") in MACHINES:
                os.kill(run_state.init, signal.SIGTERM)
                select.select([self.watch], [], [], MACHINES[self.own.get("brand")])
            run_state.state = "shutting_down"
            registry.record(self.zone, run_state)
            os.kill(run_state.init, signal.SIGKILL)
            select.select([self.watch], [], [])
            self.collect()
        self.tidy(again)

    def tidy(self, again: bool = False) -> None:
        """Remove the zone's links, addresses, control groups and run file, after its last process has exited.

        With `again`, the zone boots again at once, and never appears as installed.
        """
        run_state = registry.running(self.zone)
        number = run_state.number if run_state is not None else 0
        if self.network >= 0:
            links.give_back(self.lent, self.network)
            os.close(self.network)
            self.network = -1
            self.lent = []
        loans.clear_assignments(self.zone)
        ondemand.delete(self.own)
        apart.release_addresses(self.zone)
        links.take_down(self.own)
        for directory, _, _ in sorted(os.walk(group(self.zone)), key=lambda entry: len(entry[0]), reverse=True):
            while True:
                try:
                    os.rmdir(directory)
                    break
                except FileNotFoundError:
                    break
                except OSError:  # A process has died but is still counted in the group.
                    select.select([], [], [], 0.001)
        apart.update_filter()
        self.owes_script = not again and root.dataset_at(registry.index()[self.zone].path) != ""
        if self.owes_script:
            registry.replace(registry.script(self.zone), "")
        registry.record(self.zone, Running(number, 0, os.getpid(), "down") if again else None)

    def last_script(self) -> None:
        """Imitate the brand's poststate script. The zone already counts as installed (zone_halt in zoneadmd.c)."""
        if self.owes_script:
            self.owes_script = False
            select.select([], [], [], SCRIPT_S)
            os.unlink(registry.script(self.zone))
