"""`sundogd --witness`: a witness on any Unix host; needs Python's standard library and PyYAML.

Exit status: 0 ended on request, or --check found nothing wrong; 1 tried again by whoever runs it; 2 usage; 96 the file
or a key is wrong, or another witness serves the directory (SMF: maintenance).
"""

import argparse
import asyncio
import errno
import signal
import socket
import sys
from typing import Optional

from sundog.config.problems import ERROR, ConfigError, Problem
from sundog.config.witness import Settings, load
from sundog.errors import ConfigProblem, SundogError
from sundog.link.key import load_key, must_be_ours
from sundog.link.tcp.connections import raise_limit
from sundog.solaris.log import log
from sundog.solaris.output import printing
from sundog.witness.server import WitnessServer

OK = 0
AGAIN = 1
MISCONFIGURED = 96
CONFIG = "/etc/sundog/witness.yaml"
NOT_HERE = "name an address of this host: 'ipadm show-addr' or 'ip address' lists them"
REMEDIES = {
    errno.EADDRINUSE: "end what listens there, or choose another port",
    errno.EACCES: "choose a port from 1024 on",
}


def say(text: str) -> None:
    log(f"sundogd: {text}")


def parser() -> argparse.ArgumentParser:
    made = argparse.ArgumentParser(
        prog="sundogd --witness",
        formatter_class=argparse.RawDescriptionHelpFormatter,
        description="Vote for Sundog clusters on a host that runs none of their groups.",
        epilog="example:\n  sundogd --witness --config /etc/sundog/witness.yaml --check && sundogd --witness\n\n"
        "exit status: 0 ended on request, or --check found nothing wrong; 1 failed, and may be started again;\n"
        "2 wrong usage; 96 the file or a key is wrong, which is said with its place",
    )
    made.add_argument("--witness", action="store_true", required=True, help="be a witness, not a node's coordinator")
    made.add_argument("--config", default=CONFIG, metavar="FILE", help=f"default: {CONFIG}")
    made.add_argument("--check", action="store_true", help="check the file, its address and its keys, and end")
    made.add_argument("--json", action="store_true", help="with --check: print the outcome as JSON")
    return made


async def serve(settings: Settings, path: str) -> int:
    server = WitnessServer(settings, say)
    error = refused(settings)
    if error is not None:
        # No ConfigProblem, which ends the attempts: the address may come up later.
        raise SundogError(str(unheard(settings, path, error)))
    over = asyncio.Event()
    for number in (signal.SIGTERM, signal.SIGINT):
        asyncio.get_running_loop().add_signal_handler(number, over.set)
    await server.open()
    served = server.clusters.values()
    say(
        f"witness of {', '.join(one.name for one in served)} on {settings.address} port {settings.port}; lives: "
        + ", ".join(f"{one.name} {one.store.life}" for one in served)
    )
    await over.wait()
    await server.close()
    return OK


def refused(settings: Settings) -> Optional[OSError]:
    """What the system says to listening at the address and port of `settings`; None: it can be done."""
    with socket.socket(socket.AF_INET6 if ":" in settings.address else socket.AF_INET) as trial:
        trial.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            trial.bind((settings.address, settings.port))
        except OSError as error:
            return error
    return None


def unheard(settings: Settings, path: str, error: OSError) -> Problem:
    """`refused`, at its place in the file at `path`."""
    return Problem(
        ERROR,
        path,
        settings.listen_at,
        f"listen: {settings.address} port {settings.port} cannot be listened on: {error.strerror}",
        REMEDIES.get(error.errno or 0, NOT_HERE),
    )


def check(path: str, as_json: bool) -> int:
    """Say everything that is wrong with the file, its address and its keys."""
    import json

    wrong = problems(path)
    if as_json:
        sys.stdout.write(json.dumps({"ok": not wrong, "problems": [one.plain() for one in wrong]}) + "\n")
    else:
        sys.stdout.write(("\n".join(map(str, wrong)) or f"{path}: good") + "\n")
    return MISCONFIGURED if wrong else OK


def problems(path: str) -> list[Problem]:
    """All that is wrong with the file, or else with the address and the keys that it names."""
    try:
        settings = load(path)
    except ConfigError as error:
        return list(error.problems)
    said = refused(settings)
    # The witness itself may run already.
    found = [] if said is None or said.errno == errno.EADDRINUSE else [unheard(settings, path, said)]
    for cluster, key_file in settings.key_files.items():
        try:
            load_key(key_file)
            must_be_ours(key_file)
        except ConfigProblem as error:
            found.append(Problem(ERROR, path, settings.places[cluster], error.what, error.remedy))
    return found


def main(arguments: list[str]) -> int:
    given = parser().parse_args(arguments)
    if given.check:
        return printing("sundogd", lambda: check(given.config, given.json))
    raise_limit()
    try:
        return asyncio.run(serve(load(given.config), given.config))
    except ConfigProblem as error:
        say(str(error))
        return MISCONFIGURED
    except (SundogError, OSError) as error:
        say(str(error))
        return AGAIN
