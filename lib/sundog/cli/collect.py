"""`sundog collect`: one archive with what somebody who helps from far away asks first. No secrets are in it."""

import base64
import glob
import io
import os
import platform
import re
import tarfile
import tempfile
import time
from typing import TYPE_CHECKING, Any, Callable, Mapping

import click

from sundog.cli.parts import hidden, show
from sundog.cli.parts.progress import Progress
from sundog.cli.parts.session import EXITS, Failed, Session, as_json, json_option, pass_session
from sundog.errors import SundogError
from sundog.solaris.run import run as run_command

if TYPE_CHECKING:
    from sundog.cli.parts.anonymous.anonymizer import Anonymizer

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


@click.command(epilog=EXITS)
@click.option("--output", default="", metavar="FILE", help="Without it, sundog-HOST-DATE.tar.gz in this folder.")
@click.option("--anonymous", is_flag=True, help="Replace names, addresses, users, notes and reasons by stand-ins.")
@json_option
@pass_session
def command(session: Session, output: str, anonymous: bool) -> None:
    """Put what a helper far away asks first into one archive.

    That is the configuration, journals, status, services and their logs, releases, and what 'sundog check --here' says.
    Passwords and keys are taken out. It works while the coordinator is down. Run it as root on each host.

    \b
    Examples:
      sundog collect
      sundog collect --anonymous --output /tmp/shop.tar.gz
      sundog collect --json
    """
    name, texts, missing = gathered(session, anonymous)
    path = output or f"{name}.tar.gz"
    write(path, name, texts)
    lines = [f"{part} is not to be had: {why}" for part, why in missing.items()]
    session.say(
        "\n".join(
            [
                *lines,
                f"{path} has {len(texts)} files, {os.path.getsize(path) >> 10} KB; look through it before you send it",
            ]
        ),
        {"ok": True, "file": path, "parts": list(texts), "missing": missing},
    )


def for_download(control: str, anonymous: bool) -> dict[str, Any]:
    """The answer to the operation `collect`."""
    name, texts, missing = gathered(Session(control), anonymous)
    with tempfile.TemporaryDirectory() as folder:
        path = os.path.join(folder, name)
        write(path, name, texts)
        with open(path, "rb") as file:
            return {"file": f"{name}.tar.gz", "content": base64.b64encode(file.read()).decode(), "missing": missing}


def gathered(session: Session, anonymous: bool) -> tuple[str, dict[str, str], dict[str, str]]:
    """The archive's name, its texts without secrets, and why parts are missing."""
    host = os.uname().nodename.partition(".")[0]
    name = f"sundog-{'host' if anonymous else host}-{time.strftime('%Y%m%d-%H%M%S')}"
    had: dict[str, str] = {}
    missing: dict[str, str] = {}
    with Progress() as progress:
        for part, look in parts(session):
            progress.step(f"looks for {part}")
            try:
                had[part] = had.get(part, "") + look()
            except (SundogError, OSError) as error:
                missing[part] = str(error)
                had[part] = had.get(part, "") + f"not to be had: {error}\n"
        progress.step("takes secrets out")
        clean = cleaner(anonymous, host, had)
        if anonymous and "cluster.yaml" not in missing:
            from sundog.cli.parts.anonymous.anonymizer import without_comments

            had["cluster.yaml"] = without_comments(had["cluster.yaml"])
        return (
            name,
            {
                clean(part) if part.startswith("log/") else part: text if part in RELEASES else clean(text)
                for part, text in had.items()
            },
            missing,
        )


def parts(session: Session) -> list[Part]:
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
        ("status.json", lambda: as_json(control.status())),
        ("quorum.json", lambda: as_json(control.quorum())),
        ("links.json", lambda: as_json(control.links())),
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


def cluster_log(session: Session) -> str:
    from sundog.cli.parts.journals import of_cluster
    from sundog.incident.entries import RECENT, Choice

    return "".join(as_json(entry) + "\n" for entry in of_cluster(session, RECENT, False, Choice()))


def about() -> str:
    from sundog.version import VERSION

    return f"sundog {VERSION}, python {platform.python_version()}, {time.strftime('%Y-%m-%d %H:%M:%S %z')}\n"


def overview(status: dict[str, Any]) -> str:
    from sundog.cli.parts.overview import overview

    return overview(status, {}, show.Page()) + "\n"


def check() -> str:
    """What 'sundog check --here' says."""
    from sundog.cli.check import looked_at, read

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
    from sundog.cli.check import read
    from sundog.cli.parts.anonymous import sources
    from sundog.cli.parts.anonymous.anonymizer import Anonymizer

    cluster = read(path).cluster if os.access(path, os.R_OK) else None
    if cluster is None and os.path.exists(path):
        raise Failed(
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
    """Nothing is left of one that could not be written. Raises Failed."""
    try:
        file = os.fdopen(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "wb")
    except OSError as error:
        raise Failed(f"{path}: {error.strerror}", "name another file: --output FILE") from error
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
            raise Failed(f"{path}: {error.strerror}", "name a file on another disk: --output FILE") from error
        raise
