"""The `sundog-console` program.

It starts as root, reads its secrets, binds its port, and then drops to its own account.
"""

import argparse
import asyncio
import errno
import json
import os
import pwd
import socket
import sys
import time
from pathlib import Path

from sundog.config.validation_errors import ERROR, ConfigError, Problem, SourcePosition
from sundog.console import certificate_dates, settings, tls
from sundog.console.login.host_accounts import prepare_own_account
from sundog.console.login.password_checker import PasswordChecker
from sundog.console.service_remedies import enable_command, restart_command
from sundog.control.rights import CONSOLE_USER
from sundog.directories import make_directory, make_run_directory
from sundog.errors import ConfigProblem, SundogError
from sundog.journal.audit_journal import AuditedJournal
from sundog.language.translation import translate
from sundog.messages import msg, strerror
from sundog.net.tcp.connection_limits import raise_descriptor_limit
from sundog.system import spawner
from sundog.system.log import log
from sundog.system.output import run_with_output
from sundog.system.readiness import notify_ready
from sundog.version import VERSION

OK = 0
FAILED = 1
MISCONFIGURED = 96
RUN_DIRECTORY = "/var/run/sundog"
LOG_DIRECTORY = "/var/log/sundog-console"
ALERT_RULES = Path(__file__).with_name("alert-rules.yml")


def log_line(text: str) -> None:
    log(f"sundog-console: {translate(text)}")


def build_parser() -> argparse.ArgumentParser:
    result = argparse.ArgumentParser(
        prog="sundog-console",
        description=translate(
            msg(
                "The web console and API of Sundog. SMF runs it: svcadm enable sundog/console (on Linux: systemctl "
                "enable --now sundog-console), then open https://localhost:3123/."
            )
        ),
        epilog=translate(
            msg(
                "Example: sundog-console --check. Exit status: 0 success; 1 failure; 2 usage error; 96 invalid "
                "configuration."
            )
        ),
    )
    result.add_argument(
        "--config",
        default=settings.FILE,
        metavar="FILE",
        help=translate(msg("the console's configuration file (default: %(default)s)")),
    )
    result.add_argument(
        "--background", action="store_true", help=translate(msg("continue in the background once the port is open"))
    )
    result.add_argument(
        "--check",
        action="store_true",
        help=translate(
            msg("check the configuration, the files that it names and the dates of certificates, then exit")
        ),
    )
    result.add_argument("--json", action="store_true", help=translate(msg("with --check: print JSON")))
    result.add_argument("--openapi", action="store_true", help=translate(msg("print the OpenAPI description and exit")))
    result.add_argument("--dashboard", action="store_true", help=translate(msg("print the Grafana dashboard and exit")))
    result.add_argument(
        "--alert-rules", action="store_true", help=translate(msg("print the Prometheus alert rules and exit"))
    )
    result.add_argument("--version", action="version", version=f"sundog-console {VERSION}")
    return result


def check_settings(path: str, as_json: bool) -> int:
    try:
        problems = certificate_problems(settings.load(path))
    except ConfigError as error:
        problems = list(error.problems)
    is_good = all(problem.severity != ERROR for problem in problems)
    if as_json:
        lines = [json.dumps({"ok": is_good, "problems": [problem.plain() for problem in problems]})]
    else:
        lines = [*map(str, problems), *([msg("{path}: good", path=path)] if is_good else [])]
    sys.stdout.write("\n".join(map(translate, lines)) + "\n")
    return OK if is_good else MISCONFIGURED


def certificate_problems(config: settings.ConsoleSettings) -> list[Problem]:
    own = check_self_signed() if config.certificate is None else []
    return [*own, *config.certificate_problems]


def check_self_signed() -> list[Problem]:
    """Check the dates of the self-signed certificate from an earlier start, if there is one."""
    path = os.path.join(tls.DIRECTORY, tls.CERTIFICATE)
    if not os.path.exists(path):
        return []
    renewal = msg(
        "remove {path} and run '{command}'; clients that trust it need the new one",
        path=path,
        command=restart_command("console"),
    )
    try:
        findings = certificate_dates.check_server_chain(path, time.time(), renewal)
    except ConfigProblem as error:
        findings = [certificate_dates.CertificateIssue(error.what, error.remedy, ERROR)]
    return [Problem(finding.severity, path, SourcePosition(1, 1), finding.text, finding.remedy) for finding in findings]


def print_description(grafana: bool) -> int:
    from sundog.console.grafana_dashboard import build_dashboard
    from sundog.console.openapi import build_description

    sys.stdout.write(json.dumps(build_dashboard() if grafana else build_description(), indent=1) + "\n")
    return OK


def print_alert_rules() -> int:
    sys.stdout.write(ALERT_RULES.read_text(encoding="utf-8"))
    return OK


def listen(address: str, port: int) -> socket.socket:
    """Return a listening socket. Raise `ConfigProblem` if the address cannot be bound."""
    try:
        listener = socket.create_server(
            (address, port),
            family=socket.AF_INET6 if ":" in address else socket.AF_INET,
            dualstack_ipv6=address == "::" and socket.has_dualstack_ipv6(),
        )
    except OSError as error:
        raise ConfigProblem(
            msg(
                "cannot listen on {address} port {port}: {error}",
                address=address,
                port=port,
                error=strerror(OSError(error.errno, os.strerror(error.errno or 0))),
            ),
            msg("stop the program that uses the port, or change 'listen'")
            if error.errno == errno.EADDRINUSE
            else msg("name an address of this host in 'listen'"),
        ) from None
    # Connections inherit this option. asyncio sets it only on sockets that it creates itself.
    listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return listener


def find_console_account() -> pwd.struct_passwd:
    """Return the account that the console runs as. Raise `ConfigProblem` if it is missing or the caller is not root."""
    if os.geteuid() != 0:
        raise ConfigProblem(msg("only root can start the console"), enable_command("console"))
    prepare_own_account()
    try:
        return pwd.getpwnam(CONSOLE_USER)
    except KeyError:
        raise ConfigProblem(
            msg("the console's user {console_user} does not exist", console_user=CONSOLE_USER),
            f"useradd -d / -s /usr/bin/false {CONSOLE_USER}",
        ) from None


def drop_privileges(user: pwd.struct_passwd) -> None:
    for directory in (LOG_DIRECTORY, settings.STATE_DIRECTORY):
        make_directory(directory, 0o700)
        os.chown(directory, user.pw_uid, user.pw_gid, follow_symlinks=False)
    os.chdir("/")
    os.setgroups([])
    os.setgid(user.pw_gid)
    os.setuid(user.pw_uid)
    os.umask(0o077)


def serve(path: str, background: bool) -> int:
    user = find_console_account()
    config = settings.load(path)
    listener = listen(config.address, config.port)
    os.umask(0o022)
    make_run_directory(RUN_DIRECTORY)
    checker = PasswordChecker(f"{RUN_DIRECTORY}/console.{config.port}/passwords", user.pw_uid, listener)
    # Imported here, so that the process that stays root does not load the web server.
    from sundog.console.app import ConsoleServer
    from sundog.console.request_context import ConsoleState

    raise_descriptor_limit()
    certificate = config.certificate or tls.self_signed_context(tls.DIRECTORY, tls.listening_addresses(config.address))
    if config.certificate is None:
        log_line(f"the certificate has the SHA-256 fingerprint {tls.fingerprint(tls.DIRECTORY)}")
    for problem in certificate_problems(config):
        log_line(str(problem))
    drop_privileges(user)
    log_line(f"HTTPS on {config.address} port {config.port}, for {', '.join(config.clusters) or 'added clusters'}")
    notify_ready()
    if background:
        if os.fork():
            os._exit(OK)
        os.setsid()
    spawner.enable()  # for auths(1); it starts without privileges, and before the first thread

    async def run_server() -> None:
        journal = AuditedJournal(os.path.join(LOG_DIRECTORY, "journal"), log_line, recent=0)
        console = ConsoleState(config, checker.objection, checker.read_account, journal)
        await ConsoleServer(console, certificate).run_until_stopped(listener)

    asyncio.run(run_server())
    return OK


def main(arguments: list[str] | None = None) -> int:
    options = build_parser().parse_args(arguments)
    if options.check:
        return run_with_output("sundog-console", lambda: check_settings(options.config, options.json))
    if options.openapi or options.dashboard:
        return run_with_output("sundog-console", lambda: print_description(options.dashboard))
    if options.alert_rules:
        return run_with_output("sundog-console", print_alert_rules)
    try:
        return serve(options.config, options.background)
    except KeyboardInterrupt:
        return OK
    except (SundogError, OSError) as error:
        log_line(str(error))
        return MISCONFIGURED if isinstance(error, ConfigProblem) else FAILED


if __name__ == "__main__":
    sys.exit(main())
