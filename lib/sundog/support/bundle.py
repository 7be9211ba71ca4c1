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
from collections.abc import Callable, Mapping
from contextlib import closing
from typing import TYPE_CHECKING, Any

from sundog import platforms
from sundog.control.replies.status import ClusterStatus
from sundog.errors import SundogError
from sundog.json_lines import encode_line
from sundog.message_codec import attach
from sundog.messages import msg, strerror, text_of
from sundog.secret import redaction
from sundog.support.coordinator_client import DiagnosticClient, SilentClient
from sundog.support.message_id_removal import without_message_ids
from sundog.system._untrusted_files import read_end
from sundog.system._whole_lines import keep_end
from sundog.system.run import run as run_command
from sundog.terminal import formatting

if TYPE_CHECKING:
    from sundog.support.anonymous.anonymizer import Anonymizer

ETC = "/etc/sundog"
VAR = "/var/sundog"
LOGS = "/var/svc/log"
COMMAND_TIMEOUT_S = 20.0
#: Only this many bytes from the end of each SMF log are included.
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
LINUX_COMMANDS = (
    ("services", "/bin/systemctl", "list-units", "--all", "--full", "--plain", "sundog*"),
    ("services", "/bin/systemctl", "list-units", "--failed", "--full", "--plain"),
    ("journald", "/bin/journalctl", "--unit=sundog*", "--lines=5000", "--output=short-iso"),
    ("system", "/bin/systemctl", "--version"),
    ("system", "/bin/uname", "-a"),
    ("system", "/bin/cat", "/proc/uptime", "/proc/loadavg"),
)

#: Patterns that find names in the output of 'zpool list' and 'zoneadm list -cv', because a host may have pools and
#: zones that belong to no group. systemd's journal has the units of groups that were removed.
NAME_PATTERNS = {
    "pool": ("pools.txt", r"^([A-Za-z]\S*) +(?:[\d.,]+[BKMGTPE]?|-) "),
    "zone": ("zones.txt", r"^ *(?:\d+|-) +(\S+) +[a-z_]+ +/"),
    "group": ("journald.txt", r"sundog-(?:group-|resource-[\w-]+:)([\w-]+)\."),
}
#: The parts that contain only version information. They are not anonymised.
VERSION_PARTS = ("about.txt", "release", "os-release")

BundlePart = tuple[str, Callable[[], str]]


def for_download(control: str, anonymous: bool) -> dict[str, Any]:
    """Return the reply to the operation `collect`."""
    name, texts, missing = collect_parts(SilentClient(control), anonymous)
    with tempfile.TemporaryDirectory() as directory:
        path = os.path.join(directory, name)
        write_archive(path, name, texts)
        with open(path, "rb") as file:
            return {"file": f"{name}.tar.gz", "content": base64.b64encode(file.read()).decode(), "missing": missing}


def collect_parts(session: DiagnosticClient, anonymous: bool) -> tuple[str, dict[str, str], dict[str, str]]:
    """Collect all parts. Return the archive's name, its texts without secrets, and the reason for each missing part."""
    host = os.uname().nodename.partition(".")[0]
    name = f"sundog-{'host' if anonymous else host}-{time.strftime('%Y%m%d-%H%M%S')}"
    contents: dict[str, str] = {}
    missing: dict[str, str] = {}
    with closing(session):
        for part, read_part in list_parts(session):
            session.step(msg("collecting {part}", part=part))
            try:
                contents[part] = contents.get(part, "") + read_part()
            except (SundogError, OSError) as error:
                missing[part] = text_of(error)
                contents[part] = contents.get(part, "") + f"not available: {error}\n"
        session.step(msg("removing secrets"))
        clean = make_cleaner(anonymous, host, contents)
        if anonymous and "cluster.yaml" not in missing:
            from sundog.support.anonymous.anonymizer import without_comments

            contents["cluster.yaml"] = without_comments(contents["cluster.yaml"])
        return (
            name,
            {
                clean(part) if part.startswith("log/") else part: text if part in VERSION_PARTS else clean(text)
                for part, text in contents.items()
            },
            missing,
        )


def list_parts(session: DiagnosticClient) -> list[BundlePart]:
    """Return each part's name in the archive, and the function that reads it.

    Parts with the same name are concatenated.
    """
    control = session.control
    is_linux = platforms.current() is platforms.LINUX
    commands = LINUX_COMMANDS if is_linux else COMMANDS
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
                "history-totals",
                "last-words",
                "audit.1",
                "audit",
                "refusals",
                "notes",
            )
        ),
    ]
    return [
        ("about.txt", version_text),
        ("status.txt", lambda: status_text(control.status())),
        ("status.json", lambda: json.dumps(attach(control.status()))),
        ("quorum.json", lambda: json.dumps(attach(control.quorum()))),
        ("links.json", lambda: json.dumps(attach(control.links()))),
        ("check.txt", host_check_text),
        ("cluster-log", lambda: cluster_log(session)),
        *(
            (os.path.basename(path), lambda path=path: read_file(path))
            for path in files
            if os.path.exists(path) or path.endswith(("cluster.yaml", "journal"))
        ),
        *(
            (f"log/{os.path.basename(path)}", lambda path=path: read_file(path, LOG_BYTES))
            for path in sorted(glob.glob(f"{LOGS}/*sundog*.log"))
        ),
        *((f"{part}.txt", lambda argv=argv: command_output(argv)) for part, *argv in commands),
        *([("network.txt", address_text)] if is_linux else []),
    ]


def address_text() -> str:
    addresses = platforms.current().addresses.list_addresses(run_command)
    return "".join(f"{entry.interface} {entry.address}/{entry.prefix}\n" for entry in addresses)


def cluster_log(session: DiagnosticClient) -> str:
    from sundog.incident.journal_entries import RECENT_ENTRIES, EntryFilter
    from sundog.support.fetch_journal_entries import read_cluster_journal

    return "".join(
        encode_line(attach(entry)).decode()
        for entry in read_cluster_journal(session, RECENT_ENTRIES, False, EntryFilter())
    )


def version_text() -> str:
    from sundog.version import VERSION

    return f"sundog {VERSION}, python {platform.python_version()}, {time.strftime('%Y-%m-%d %H:%M:%S %z')}\n"


def status_text(status: ClusterStatus) -> str:
    from sundog.terminal.status_overview import render_overview

    return render_overview(status, formatting.TerminalSize()) + "\n"


def host_check_text() -> str:
    """Return the output of 'sundog check --here'."""
    from sundog.support.host_check import check_host, read_configuration

    path = os.path.join(ETC, "cluster.yaml")
    reading = read_configuration(path) if os.path.exists(path) else None
    host = check_host(reading.cluster if reading else None)
    return "\n".join([*map(str, reading.problems if reading else ()), *host.lines, host.summary, ""])


def read_file(path: str, max_bytes: int = 0) -> str:
    """Read a file, or only the whole lines in its last `max_bytes` bytes. Raises OSError."""
    if max_bytes:
        return keep_end(read_end(path, max_bytes + 1), max_bytes)
    with open(path, "rb") as file:
        return file.read().decode("utf-8", "replace")


def command_output(argv: list[str]) -> str:
    """Run a command, and return its command line and output. Raises CommandNotRun."""
    result = run_command(argv, timeout_s=COMMAND_TIMEOUT_S)
    if result.ok:
        note = ""
    elif result.timed_out:
        note = "    [timed out]"
    else:
        note = f"    [status {result.rc}]"
    return f"# {' '.join(argv)}{note}\n{result.out}{result.err}\n"


def make_cleaner(anonymous: bool, host: str, contents: Mapping[str, str] = {}) -> Callable[[str], str]:
    """Return a function that removes secrets from a text and, if `anonymous`, names.

    `contents` holds the archive's parts. Names are learned from the arguments of their messages.
    """
    path = os.path.join(ETC, "cluster.yaml")
    try:
        source = read_file(path)
    except OSError:
        source = ""
    secrets = redaction.read_secrets([*glob.glob(f"{ETC}/*"), *redaction.find_paths(source)])
    secrets += redaction.find_alert_secrets(source)
    if not anonymous:
        return lambda text: redaction.redact(without_message_ids(text), secrets)
    anonymizer = _anonymizer(path, host, contents, secrets)
    return lambda text: anonymizer.anonymize(
        redaction.redact(_without_application_output(without_message_ids(text)), secrets)
    )


def _without_application_output(text: str) -> str:
    """Drop the records of the history that quote an application's log, which may hold its customers' data."""
    return "\n".join(line for line in text.split("\n") if '"METHOD-OUTPUT"' not in line)


def _anonymizer(path: str, host: str, parts: Mapping[str, str], secrets: list[str]) -> "Anonymizer":
    """Return an Anonymizer that knows the names in the configuration at `path` and in the parts of the archive."""
    from sundog.support.anonymous import name_finder
    from sundog.support.anonymous.anonymizer import Anonymizer
    from sundog.support.host_check import read_configuration

    cluster = read_configuration(path).cluster if os.access(path, os.R_OK) else None
    if cluster is None and os.path.exists(path):
        raise SundogError(
            msg("{path} cannot be read, so the names to replace are not known", path=path),
            msg("see 'sundog check', or collect without --anonymous"),
        )
    names = [("host", host), ("domain", os.uname().nodename.partition(".")[2])]
    if cluster is not None:
        names += [("host", node) for node in cluster.nodes] + [("group", group) for group in cluster.groups]
        names += [("domain", name) for name in (cluster.name, *cluster.cluster_links)]
        names += name_finder.find_in_configuration(cluster)
    # SMF keeps the logs of groups that were removed.
    names += [
        ("group", log.rpartition(":")[2].partition(".")[0]) for log in sorted(glob.glob(f"{LOGS}/*sundog-group:*.log"))
    ]
    names += [
        (kind, name)
        for kind, (part, line) in NAME_PATTERNS.items()
        for name in re.findall(line, parts.get(part, ""), re.MULTILINE)
    ]
    for text in parts.values():
        names += name_finder.find_in_text(text)
    anonymizer = Anonymizer()
    for kind, name in dict.fromkeys(names):
        anonymizer.learn(kind, redaction.redact(str(name), secrets))
    return anonymizer


def write_archive(path: str, directory: str, texts: dict[str, str]) -> None:
    """Write the archive, and delete it again if that fails. Raises SundogError."""
    try:
        file = os.fdopen(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "wb")
    except OSError as error:
        raise SundogError(
            msg("{path}: {error}", path=path, error=strerror(error)), msg("name another file: --output FILE")
        ) from error
    try:
        with file, tarfile.open(fileobj=file, mode="w:gz") as archive:
            for name, text in texts.items():
                data = text.encode("utf-8", "replace")
                member = tarfile.TarInfo(f"{directory}/{name}")
                member.size, member.mtime, member.mode = len(data), int(time.time()), 0o600
                archive.addfile(member, io.BytesIO(data))
    except BaseException as error:
        os.unlink(path)
        if isinstance(error, OSError):
            raise SundogError(
                msg("{path}: {error}", path=path, error=strerror(error)),
                msg("name a file on another disk: --output FILE"),
            ) from error
        raise
