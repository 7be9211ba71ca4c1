"""Builds a support bundle: one archive with the configuration, status and logs of a host, without secrets."""

import base64
import glob
import io
import json
import os
import platform
import re
import tarfile
import tempfile
import time
from contextlib import closing
from typing import TYPE_CHECKING, Any, Callable, Mapping

from sundog.errors import SundogError
from sundog.solaris.run import run as run_command
from sundog.support import hidden
from sundog.support.client import DiagnosticClient, SilentClient
from sundog.terminal import show

if TYPE_CHECKING:
    from sundog.support.anonymous.anonymizer import Anonymizer

ETC = "/etc/sundog"
VAR = "/var/sundog"
LOGS = "/var/svc/log"
COMMAND_S = 20.0
#: Of each log of SMF: its end.
LOG_BYTES = 256 << 10
COMMANDS = (
    ("services", "/usr/bin/svcs", "-xv"),
    ("services", "/usr/bin/svcs", "-o", "state,stime,fmri", "*sundog*"),
    ("system", "/usr/bin/uname", "-a"),
    ("system", "/usr/bin/uptime"),
    ("pools", "/usr/sbin/zpool", "list"),
    ("pools", "/usr/sbin/zpool", "status", "-x"),
    ("network", "/usr/sbin/ipadm", "show-addr"),
    ("network", "/usr/sbin/dladm", "show-link"),
    ("zones", "/usr/sbin/zoneadm", "list", "-cv"),
)

#: The lines of 'zpool list' and 'zoneadm list -cv' that name one: a host may have some that no group has.
LISTED = {
    "pool": ("pools.txt", r"^([A-Za-z]\S*) +(?:[\d.,]+[BKMGTPE]?|-) "),
    "zone": ("zones.txt", r"^ *(?:\d+|-) +(\S+) +[a-z_]+ +/"),
}
#: The parts that only name releases. They stay as they are in an anonymous archive.
RELEASES = ("about.txt", "release", "os-release")

Part = tuple[str, Callable[[], str]]


def for_download(control: str, anonymous: bool) -> dict[str, Any]:
    """The answer to the operation `collect`."""
    name, texts, missing = gathered(SilentClient(control), anonymous)
    with tempfile.TemporaryDirectory() as folder:
        path = os.path.join(folder, name)
        write(path, name, texts)
        with open(path, "rb") as file:
            return {"file": f"{name}.tar.gz", "content": base64.b64encode(file.read()).decode(), "missing": missing}


def gathered(session: DiagnosticClient, anonymous: bool) -> tuple[str, dict[str, str], dict[str, str]]:
    """The archive's name, its texts without secrets, and why parts are missing."""
    host = os.uname().nodename.partition(".")[0]
    name = f"sundog-{'host' if anonymous else host}-{time.strftime('%Y%m%d-%H%M%S')}"
    had: dict[str, str] = {}
    missing: dict[str, str] = {}
    with closing(session):
        for part, look in parts(session):
            session.step(f"looks for {part}")
            try:
                had[part] = had.get(part, "") + look()
            except (SundogError, OSError) as error:
                missing[part] = str(error)
                had[part] = had.get(part, "") + f"not to be had: {error}\n"
        session.step("takes secrets out")
        clean = cleaner(anonymous, host, had)
        if anonymous and "cluster.yaml" not in missing:
            from sundog.support.anonymous.anonymizer import without_comments

            had["cluster.yaml"] = without_comments(had["cluster.yaml"])
        return (
            name,
            {
                clean(part) if part.startswith("log/") else part: text if part in RELEASES else clean(text)
                for part, text in had.items()
            },
            missing,
        )


def parts(session: DiagnosticClient) -> list[Part]:
    """Name in the archive, and what brings its text; several may add to one."""
    control = session.control
    files = [
        os.path.join(ETC, "cluster.yaml"),
        "/etc/release",
        "/etc/os-release",
        *(
            os.path.join(VAR, name)
            for name in (
                "journal.1",
                "journal",
                "chronicle.1",
                "chronicle",
                "history",
                "last-words",
                "audit.1",
                "audit",
                "refusals",
                "notes",
            )
        ),
    ]
    return [
        ("about.txt", about),
        ("status.txt", lambda: overview(control.status())),
        ("status.json", lambda: json.dumps(control.status())),
        ("quorum.json", lambda: json.dumps(control.quorum())),
        ("links.json", lambda: json.dumps(control.links())),
        ("check.txt", check),
        ("cluster-log", lambda: cluster_log(session)),
        *(
            (os.path.basename(path), lambda path=path: content(path))
            for path in files
            if os.path.exists(path) or path.endswith(("cluster.yaml", "journal"))
        ),
        *(
            (f"log/{os.path.basename(path)}", lambda path=path: content(path, LOG_BYTES))
            for path in sorted(glob.glob(f"{LOGS}/*sundog*.log"))
        ),
        *((f"{part}.txt", lambda argv=argv: answer(argv)) for part, *argv in COMMANDS),
    ]


def cluster_log(session: DiagnosticClient) -> str:
    from sundog.incident.entries import RECENT, Choice
    from sundog.support.journals import of_cluster

    return "".join(json.dumps(entry) + "\n" for entry in of_cluster(session, RECENT, False, Choice()))


def about() -> str:
    from sundog.version import VERSION

    return f"sundog {VERSION}, python {platform.python_version()}, {time.strftime('%Y-%m-%d %H:%M:%S %z')}\n"


def overview(status: dict[str, Any]) -> str:
    from sundog.terminal.overview import overview

    return overview(status, {}, show.Page()) + "\n"


def check() -> str:
    """What 'sundog check --here' says."""
    from sundog.support.host_check import looked_at, read

    path = os.path.join(ETC, "cluster.yaml")
    reading = read(path) if os.path.exists(path) else None
    host = looked_at(reading.cluster if reading else None)
    return "\n".join([*map(str, reading.problems if reading else ()), *host.lines, host.verdict, ""])


def content(path: str, most: int = 0) -> str:
    """`most`: only so many bytes of its end. Raises OSError."""
    with open(path, "rb") as file:
        if most:
            file.seek(max(os.path.getsize(path) - most, 0))
        return file.read().decode("utf-8", "replace")


def answer(argv: list[str]) -> str:
    """Raises CommandNotRun."""
    done = run_command(argv, timeout_s=COMMAND_S)
    how = "" if done.ok else "    [did not end in time]" if done.timed_out else f"    [status {done.rc}]"
    return f"# {' '.join(argv)}{how}\n{done.out}{done.err}\n"


def cleaner(anonymous: bool, host: str, had: Mapping[str, str] = {}) -> Callable[[str], str]:
    """`had`: the parts of the archive."""
    path = os.path.join(ETC, "cluster.yaml")
    try:
        source = content(path)
    except OSError:
        source = ""
    secrets = hidden.secrets_in([*glob.glob(f"{ETC}/*"), *hidden.named_files(source)])
    secrets += hidden.secrets_of_alerts(source)
    if not anonymous:
        return lambda text: hidden.without(text, secrets)
    anonymizer = _anonymizer(path, host, had, secrets)
    return lambda text: anonymizer.anonymize(hidden.without(text, secrets))


def _anonymizer(path: str, host: str, parts: Mapping[str, str], secrets: list[str]) -> "Anonymizer":
    """Return one that knows the names in the configuration at `path`, and in the parts of the archive."""
    from sundog.support.anonymous import sources
    from sundog.support.anonymous.anonymizer import Anonymizer
    from sundog.support.host_check import read

    cluster = read(path).cluster if os.access(path, os.R_OK) else None
    if cluster is None and os.path.exists(path):
        raise SundogError(
            f"{path} cannot be read, so the names to replace are not known",
            "see 'sundog check', or collect without --anonymous",
        )
    names = [("host", host), ("domain", os.uname().nodename.partition(".")[2])]
    if cluster is not None:
        names += [("host", node) for node in cluster.nodes] + [("group", group) for group in cluster.groups]
        names += [("domain", name) for name in (cluster.name, *cluster.cluster_links)]
        names += sources.in_configuration(cluster)
    # SMF keeps the logs of groups that were removed.
    names += [
        ("group", log.rpartition(":")[2].partition(".")[0]) for log in sorted(glob.glob(f"{LOGS}/*sundog-group:*.log"))
    ]
    names += [
        (kind, name)
        for kind, (part, line) in LISTED.items()
        for name in re.findall(line, parts.get(part, ""), re.MULTILINE)
    ]
    for text in parts.values():
        names += sources.in_text(text)
    anonymizer = Anonymizer()
    for kind, name in dict.fromkeys(names):
        anonymizer.learn(kind, hidden.without(str(name), secrets))
    return anonymizer


def write(path: str, folder: str, texts: dict[str, str]) -> None:
    """Nothing is left of one that could not be written. Raises SundogError."""
    try:
        file = os.fdopen(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "wb")
    except OSError as error:
        raise SundogError(f"{path}: {error.strerror}", "name another file: --output FILE") from error
    try:
        with file, tarfile.open(fileobj=file, mode="w:gz") as archive:
            for name, text in texts.items():
                data = text.encode("utf-8", "replace")
                one = tarfile.TarInfo(f"{folder}/{name}")
                one.size, one.mtime, one.mode = len(data), int(time.time()), 0o600
                archive.addfile(one, io.BytesIO(data))
    except BaseException as error:
        os.unlink(path)
        if isinstance(error, OSError):
            raise SundogError(f"{path}: {error.strerror}", "name a file on another disk: --output FILE") from error
        raise
