"""Package manifests, and the names and versions in them (pkg(7))."""

import re
from collections.abc import Iterable
from fnmatch import fnmatchcase
from typing import NamedTuple

_WORD = re.compile(r'(?:[^\s"]+|"[^"]*")+')
_NUMBERS = r"(?:0|[1-9]\d*)(?:\.(?:0|[1-9]\d*))*"
_VERSION = re.compile(rf"({_NUMBERS})(?:,{_NUMBERS})?(?:-({_NUMBERS}))?(?::(\d{{8}}T\d{{6}}Z))?")
#: The required attributes of each action type.
_REQUIRED = {
    "set": ("name", "value"),
    "file": ("path", "mode", "owner", "group"),
    "link": ("path", "target"),
    "dir": ("path", "mode", "owner", "group"),
    "user": ("username", "group"),
    "license": ("license",),
    "depend": ("type", "fmri"),
}


class PkgError(Exception):
    """A command fails with this message and exit status (pkg5, client/pkgdefs.py)."""

    def __init__(self, text: str, status: int = 1) -> None:
        super().__init__(text)
        self.status = status


class Action(NamedTuple):
    kind: str
    payload: str
    pairs: tuple[tuple[str, str], ...]

    def values(self, name: str) -> list[str]:
        return [value for key, value in self.pairs if key == name]

    def get(self, name: str, default: str = "") -> str:
        return next((value for key, value in self.pairs if key == name), default)

    @property
    def key(self) -> tuple[str, str]:
        """The key that identifies the same action in another version of the package."""
        return self.kind, self.get(_REQUIRED[self.kind][0])

    def __str__(self) -> str:
        words = (f'{name}="{value}"' if " " in value or not value else f"{name}={value}" for name, value in self.pairs)
        return " ".join(filter(None, (self.kind, self.payload, *words)))


class Fmri(NamedTuple):
    publisher: str
    name: str
    version: str

    @classmethod
    def parse(cls, text: str) -> "Fmri":
        rest, _, version = text.removeprefix("pkg:").partition("@")
        publisher = ""
        if rest.startswith("//"):
            publisher, _, rest = rest[2:].partition("/")
        return cls(publisher, rest.lstrip("/"), version)

    def __str__(self) -> str:
        return f"pkg:{'//' + self.publisher if self.publisher else ''}/{self.name}@{self.version}"

    @property
    def order(self) -> tuple[tuple[int, ...], tuple[int, ...], str]:
        """The sort key: release, branch and timestamp. A later version compares greater."""
        match = _VERSION.fullmatch(self.version)
        if not match:
            raise PkgError(f"Illegal FMRI '{self}': Bad Version: {self.version}")
        release, branch, stamp = match.groups("")
        return tuple(map(int, release.split("."))), tuple(map(int, branch.split(".") if branch else ())), stamp

    def matches(self, pattern: str) -> bool:
        """Return whether this FMRI matches a pattern.

        The pattern may omit leading components of the name, unless it is rooted, and trailing components of the
        version.
        """
        wanted = Fmri.parse(pattern)
        is_rooted = pattern.startswith(("pkg:", "/"))
        if not (fnmatchcase(self.name, wanted.name) or not is_rooted and fnmatchcase(self.name, f"*/{wanted.name}")):
            return False
        if wanted.publisher not in ("", self.publisher):
            return False
        if wanted.version in ("", "latest"):
            return True
        return all(own[: len(part)] == part for own, part in zip(self.order, wanted.order))


class Manifest:
    def __init__(self, actions: Iterable[Action]) -> None:
        self.actions = list(actions)
        self.settings: dict[str, str] = {
            action.get("name"): action.get("value") for action in self.actions_of_type("set")
        }
        if "pkg.fmri" not in self.settings:
            raise PkgError("Manifest does not set pkg.fmri")
        self.fmri = Fmri.parse(self.settings["pkg.fmri"])

    @classmethod
    def parse(cls, text: str) -> "Manifest":
        lines = (line.strip() for line in text.replace("\\\n", " ").splitlines())
        return cls(_parse_action(line) for line in lines if line and not line.startswith("#"))

    def actions_of_type(self, kind: str) -> list[Action]:
        return [action for action in self.actions if action.kind == kind]

    def __str__(self) -> str:
        return "".join(f"{action}\n" for action in self.actions)


def _parse_action(line: str) -> Action:
    kind, *words = (word.replace('"', "") for word in _WORD.findall(line))
    if kind not in _REQUIRED:
        raise PkgError(f"sunlab: the action type '{kind}' is unknown, or not modelled in this lab: {line}")
    payload = words.pop(0) if words and "=" not in words[0] else ""
    if not all("=" in word for word in words):
        raise PkgError(f"Malformed action: {line}")
    action = Action(kind, payload, tuple((word.partition("=")[0], word.partition("=")[2]) for word in words))
    for name in _REQUIRED[kind]:
        if not action.values(name):
            raise PkgError(f"invalid action, '{line}': '{name}' is required")
    return action
