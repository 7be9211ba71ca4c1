"""This host in single mode, with one group for each of several subjects. Single mode has no lease that could expire."""

import json
import os
import socket
import subprocess
import threading
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from lab.claims.hosts import PATIENCE_S, Hosts
from lab.claims.one_host.subjects import DIRECTORY, LINK, NETWORK, PREFIX, SERVER_DIGITS, STUB, create_pool
from lab.claims.subject import DATA, RUN, Subject

CONFIGURATION = Path("/etc/sundog/cluster.yaml")
HEADER = "# Written by test/real-claims. To remove it, run that script with --clean.\n"
#: The files of a node whose configuration is missing, of a witness, and of the agent for Pacemaker.
FOREIGN_FILES = ("/var/sundog/ledger", "/etc/sundog/witness.yaml", "/etc/sundog/pacemaker.yaml")
CONTROL = "/var/run/sundog/control"
STATE_DIRECTORIES = ("/var/run/sundog", "/var/sundog", "/etc/sundog")
#: Lists what those directories held before the run. Its presence shows that a run has not been cleaned up.
EARLIER_STATE = Path(DIRECTORY, "earlier-state")
#: The ending of a wrapped program's original. That stays in its directory, where a sparse zone finds it too.
ORIGINAL = f".{PREFIX}"
#: The installation of a zone is the longest command.
COMMAND_TIMEOUT_S = 3600.0
#: In the order in which they are stopped.
SERVICES = [f"svc:/system/sundog{name}:default" for name in ("", "/monitor", "/coordinator", "/failfast")]
_LIST_OBJECTS = (
    "{ svcs -aH -o fmri; zoneadm list -c; zpool list -H -o name; dladm show-link -p -o link; } 2>/dev/null"
    f" | grep {PREFIX}"
)
#: Each command may fail, because a run can end at any point.
_REMOVALS = (
    f"rm -f {RUN}/*.fault; for file in {RUN}/*.blocker; do kill $(cat $file); done",
    f'for file in /usr/sbin/*{ORIGINAL}; do [ ! -e "$file" ] || mv -f "$file" "${{file%{ORIGINAL}}}"; done',
    *(f"svcadm disable -st {service}" for service in SERVICES),
    f"for fmri in $(svcs -aH -o fmri | grep {PREFIX} | sort); do svcadm disable -s $fmri; svccfg delete -f $fmri; done",
    f"for service in $(svccfg list | grep ^site/{PREFIX}); do svccfg delete -f $service; done",
    f"kill $(pgrep -f 'sleep {SERVER_DIGITS}[0-9]*$')",
    f"for zone in $(zoneadm list -c | grep ^{PREFIX}); do zoneadm -z $zone halt; zoneadm -z $zone detach || "
    "zoneadm -z $zone uninstall -F; zonecfg -z $zone delete -F; done",
    f"for place in /{PREFIX}-*/below; do umount $place; done",
    f"for pool in $(zpool list -H -o name | grep ^{PREFIX}); do zpool destroy -f $pool; done",
    f"ipadm delete-ip {LINK} || ipadm delete-if {LINK}; dladm delete-vnic -t {LINK}; dladm delete-etherstub -t {STUB}",
)


class LocalHost(Hosts):
    nodes = (PREFIX,)

    def __init__(self, slowness: float) -> None:
        super().__init__()
        self.slowness = slowness
        #: After an interrupt, this ends the cases that are still running in their threads.
        self.is_closed = threading.Event()

    def execute(self, where: str, argv: list[str], text: str | None = None) -> "subprocess.CompletedProcess[str]":
        assert not self.is_closed.is_set(), "the run has ended"
        return _execute(argv, COMMAND_TIMEOUT_S * self.slowness, text)

    def status(self, node: str) -> dict[str, Any]:
        """Use the control socket, because starting the command for each poll would occupy a slow processor."""
        assert not self.is_closed.is_set(), "the run has ended"
        try:
            with socket.socket(socket.AF_UNIX) as control:
                control.settimeout(20 * self.slowness)
                control.connect(CONTROL)
                control.sendall(b'{"op": "status"}\n')
                with control.makefile("rb") as replies:
                    return dict(json.loads(replies.readline()).get("status", {}))
        except (OSError, ValueError):
            return {}

    def read_file(self, node: str, path: str) -> str:
        return Path(path).read_text(encoding="utf-8")

    def was_hit(self, node: str, subject: Subject) -> bool:
        return os.path.exists(f"{RUN}/{subject.name}.hit")

    def set_up(self, subjects: Sequence[Subject]) -> None:
        self.write(PREFIX, str(EARLIER_STATE), "".join(f"{path}\n" for path in _list_state()), "644")
        self.must(PREFIX, f"mkdir -p {RUN}")
        for subject in subjects:
            self._create(subject)
        for program in {fault.program for subject in subjects for fault in subject.faults}:
            _link_original(program)
            self.wrap(PREFIX, program, program + ORIGINAL)
        draft = f"{DIRECTORY}/cluster.yaml"
        self.write(PREFIX, draft, _format_configuration(subjects, self.slowness), "644")
        self.must(PREFIX, f"sundog apply {draft} --yes && svcadm enable -rt {SERVICES[0]}")

    def _create(self, subject: Subject) -> None:
        name = subject.name
        for path, text in subject.files.items():
            self.write(PREFIX, path, text)
        self.must(PREFIX, subject.install or ":")
        if subject.has_pool:
            pool = create_pool(name, subject.slot.disk(), subject.pool_size)
            self.must(PREFIX, f"{pool} && echo {DATA} > /{name}/data")
            self.must(PREFIX, subject.populate or ":")
            self.must(PREFIX, f"zpool export {name}")


def _execute(argv: list[str], timeout_s: float, text: str | None = None) -> "subprocess.CompletedProcess[str]":
    environment = {"PATH": "/usr/sbin:/usr/bin:/sbin", "LC_ALL": "C"}
    return subprocess.run(
        argv, input=text or "", capture_output=True, text=True, errors="replace", env=environment, timeout=timeout_s
    )


def _ask(line: str, slowness: float) -> str:
    """Return the output of a command that may fail or hang."""
    try:
        return _execute(["/bin/sh", "-c", f"cd /; {line}"], 2 * PATIENCE_S * slowness).stdout
    except subprocess.TimeoutExpired:
        return f"no answer from: {line}\n"


def _link_original(program: str) -> None:
    """Give a program a second name. Renaming that back restores the very file or link that its package has."""
    if os.path.islink(program):
        os.symlink(os.readlink(program), program + ORIGINAL)
    else:
        os.link(program, program + ORIGINAL)


def _list_state() -> list[Path]:
    return [path for directory in map(Path, STATE_DIRECTORIES) if directory.is_dir() for path in directory.iterdir()]


def _format_configuration(subjects: Sequence[Subject], slowness: float) -> str:
    configuration = {
        "cluster": PREFIX,
        "mode": "single",
        "timing": {"timeout": f"{min(15 * slowness, 60):.0f}s"},
        "protection": {"processes": {"action": "report"}, "root_disk": {"action": "report"}, "shutdown": "29m"},
        "groups": {subject.name: {"resources": subject.build_resources()} for subject in subjects},
    }
    return HEADER + json.dumps(configuration, indent=1) + "\n"  # JSON is YAML too


def find_foreign_file() -> str:
    """Return a file which shows that this host belongs to a real cluster, or ""."""
    if not os.path.lexists(CONFIGURATION):
        return next(filter(os.path.lexists, FOREIGN_FILES), "")
    is_own = (
        EARLIER_STATE.exists() and CONFIGURATION.is_file() and CONFIGURATION.read_bytes().startswith(HEADER.encode())
    )
    return "" if is_own else str(CONFIGURATION)


def find_conflicts(slowness: float) -> list[str]:
    """Return the host's own objects that have the names or the network of a run."""
    lines = f"{_LIST_OBJECTS}; ls -d {DIRECTORY} {RUN} /{PREFIX}-*; ipadm show-addr -p -o addr | grep '^{NETWORK}\\.'"
    return _ask(lines, slowness).splitlines()


def clean_up(slowness: float) -> None:
    """Remove all that a run has created. If something stays, so do the files with which the next call tries again."""
    if not EARLIER_STATE.exists():
        return
    assert not find_foreign_file(), f"{find_foreign_file()} is not this run's, so nothing is removed"
    for line in _REMOVALS:
        _ask(line, slowness)
    left = _ask(f"{_LIST_OBJECTS}; ls /usr/sbin/*{ORIGINAL}", slowness).splitlines()
    assert not left, f"cannot remove {', '.join(left)}; remove that by hand, and run test/real-claims --clean"
    earlier = set(map(Path, EARLIER_STATE.read_text().splitlines()))
    # The configuration goes last, because a ledger without it would count as a real cluster's.
    added = sorted(set(_list_state()) - earlier, key=lambda path: path == CONFIGURATION)
    files = [*Path("/dev").glob(f"*dsk/{PREFIX}*"), *Path("/").glob(f"{PREFIX}-*"), *added, RUN, DIRECTORY]
    _execute(["rm", "-rf", *map(str, files)], COMMAND_TIMEOUT_S).check_returncode()


@contextmanager
def run_host(subjects: Sequence[Subject], slowness: float) -> Iterator[LocalHost]:
    host = LocalHost(slowness)
    try:
        host.set_up(subjects)
        yield host
    finally:
        host.is_closed.set()
        clean_up(slowness)
