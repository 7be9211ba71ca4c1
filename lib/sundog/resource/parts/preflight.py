"""What speaks against a group on a host where it does not run: each of its resources is asked for its preflight."""

import contextlib
import re
import threading
from typing import Callable, Mapping, Optional, Sequence

from sundog import resource
from sundog.config.model import Group, Resource
from sundog.errors import SundogError
from sundog.kinds import defect
from sundog.solaris.host import Host
from sundog.solaris.log import log
from sundog.solaris.run import Done, Run, never

_COMMAND_FOR_GROUP = re.compile(r"\b(accept|online) GROUP")


def once(run: Run, over: Callable[[], bool] = never) -> Run:
    """`run` for one round of looks: all pools are found by one `zpool import`, which reads every disk of the host.

    `over`: nothing is to be found any more; `run` says so itself.
    """
    answers: dict[tuple[str, ...], Done] = {}
    locks: dict[tuple[str, ...], threading.Lock] = {}

    def asked(argv: Sequence[str], *, timeout_s: float, input: Optional[str] = None) -> Done:
        words = tuple(argv)
        with locks.setdefault(words, threading.Lock()):
            if over() or words not in answers:
                answers[words] = run(argv, timeout_s=timeout_s, input=input)
            return answers[words]

    return asked


def problems_of(
    host: Host, group: Group, known: Mapping[str, str] = {}, only: Optional[Sequence[Resource]] = None
) -> list[tuple[str, str]]:
    """Each with the name of its resource. `known`: what the cluster tells its things by. `only`: those to be asked."""
    problems: list[tuple[str, str]] = []
    asked = group.resources if only is None else only
    known = {**known, **brought(host, group)} if asked else known
    for one in asked:
        try:
            found = [
                *resource.RESOURCES.lacking(one.type),
                *resource.module(one.type).preflight(host, one.params, known),
            ]
            # A type does not know of which group it is asked (kinds.own_group).
            problems += [(one.name, _COMMAND_FOR_GROUP.sub(rf"\1 {group.name}", str(problem))) for problem in found]
        except SundogError as error:
            problems.append((one.name, str(error)))
        except OSError as error:
            problems.append((one.name, f"{error.filename or 'it cannot be looked at'}: {error.strerror}"))
        except Exception as error:  # noqa: BLE001 (a defect in one type must not end the looks at all groups)
            problems.append((one.name, str(defect(one.type, error))))
    return problems


def brought(host: Host, group: Group) -> dict[str, str]:
    """What the group's resources would make on this host."""
    found: dict[str, str] = {}
    for one in group.resources:
        with contextlib.suppress(Exception):  # its own preflight says what is wrong with it
            brings = resource.hook(one.type, "brings")
            found.update(brings(host, one.params) if brings is not None else {})
    return found


def tidy(host: Host, groups: Sequence[Group]) -> None:
    """Of groups that do not run here. What fails is tried again the next time."""
    for group in groups:
        for one in group.resources:
            try:
                hook = resource.hook(one.type, "tidy")
                if hook is not None:
                    hook(host, one.params)
            except Exception as error:  # noqa: BLE001 (as above)
                log(f"sundog: what {group.name}.{one.name} has left on this host is not up to date: {error}")
