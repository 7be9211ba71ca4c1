"""Option parsing and error handling that the IPS commands share."""

import getopt
import sys
from collections.abc import Callable, Mapping, Sequence

from sunlab.ips.manifest import PkgError

USAGE = 2
#: Option -> its values, in the order given.
Options = dict[str, list[str]]


def parse(argv: Sequence[str], letters: str, long_options: Sequence[str] = ()) -> tuple[Options, list[str]]:
    """Return the options and the operands. Options end at the first operand, as in pkg5."""
    try:
        pairs, operands = getopt.getopt(list(argv), letters, list(long_options))
    except getopt.GetoptError as error:
        raise PkgError(f"illegal option, or one that is not modelled in this lab -- {error.opt}", USAGE) from None
    options: Options = {}
    for name, value in pairs:
        options.setdefault(name, []).append(value)
    return options, operands


def require_option(options: Options, name: str) -> str:
    if name not in options:
        raise PkgError(f"the option {name} must be provided", USAGE)
    return options[name][-1]


def run(name: str, function: Callable[[list[str]], int], argv: list[str]) -> int:
    try:
        return function(argv)
    except PkgError as error:
        sys.stderr.write(f"{name}: {error}\n")
        return error.status
    except OSError as error:
        sys.stderr.write(f"{name}: {error.filename}: {error.strerror}\n")
        return 1


def dispatch(name: str, subcommands: Mapping[str, Callable[[list[str]], int]], argv: list[str]) -> int:
    if not argv or argv[0] not in subcommands:
        sys.stderr.write(f"{name}: sunlab: only these subcommands are modelled in this lab: {', '.join(subcommands)}\n")
        return USAGE
    return run(f"{name} {argv[0]}", subcommands[argv[0]], argv[1:])
