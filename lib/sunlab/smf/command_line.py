"""Command lines of the SMF commands: parses options like getopt(3C), and resolves operands to instances."""

import getopt
from collections.abc import Callable
from typing import TYPE_CHECKING

from sunlab.smf.configd.fmri import SCHEME, Fmri, compile_glob, is_glob, matches_instance, parse
from sunlab.smf.configd.repository import Instance, Repository

if TYPE_CHECKING:
    from sunlab.smf.request import Reply


class UsageError(Exception):
    """A command line is invalid. The message is getopt's, or empty."""


def parse_options(args: list[str], letters: str) -> tuple[list[tuple[str, str]], list[str]]:
    """Return the options and the operands. Raise `UsageError` for an invalid option."""
    try:
        return getopt.getopt(args, letters)
    except getopt.GetoptError as error:
        problem = "option requires an argument" if f"{error.opt}:" in letters else "illegal option"
        raise UsageError(f"{problem} -- {error.opt}") from error


def options_by_letter(pairs: list[tuple[str, str]]) -> dict[str, str]:
    return {name[1:]: value for name, value in pairs}


def parse_exact(repository: Repository, pattern: str) -> Fmri | None:
    """Return the FMRI that the operand spells out, or None if it is a glob or an abbreviation.

    The complete name of an existing service or instance needs no `svc:/` (libscf, scf_walk_fmri).
    """
    if is_glob(pattern):
        return None
    if pattern.startswith("svc:"):
        return parse(pattern)
    name = parse(SCHEME + pattern)
    return name if name is not None and repository.find(name) is not None else None


def find_instances(repository: Repository, pattern: str) -> list[Instance]:
    exact = parse_exact(repository, pattern)
    if exact is not None:
        entity = repository.find(exact)
        if entity is None:
            return []
        return [entity] if isinstance(entity, Instance) else list(entity.instances.values())
    if is_glob(pattern):
        fits = compile_glob(pattern)
        return [i for i in repository.instances() if fits(i.text)]
    return [i for i in repository.instances() if matches_instance(pattern, i.service.name, i.name)]


def resolve_operands(
    repository: Repository, operands: list[str], reply: "Reply", command: str
) -> tuple[list[Instance], bool]:
    """Resolve operands as svcs does. Return the matching instances, each once, and whether every operand matched."""
    instances: dict[str, Instance] = {}
    all_matched = True
    for pattern in operands:
        matching = find_instances(repository, pattern)
        if not matching:
            reply.err(f"{command}: Pattern '{pattern}' doesn't match any instances")
            all_matched = False
        instances.update((i.text, i) for i in matching)
    return list(instances.values()), all_matched


def apply_to_operands(
    repository: Repository, operands: list[str], reply: "Reply", command: str, act: Callable[[Instance], int | None]
) -> int:
    """Call `act` for each matching instance as svcadm does, and return the exit status.

    An abbreviation that matches several instances is refused.
    """
    status = 0
    for pattern in operands:
        instances = find_instances(repository, pattern)
        if not instances:
            reply.err(f"{command}: Pattern '{pattern}' doesn't match any instances")
            status = 1
        elif len(instances) > 1 and not is_glob(pattern) and parse_exact(repository, pattern) is None:
            reply.err(
                "\n".join(
                    [
                        f"{command}: Partial FMRI '{pattern}' matches multiple instances:",
                        *(f"\t{i.fmri}" for i in instances),
                    ]
                )
            )
            status = 1
        else:
            for instance in instances:
                status = act(instance) or status
    return status
