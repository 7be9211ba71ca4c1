"""The entry point of `sundogd --witness`. It runs on any Unix host, and needs only the standard library and PyYAML.

Exit status: 0 if stopped on request, or if --check found no problem; 1 for a failure after which the witness may be
restarted; 2 for a usage error; 96 if the configuration or a key is invalid, or another witness uses the directory (SMF:
maintenance).
"""

import argparse
import asyncio
import errno
import json
import os
import pwd
import signal
import socket
import sys

from sundog.config.validation_errors import ERROR, ConfigError, Problem
from sundog.config.witness_config import WITNESS_USER, WitnessConfig, load
from sundog.errors import ConfigProblem, SundogError
from sundog.language.translation import translate
from sundog.messages import msg, strerror
from sundog.net.key_files import load_key, require_trusted_owner
from sundog.net.tcp.connection_limits import raise_descriptor_limit
from sundog.system.log import log
from sundog.system.output import run_with_output
from sundog.system.readiness import notify_ready
from sundog.witness.server import WitnessServer

OK = 0
RETRY = 1
MISCONFIGURED = 96
CONFIG = "/etc/sundog/witness.yaml"
NO_SUCH_ADDRESS_REMEDY = msg("name an address of this host: 'ipadm show-addr' or 'ip address' lists them")
REMEDIES = {
    errno.EADDRINUSE: msg("stop the program that listens there, or choose another port"),
    errno.EACCES: msg("choose a port of 1024 or higher"),
}


def log_line(text: str) -> None:
    log(f"sundogd: {text}")


def build_parser() -> argparse.ArgumentParser:
    result = argparse.ArgumentParser(
        prog="sundogd --witness",
        formatter_class=argparse.RawDescriptionHelpFormatter,
        description="Run a witness: a quorum device for Sundog clusters, on a host that runs none of their groups.",
        epilog="example:\n  sundogd --witness --config /etc/sundog/witness.yaml --check && sundogd --witness\n\n"
        "exit status: 0 stopped on request, or --check found no problem; 1 failed, and may be restarted;\n"
        "2 usage error; 96 the file or a key is invalid (the message gives the location)",
    )
    result.add_argument(
        "--witness", action="store_true", required=True, help="run as a witness instead of a node's coordinator"
    )
    result.add_argument("--config", default=CONFIG, metavar="FILE", help=f"default: {CONFIG}")
    result.add_argument("--check", action="store_true", help="check the file, its address and its keys, then exit")
    result.add_argument("--json", action="store_true", help="with --check: print the result as JSON")
    return result


async def serve(settings: WitnessConfig, path: str) -> int:
    """Run the witness until SIGTERM or SIGINT, and return the exit status."""
    server = WitnessServer(settings, log_line)
    error = try_bind(settings)
    if error is not None:
        # A ConfigProblem would stop SMF's retries, but the address may come up later.
        raise SundogError(str(bind_problem(settings, path, error)))
    stopping = asyncio.Event()
    for number in (signal.SIGTERM, signal.SIGINT):
        asyncio.get_running_loop().add_signal_handler(number, stopping.set)
    await server.open()
    served = server.clusters.values()
    log_line(
        f"witness of {', '.join(cluster.name for cluster in served)} on {settings.address} port {settings.port}; "
        "store IDs: " + ", ".join(f"{cluster.name} {cluster.store.life}" for cluster in served)
    )
    notify_ready()
    await stopping.wait()
    await server.close()
    return OK


def try_bind(settings: WitnessConfig) -> OSError | None:
    """Try to bind the address and port of `settings`. Return the error, or None on success."""
    with socket.socket(socket.AF_INET6 if ":" in settings.address else socket.AF_INET) as sock:
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            sock.bind((settings.address, settings.port))
        except OSError as error:
            return error
    return None


def bind_problem(settings: WitnessConfig, path: str, error: OSError) -> Problem:
    """Return an error of `try_bind` as a problem at its position in the file `path`."""
    return Problem(
        ERROR,
        path,
        settings.listen_at,
        msg(
            "listen: {address} port {port} cannot be listened on: {error}",
            address=settings.address,
            port=settings.port,
            error=strerror(error),
        ),
        REMEDIES.get(error.errno or 0, NO_SUCH_ADDRESS_REMEDY),
    )


def check(path: str, as_json: bool) -> int:
    """Print all problems with the file, its address and its keys, and return the exit status."""
    all_problems = find_problems(path)
    if as_json:
        sys.stdout.write(
            json.dumps({"ok": not all_problems, "problems": [problem.plain() for problem in all_problems]}) + "\n"
        )
    else:
        for line in [str(problem) for problem in all_problems] or [msg("{path}: good", path=path)]:
            sys.stdout.write(translate(line) + "\n")
    return MISCONFIGURED if all_problems else OK


def find_problems(path: str) -> list[Problem]:
    """Return the problems in the file or, if it is valid, those with the address and keys that it names."""
    try:
        settings = load(path)
    except ConfigError as error:
        return list(error.problems)
    bind_error = try_bind(settings)
    # The port may be in use because the witness is already running.
    result = (
        [] if bind_error is None or bind_error.errno == errno.EADDRINUSE else [bind_problem(settings, path, bind_error)]
    )
    for cluster, key_file in settings.key_files.items():
        try:
            load_key(key_file)
            if not is_owned_by_witness(key_file):
                require_trusted_owner(key_file)
        except ConfigProblem as error:
            result.append(Problem(ERROR, path, settings.places[cluster], error.what, error.remedy))
    return result


def is_owned_by_witness(path: str) -> bool:
    """Return whether the file belongs to the account under which systemd runs the witness."""
    try:
        return os.stat(path).st_uid == pwd.getpwnam(WITNESS_USER).pw_uid
    except KeyError:
        return False


def main(arguments: list[str]) -> int:
    options = build_parser().parse_args(arguments)
    if options.check:
        return run_with_output("sundogd", lambda: check(options.config, options.json))
    raise_descriptor_limit()
    try:
        return asyncio.run(serve(load(options.config), options.config))
    except ConfigProblem as error:
        log_line(str(error))
        return MISCONFIGURED
    except (SundogError, OSError) as error:
        log_line(str(error))
        return RETRY
