"""The catalogue of types: a file in resource/, monitor/, fence/ or alert/ is a type, found by its name.

A type's file has
* `Params`, a NamedTuple: its keys in cluster.yaml, each annotated with a kind of word and what it is:
  `pool: Annotated[PoolName, "the pool"]`, Optional[…] and tuple[…, ...] of these too; a default makes a key optional;
* `EXAMPLE`: itself as cluster.yaml has it; `TITLE`: what it is, in a few words;
* `NEEDS`, where it needs more than Python: packages that its functions import when they are called;
* the functions of its family (for a resource: sundog/resource/__init__.py).

Another family is a `Family` here, and with it `schema.section_of` where the configuration has it, which need not import
the folder, and one entry more in pkg/derived.py (its table) and test/unit/test_kinds.py.

What the types share is here too. SMF methods import this page at every start: what is seldom needed it imports late.
"""

import os
import sys
from enum import Enum
from typing import Any, Callable, Iterable, Iterator, Mapping, NamedTuple, TypeVar, get_args

from sundog.errors import ConfigProblem, SundogError

#: Where the daemon lays the files of the configuration.
CARRIED = "/etc/sundog/files"

Part = TypeVar("Part")


class Permit(NamedTuple):
    """The cluster's word that this node may start the group (rule 7). `force`: the last owner cannot write any more.

    `known`: what tells the group's things from others of their name: "pool tank" -> its GUID.
    """

    epoch: int
    force: bool
    why: str
    known: Mapping[str, str] = {}


class Condition(Enum):
    ONLINE = "online"
    OFFLINE = "offline"
    UNKNOWN = "unknown"
    FAILED = "failed"


class RecoveryAction(str, Enum):
    """The action that may fix a failed resource.

    A member equals its plain string, and prints, formats and encodes as that string on every Python version. Compare
    with `==`, because a type may return the plain string.
    """

    RESTART = "restart"  # restart it on this host
    MOVE = "move"  # fail over, because this host cannot run it
    RESET = "reset"  # reset this host, because not even a stop works here
    WAIT = "wait"  # it was restarted, and its next check is awaited; only the coordinator uses this

    def __str__(self) -> str:
        return str.__str__(self)

    def __repr__(self) -> str:
        return str.__repr__(self)

    def __format__(self, format_spec: str) -> str:
        return str.__format__(self, format_spec)


RESTART = RecoveryAction.RESTART
MOVE = RecoveryAction.MOVE
RESET = RecoveryAction.RESET


class State(NamedTuple):
    """How a resource is on this host, seen from the host itself; `detail` says what was seen.

    `cure`: what may help where it is not online. `warning`: it serves, and an operator should know this all the same.
    `code`: the type's own name for what was seen, where it has to tell such states apart.
    """

    condition: Condition
    detail: str = ""
    cure: str = RESTART
    warning: str = ""
    code: str = ""

    def __str__(self) -> str:
        text = f"{self.condition.value}: {self.detail}" if self.detail else self.condition.value
        return f"{text}; {self.warning}" if self.warning else text


class Activity(NamedTuple):
    """A resource is active on a host where its group does not run. `remedy` stops it by hand.

    `adoptable`: the type's start would take it over as it is. `writes`: it is shared storage, open for writing.
    """

    what: str
    remedy: str
    adoptable: bool = False
    writes: bool = False


class Problem(NamedTuple):
    """Why this node could not run a resource now, and what to do about it."""

    what: str
    remedy: str = ""

    def __str__(self) -> str:
        return f"{self.what}; {self.remedy}" if self.remedy else self.what


def accept() -> str:
    """The command that makes the cluster take what has another identity; with GROUP where its name is not known."""
    return f"sundog group accept {own_group()}"


def own_group() -> str:
    """The group that this SMF method runs for; GROUP in any other process."""
    from sundog import fmris

    _, group, _ = fmris.parts(os.environ.get("SMF_FMRI", ""))
    return group or "GROUP"


def defect(name: str, error: BaseException) -> SundogError:
    """What a type has raised and should not, with the line that did."""
    from traceback import extract_tb

    places = [(one.filename, one.lineno) for one in extract_tb(error.__traceback__)]
    if isinstance(error, SyntaxError) and error.filename:
        places.append((error.filename, error.lineno))
    own = [one for one in places if os.path.basename(one[0]) == f"{name.replace('-', '_')}.py"]
    file, line = (own or places)[-1]
    return SundogError(f"type {name} is defective: {type(error).__name__}: {error}", f"see {file}, line {line}")


class ByType(Mapping[str, Part]):
    """Type name -> something of that type, made on first use. A defective type raises SundogError then."""

    def __init__(self, names: Iterable[str], make: Callable[[str], Part]) -> None:
        self._names = tuple(names)
        self._make = make
        self._made: dict[str, Part] = {}

    def __iter__(self) -> Iterator[str]:
        return iter(self._names)

    def __len__(self) -> int:
        return len(self._names)

    def __contains__(self, name: object) -> bool:
        return name in self._names

    def __getitem__(self, name: str) -> Part:
        if name in self._names and name not in self._made:
            try:
                self._made[name] = self._make(name)
            except (TypeError, NameError, AttributeError, SyntaxError) as error:
                raise SundogError(
                    f"type {name} is defective: {error}", f"see the class Params in {name.replace('-', '_')}.py"
                ) from error
        return self._made[name]


def usable(types: Mapping[str, Part]) -> dict[str, Part]:
    """All but the defective types. Their defects are reported where a configuration names them."""
    found = {}
    for name in types:
        try:
            found[name] = types[name]
        except SundogError:
            continue
    return found


class Family:
    """The types of one folder. `called`: what a message calls one; `defaults`: what a type need not say of itself."""

    def __init__(self, package: str, called: str, defaults: Mapping[str, Any] = {}) -> None:
        self.package = package
        self.called = called
        self.defaults = defaults

    def names(self) -> tuple[str, ...]:
        """A type for each file, with '-' for '_'; what they share lies in folders of its own."""
        files = {name for folder in _imported(self.package).__path__ for name in os.listdir(folder)}
        stems = (name[:-3] for name in files if name.endswith(".py") and name != "__init__.py")
        return tuple(sorted(stem.replace("_", "-") for stem in stems if stem and "." not in stem))

    def module(self, name: str) -> Any:
        """The file of a type. Raises ConfigProblem if there is none, SundogError if it is defective."""
        if name.replace("-", "").isalnum():
            path = f"{self.package}.{name.replace('-', '_')}"
            try:
                found = _imported(path)
            except (Exception, SystemExit) as error:
                if type(error) in (OSError, MemoryError):  # the host is short of something: no fault of the type
                    raise
                if not isinstance(error, ModuleNotFoundError) or error.name != path:
                    raise defect(name, error) from error
            else:
                if hasattr(found, "Params"):
                    return found
                if not hasattr(found, "__path__"):
                    raise ConfigProblem(
                        f"{found.__file__} is among the {self.called} types and has no Params",
                        "give it that class, or move it into parts/",
                    )
        raise ConfigProblem(f"there is no {self.called} type '{name}'", "types are " + ", ".join(self.names()))

    def parameters(self) -> Mapping[str, type]:
        """Type name -> its parameters class, as the configuration reads it."""
        return ByType(self.names(), lambda name: self.module(name).Params)

    def having(self, thing: str) -> tuple[str, ...]:
        """The types that hold such a thing, of which there is one in the cluster: "pool" (Field.exclusive)."""
        from typing import get_type_hints

        hints = usable(ByType(self.names(), lambda name: get_type_hints(self.module(name).Params)))
        return tuple(
            name
            for name in hints
            for hint in hints[name].values()
            if any(getattr(kind, "exclusive", "") == thing for kind in (hint, *get_args(hint)))
        )

    def trait(self, name: str, trait: str) -> Any:
        """What a type says of itself, or what holds for those that say nothing, or that this version has not."""
        try:
            return getattr(self.module(name), trait, self.defaults[trait])
        except ConfigProblem:
            return self.defaults[trait]

    def hook(self, name: str, hook: str) -> Any:
        """A function that a type may have, or None."""
        return getattr(self.module(name), hook, None)

    def lacking(self, name: str) -> list[Problem]:
        """The packages that a type needs and this host has not."""
        needs = getattr(self.module(name), "NEEDS", ())
        if not needs:
            return []
        from importlib.util import find_spec

        return [
            Problem(f"type {name} needs the Python package {one}, which this host has not", how_to_install(one))
            for one in needs
            if find_spec(one) is None
        ]


def how_to_install(package: str) -> str:
    """The commands that install a Python package for the Python that runs Sundog.

    pip would have to compile the packages named here, which the platforms deliver for each of their Pythons.
    """
    suffix = f"{package}-3{sys.version_info.minor}"
    commands = {
        "oracledb": [f"on Solaris: pkg install library/python/{suffix}"],
        "cryptography": [
            f"on Solaris and OpenIndiana: pkg install library/python/{suffix}",
            f"on OmniOS: pkg install library/python-3/{suffix}",
        ],
    }.get(package, [])
    distribution = "dnspython" if package == "dns" else package
    pip = f"{sys.executable} -m pip install {distribution}"
    return "; ".join([*commands, f"elsewhere: {pip}"]) if commands else f"install it: {pip}"


MONITORS = Family("sundog.monitor", "monitor")
ALERTS = Family("sundog.alert", "alert")
FENCES = Family("sundog.fence", "fence device", {"BARS": False, "BY_HAND": False})


def _imported(path: str) -> Any:
    """importlib.import_module, without the time that importlib takes at each start of a method."""
    return __import__(path, fromlist=["Params"])


class CommandStatus(SundogError):
    """A command of the operator came back with a failure, was ended, or did not come back in time."""


class CommandRefused(CommandStatus):
    """It ran to its end, and says that it failed."""


class CommandAbsent(CommandRefused):
    """The shell has not found it, or cannot run it."""
