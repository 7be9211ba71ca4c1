"""sundog-console. Begun by root, it reads its secrets and takes its port, then goes on as the console's account."""

import argparse
import asyncio
import contextlib
import errno
import json
import os
import pwd
import socket
import sys
import time
from pathlib import Path
from typing import Optional

from sundog.config.problems import ERROR, ConfigError, Mark, Problem
from sundog.console import settings, tls, validity
from sundog.console.login.checker import Checker
from sundog.control.rights import CONSOLE_USER
from sundog.errors import ConfigProblem, SundogError
from sundog.folders import make_folder, make_run_folder
from sundog.journal.audited import AuditedJournal
from sundog.link.tcp.connections import raise_limit
from sundog.solaris.log import log
from sundog.solaris.output import printing
from sundog.version import VERSION

OK = 0
FAILED = 1
MISCONFIGURED = 96
RUN = "/var/run/sundog"
LOGS = "/var/log/sundog-console"
ALERT_RULES = Path(__file__).with_name("alert-rules.yml")


def say(text: str) -> None:
    log(f"sundog-console: {text}")


def parser() -> argparse.ArgumentParser:
    made = argparse.ArgumentParser(
        prog="sundog-console",
        description="The web console and API of Sundog. SMF runs it: svcadm enable "
        "sundog/console, then open https://localhost:3123/.",
        epilog="Example: sundog-console --check. Exit status: 0 done; 1 failed; 2 wrong usage; 96 wrong configuration.",
    )
    made.add_argument("--config", default=settings.FILE, metavar="FILE", help="its settings (default: %(default)s)")
    made.add_argument("--background", action="store_true", help="return as soon as it listens, and go on")
    made.add_argument(
        "--check",
        action="store_true",
        help="check the settings, the files that they name and the dates of certificates, and end",
    )
    made.add_argument("--json", action="store_true", help="with --check: print JSON")
    made.add_argument("--openapi", action="store_true", help="print the description of the API, and end")
    made.add_argument("--dashboard", action="store_true", help="print the dashboard for Grafana, and end")
    made.add_argument("--alert-rules", action="store_true", help="print the alert rules for Prometheus, and end")
    made.add_argument("--version", action="version", version=f"sundog-console {VERSION}")
    return made


def check(path: str, as_json: bool) -> int:
    try:
        problems = certificate_problems(settings.load(path))
    except ConfigError as error:
        problems = list(error.problems)
    is_good = all(one.severity != ERROR for one in problems)
    if as_json:
        lines = [json.dumps({"ok": is_good, "problems": [one.plain() for one in problems]})]
    else:
        lines = [*map(str, problems), *([f"{path}: good"] if is_good else [])]
    sys.stdout.write("\n".join(lines) + "\n")
    return OK if is_good else MISCONFIGURED


def certificate_problems(given: settings.Settings) -> list[Problem]:
    own = check_self_signed() if given.certificate is None else []
    return [*own, *given.certificate_problems]


def check_self_signed() -> list[Problem]:
    """Check the dates of the certificate that an earlier start has made, if there is one."""
    path = os.path.join(tls.FOLDER, tls.CERTIFICATE)
    if not os.path.exists(path):
        return []
    renewal = f"remove {path} and run 'svcadm restart sundog/console'; clients that trust it need the new one"
    try:
        findings = validity.check_own(path, time.time(), renewal)
    except ConfigProblem as error:
        findings = [validity.Finding(error.what, error.remedy, ERROR)]
    return [Problem(one.severity, path, Mark(1, 1), one.text, one.remedy) for one in findings]


def describe(grafana: bool) -> int:
    from sundog.console.dashboard import dashboard
    from sundog.console.openapi import description

    sys.stdout.write(json.dumps(dashboard() if grafana else description(), indent=1) + "\n")
    return OK


def print_alert_rules() -> int:
    sys.stdout.write(ALERT_RULES.read_text(encoding="utf-8"))
    return OK


def listen(address: str, port: int) -> socket.socket:
    """Raises ConfigProblem."""
    try:
        listener = socket.create_server(
            (address, port),
            family=socket.AF_INET6 if ":" in address else socket.AF_INET,
            dualstack_ipv6=address == "::" and socket.has_dualstack_ipv6(),
        )
    except OSError as error:
        raise ConfigProblem(
            f"{address} port {port} cannot be listened on: {os.strerror(error.errno or 0)}",
            "end the program that has the port, or change 'listen'"
            if error.errno == errno.EADDRINUSE
            else "name an address of this host in 'listen'",
        ) from None
    # Connections inherit it; asyncio sets it only on sockets that it has made itself.
    listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return listener


def account() -> pwd.struct_passwd:
    """Raises ConfigProblem."""
    if os.geteuid() != 0:
        raise ConfigProblem("only root can start the console", "svcadm enable sundog/console")
    try:
        return pwd.getpwnam(CONSOLE_USER)
    except KeyError:
        raise ConfigProblem(
            f"there is no user {CONSOLE_USER}, as whom the console runs",
            f"useradd -d / -s /usr/bin/false {CONSOLE_USER}",
        ) from None


def give_up_root(user: pwd.struct_passwd) -> None:
    make_folder(LOGS, 0o700)
    os.chown(LOGS, user.pw_uid, user.pw_gid, follow_symlinks=False)
    os.chdir("/")
    os.setgroups([])
    os.setgid(user.pw_gid)
    os.setuid(user.pw_uid)
    os.umask(0o077)


def serve(path: str, background: bool) -> int:
    user = account()
    given = settings.load(path)
    listener = listen(given.address, given.port)
    os.umask(0o022)
    make_run_folder(RUN)
    with contextlib.suppress(FileNotFoundError):
        os.unlink(f"{RUN}/passwords.{given.port}")  # the socket of earlier releases
    checker = Checker(f"{RUN}/console.{given.port}/passwords", user.pw_uid, listener)
    # Imported here, so that the process that stays root has no web server in it.
    from sundog.console.app import Server
    from sundog.console.state import Console

    raise_limit()
    certificate = given.certificate or tls.self_signed(tls.FOLDER, tls.listening_addresses(given.address))
    if given.certificate is None:
        say(f"the certificate has the SHA-256 fingerprint {tls.fingerprint(tls.FOLDER)}")
    for problem in certificate_problems(given):
        say(str(problem))
    give_up_root(user)
    say(f"HTTPS on {given.address} port {given.port}, for {', '.join(given.clusters)}")
    if background:
        if os.fork():
            os._exit(OK)
        os.setsid()

    async def live() -> None:
        journal = AuditedJournal(os.path.join(LOGS, "journal"), say, recent=0)
        await Server(Console(given, checker.objection, journal), certificate).live(listener)

    asyncio.run(live())
    return OK


def main(arguments: Optional[list[str]] = None) -> int:
    given = parser().parse_args(arguments)
    if given.check:
        return printing("sundog-console", lambda: check(given.config, given.json))
    if given.openapi or given.dashboard:
        return printing("sundog-console", lambda: describe(given.dashboard))
    if given.alert_rules:
        return printing("sundog-console", print_alert_rules)
    try:
        return serve(given.config, given.background)
    except KeyboardInterrupt:
        return OK
    except (SundogError, OSError) as error:
        say(str(error))
        return MISCONFIGURED if isinstance(error, ConfigProblem) else FAILED


if __name__ == "__main__":
    sys.exit(main())
