"""The plugin registry, and the classes that plugins share.

Each file in resource/, monitor/, fence/ or alert/ is a plugin, called a type, and is found by its file name. For each
category, one class in _interfaces/ names all that a type may define.

To add a category, create a `Family` here and a class there, use `schema.params_section` for its section of the
configuration (which need not import the plugins), and add an entry to pkg/derived.py (for its table) and to
test/unit/test_kinds.py.

SMF methods import this module at every start, so rarely needed modules are imported inside functions.
"""

import os
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping
from enum import Enum
from typing import Any, NamedTuple, TypeVar, get_args

from sundog import _refused_names
from sundog._plugin_type import PluginType, read_definitions
from sundog.errors import ConfigProblem, SundogError
from sundog.messages import join, msg
from sundog.unavailability import Unavailability, UnavailableCode

#: The directory in which the coordinator installs the files that the configuration names.
CARRIED = "/etc/sundog/files"

Part = TypeVar("Part")


class Permit(NamedTuple):
    """The cluster's permission for this node to start a group (rule 7).

    `force` means that a previous owner has held this resource, and can no longer write. `known` holds the group's
    resource identities, such as "pool tank" -> its GUID. `replica` has the terms on which a replicated dataset is taken
    over, with the fields of `ReplicaTerms` in control/replies/methods.py; it is empty if none may be taken over.
    `may_finish_later` means that health checks will follow, so that the type's `maintain_resource` can finish the
    start's work.
    """

    epoch: int
    force: bool
    why: str
    known: Mapping[str, str] = {}
    replica: Mapping[str, Any] = {}
    may_finish_later: bool = False
    shared_replicas: tuple[str, ...] = ()  # the replicated datasets on the shared pools that the group has or uses


class Condition(Enum):
    ONLINE = "online"
    OFFLINE = "offline"
    UNKNOWN = "unknown"
    FAILED = "failed"


_CONDITION_LABELS = {
    Condition.ONLINE: msg("online"),
    Condition.OFFLINE: msg("offline"),
    Condition.UNKNOWN: msg("unknown"),
    Condition.FAILED: msg("failed"),
}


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
    """The state of a resource as observed on this host.

    `detail` describes the observation. `cure` is the suggested recovery action if the resource is not online. `warning`
    is something an operator should know although the resource works. `code` lets a type tell its own states apart.
    `unavailable` is set by `as_unavailable`.
    """

    condition: Condition
    detail: str = ""
    cure: str = RESTART
    warning: str = ""
    code: str = ""
    unavailable: Unavailability | None = None
    failed_services: tuple[str, ...] = ()  # the FMRIs of the services that explain a monitor's failure

    def as_unavailable(self, code: UnavailableCode, detail: str) -> "State":
        """Return this online or unknown state with the finding that clients cannot work, and that no restart helps.

        The finding is also the warning, if there is no other.
        """
        return self._replace(unavailable=Unavailability(code, detail), warning=self.warning or detail)

    def __str__(self) -> str:
        condition = _CONDITION_LABELS[self.condition]
        text = msg("{condition}: {detail}", condition=condition, detail=self.detail) if self.detail else condition
        return msg("{text}; {warning}", text=text, warning=self.warning) if self.warning else text


#: A key among the identities that a preflight gets: the group is active on a node, which has yet to report its pools.
FIRST_IMPORT = "first import"
#: In the check of a configuration change, such a key names a zone or VNIC that the change stops on this host.
STOPPING_PREFIX = "stopping "
#: Such an identity has the ID of a running zone, which changes at each of its boots. The ledger does not keep it.
BOOT_PREFIX = "boot "


class Activity(NamedTuple):
    """A resource that is active on a host where its group does not run.

    `remedy` is the command that stops it by hand. `adoptable` means that the type's start would take it over unchanged.
    `writes` means that it is shared storage that is open for writing.
    """

    what: str
    remedy: str
    adoptable: bool = False
    writes: bool = False


class Problem(NamedTuple):
    """A reason why this node cannot run a resource now, with its remedy."""

    what: str
    remedy: str = ""

    def __str__(self) -> str:
        return msg("{what}; {remedy}", what=self.what, remedy=self.remedy) if self.remedy else self.what


def accept() -> str:
    """Return the command that accepts a changed resource identity, with GROUP if the group's name is unknown."""
    return f"sundog group accept {own_group()}"


def own_group() -> str:
    """Return the group for which this SMF method runs, or "GROUP" in any other process."""
    from sundog import fmris

    _, group, _ = fmris.split_fmri(os.environ.get("SMF_FMRI", ""))
    return group or "GROUP"


def defect(name: str, error: BaseException) -> SundogError:
    """Convert an unexpected exception of a type into an error that names the file and line that raised it."""
    from traceback import extract_tb

    locations = [(frame.filename, frame.lineno) for frame in extract_tb(error.__traceback__)]
    if isinstance(error, SyntaxError) and error.filename:
        locations.append((error.filename, error.lineno))
    in_type = [frame for frame in locations if os.path.basename(frame[0]) == f"{name.replace('-', '_')}.py"]
    file, line = (in_type or locations)[-1]
    return SundogError(
        msg("type {name} is defective: {error_type}: {error}", name=name, error_type=type(error).__name__, error=error),
        msg("see {file}, line {line}", file=file, line=line),
    )


class ByType(Mapping[str, Part]):
    """A lazy mapping from type names to values. Looking up a defective type raises SundogError."""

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
                    msg("type {name} is defective: {error}", name=name, error=error),
                    msg("see the class Params in {name}.py", name=name.replace("-", "_")),
                ) from error
        return self._made[name]


def usable[Part](types: Mapping[str, Part]) -> dict[str, Part]:
    """Return all types but the defective ones, whose defects are reported when a configuration uses them."""
    result = {}
    for name in types:
        try:
            result[name] = types[name]
        except SundogError:
            continue
    return result


class Family:
    """A plugin category: the types in one package.

    `called` is the category's name in messages. `refused_names` maps each name that a type must not define to the
    name to use.
    """

    def __init__(self, package: str, called: str, refused_names: Mapping[str, str]) -> None:
        self.package = package
        self.called = called
        self.refused_names = refused_names

    def names(self) -> tuple[str, ...]:
        """Return one type name for each file, with '-' for '_'. Private modules and subdirectories are no types."""
        files = {name for directory in _imported(self.package).__path__ for name in os.listdir(directory)}
        stems = (name[:-3] for name in files if name.endswith(".py") and not name.startswith("_"))
        return tuple(sorted(stem.replace("_", "-") for stem in stems if stem and "." not in stem))

    def module(self, name: str) -> Any:
        """Import and return a type's module. Raises ConfigProblem if there is none, SundogError if it is defective."""
        if name.replace("-", "").isalnum():
            path = f"{self.package}.{name.replace('-', '_')}"
            try:
                module = _imported(path)
            except (Exception, SystemExit) as error:
                if type(error) in (OSError, MemoryError):  # the host is short of resources; not a bug in the type
                    raise
                if not isinstance(error, ModuleNotFoundError) or error.name != path:
                    raise defect(name, error) from error
            else:
                if hasattr(module, "Params"):
                    self._check_names(name, module)
                    return module
                if not hasattr(module, "__path__"):
                    raise ConfigProblem(
                        msg(
                            "{file} is in the directory of {category} types, but defines no Params",
                            file=module.__file__,
                            category=self.called,
                        ),
                        msg("add that class, or move the file into parts/"),
                    )
        raise ConfigProblem(
            msg("there is no {category} type '{name}'", category=self.called, name=name),
            msg("types are {types}", types=", ".join(self.names())),
        )

    def _check_names(self, name: str, module: Any) -> None:
        """Refuse a type that defines a refused name. This is no ConfigProblem, which means that a type is absent."""
        if found := sorted(read_definitions(module, self.refused_names.keys())):
            raise SundogError(
                msg(
                    "type {name} defines names that are no longer supported: {names}", name=name, names=", ".join(found)
                ),
                msg(
                    "rename them in {file}: {renames}",
                    file=module.__file__,
                    renames=", ".join(f"{old} -> {self.refused_names[old]}" for old in found),
                ),
            )

    def parameters(self) -> Mapping[str, type]:
        """Return a mapping from each type name to its `Params` class."""
        return ByType(self.names(), lambda name: self.module(name).Params)

    def having(self, thing: str) -> tuple[str, ...]:
        """Return the types that have an exclusive resource of this kind, such as "pool" (see Field.exclusive)."""
        from typing import get_type_hints

        hints = usable(ByType(self.names(), lambda name: get_type_hints(self.module(name).Params)))
        return tuple(
            name
            for name in hints
            for hint in hints[name].values()
            if any(getattr(kind, "exclusive", "") == thing for kind in (hint, *get_args(hint)))
        )

    def lacking(self, name: str) -> list[Problem]:
        """Return a problem for each Python package that the type needs and that is not installed."""
        needs = PluginType(self.module(name)).NEEDS
        if not needs:
            return []
        from importlib.util import find_spec

        from sundog import _facets

        try:
            for package in needs:
                _facets.require(_facets.find_missing(package))
        except SundogError as error:
            return [Problem(error.what, error.remedy)]
        return [
            Problem(
                msg(
                    "type {name} needs the Python package {package}, which is not installed", name=name, package=package
                ),
                how_to_install(package),
            )
            for package in needs
            if find_spec(package) is None
        ]


def how_to_install(package: str) -> str:
    """Return the commands that install a Python package for the Python that runs Sundog.

    For the packages listed here, pip would need a compiler, but the platforms deliver them for each of their Pythons.
    """
    suffix = f"{package}-3{sys.version_info.minor}"
    commands = {
        "oracledb": [msg("on Solaris: pkg install library/python/{package}", package=suffix)],
        "cryptography": [
            msg("on Solaris and OpenIndiana: pkg install library/python/{package}", package=suffix),
            msg("on OmniOS: pkg install library/python-3/{package}", package=suffix),
        ],
    }.get(package, [])
    distribution = "dnspython" if package == "dns" else package
    pip = f"{sys.executable} -m pip install {distribution}"
    return join("; ", [*commands, msg("elsewhere: {pip}", pip=pip)]) if commands else msg("install it: {pip}", pip=pip)


MONITORS = Family("sundog.monitor", msg("monitor"), _refused_names.MONITOR)
ALERTS = Family("sundog.alert", msg("alert"), _refused_names.ALERT)
FENCES = Family("sundog.fence", msg("fence device"), _refused_names.FENCE)


def _imported(path: str) -> Any:
    """Import a module like importlib.import_module, without the cost of importing importlib in every method."""
    return __import__(path, fromlist=["__name__"])


class CommandStatus(SundogError):
    """A user-defined command failed, was killed or timed out."""


class CommandRefused(CommandStatus):
    """The command ran to completion and exited with a failure status."""


class CommandAbsent(CommandRefused):
    """The shell did not find the command, or could not execute it."""
