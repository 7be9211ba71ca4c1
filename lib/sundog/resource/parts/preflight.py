"""Runs the preflight of each resource of a group, to find out whether this standby is ready to run the group."""

import contextlib
import re
import threading
from typing import Callable, Mapping, Optional, Sequence

from sundog import platforms, resource
from sundog.config.model import Group, Resource
from sundog.errors import SundogError
from sundog.kinds import Problem, defect
from sundog.messages import edit, msg, strerror
from sundog.solaris.host import Host
from sundog.system.log import log
from sundog.system.run import CommandResult, Run, never_cancelled

_COMMAND_FOR_GROUP = re.compile(r"\b(accept|online) GROUP")


def cache_commands(run: Run, over: Callable[[], bool] = never_cancelled) -> Run:
    """Wrap `run` so that each command runs only once in a round of checks.

    All pools are then found by one `zpool import`, which reads every disk of the host. Once `over` returns True, the
    round is cancelled: the cache is bypassed, and `run` reports the cancellation itself.
    """
    results: dict[tuple[str, ...], CommandResult] = {}
    locks: dict[tuple[str, ...], threading.Lock] = {}

    def cached_run(argv: Sequence[str], *, timeout_s: float, input: Optional[str] = None) -> CommandResult:
        key = tuple(argv)
        with locks.setdefault(key, threading.Lock()):
            if over() or key not in results:
                results[key] = run(argv, timeout_s=timeout_s, input=input)
            return results[key]

    return cached_run


def run_preflight(
    host: Host, group: Group, known: Mapping[str, str] = {}, only: Optional[Sequence[Resource]] = None
) -> list[tuple[str, str]]:
    """Return the group's problems on this host, each as (resource name, message).

    `known` has the group's resource identities. `only` limits the check to these resources.
    """
    problems: list[tuple[str, str]] = []
    checked = group.resources if only is None else only
    known = {**known, **provided_by_group(host, group)} if checked else known
    for config in checked:
        try:
            resource_problems = resource.platform_problems(config.type, config.params, platforms.current().name) or [
                *resource.RESOURCES.lacking(config.type),
                *resource.module(config.type).preflight(host, config.params, known),
            ]
            problems += [(config.name, _name_group(str(problem), group.name)) for problem in resource_problems]
        except SundogError as error:
            problems.append((config.name, str(error)))
        except OSError as error:
            problems.append(
                (
                    config.name,
                    msg(
                        "{filename}: {error}",
                        filename=error.filename or msg("it cannot be checked"),
                        error=strerror(error),
                    ),
                )
            )
        except Exception as error:  # noqa: BLE001  # a bug in one type must not abort the checks of all groups
            problems.append((config.name, str(defect(config.type, error))))
    return problems


def _name_group(text: str, group: str) -> str:
    """Complete the commands in a message. A type does not know which group it is checked for (`kinds.own_group`)."""
    return edit(text, lambda part: _COMMAND_FOR_GROUP.sub(rf"\1 {group}", part))


def find_standby_warnings(host: Host, group: Group, known: Mapping[str, str]) -> dict[str, list[Problem]]:
    """Return by resource what this standby lacks, although it could take the group over."""
    warnings = {}
    for config in group.resources:
        try:
            hook = resource.hook(config.type, "standby_warnings")
            warnings[config.name] = hook(host, config.params, known) if hook is not None else []
        except SundogError as error:
            warnings[config.name] = [Problem(error.what, error.remedy)]
        except Exception as error:  # noqa: BLE001  # a bug in one type must not abort the checks of all groups
            warnings[config.name] = [Problem(str(defect(config.type, error)))]
    return {name: problems for name, problems in warnings.items() if problems}


def provided_by_group(host: Host, group: Group) -> dict[str, str]:
    """Return the objects that the group's resources would create on this host."""
    provided: dict[str, str] = {}
    for config in group.resources:
        with contextlib.suppress(Exception):  # the resource's own preflight reports the error
            brings = resource.hook(config.type, "brings")
            provided.update(brings(host, config.params) if brings is not None else {})
    return provided


def tidy_standby(host: Host, groups: Sequence[Group], known: Mapping[str, Mapping[str, str]] = {}) -> None:
    """Call the hooks `tidy` and `prepare_standby` of groups that do not run here.

    A hook that fails is retried in the next round. `known` has the resource identities of each group.
    """
    for group in groups:
        for config in group.resources:
            try:
                hook = resource.hook(config.type, "tidy")
                if hook is not None:
                    hook(host, config.params)
                prepare = resource.hook(config.type, "prepare_standby")
                if prepare is not None:
                    with contextlib.suppress(SundogError):  # the preflight or the start reports the problem
                        prepare(host, config.params, known.get(group.name, {}))
            except Exception as error:  # noqa: BLE001 (as above)
                log(f"sundog: cannot clean up after {group.name}.{config.name} on this host: {error}")
