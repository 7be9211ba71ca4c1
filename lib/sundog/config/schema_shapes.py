"""Shapes: the building blocks that describe the structure of a configuration, and read it from YAML nodes.

A shape's `read` returns the values that it finds, with their positions. An invalid value is reported as a `Problem` and
omitted, so one run finds every error. Shapes do not validate the relations between values.

A key, a type or a form of a value declares with `since` which format introduced it (docs/developer/formats.md). Without
that, it is as old as the section that contains it. `read` reports the format of everything that the file uses.
"""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import field
from typing import Any, NamedTuple

from yaml.nodes import MappingNode, Node, ScalarNode, SequenceNode

from sundog.config._full_width import name_full_width
from sundog.config.fields import Assignment, BadValue, Field, Name, quoted
from sundog.config.validation_errors import ERROR, WARNING, Problem, SourcePosition
from sundog.errors import SundogError
from sundog.messages import Message, edit, join, msg, msg_in
from sundog.records import dataclass

TOP = msg("the file")
OFF = "off"
QUOTE_COMMAS = msg("a comma ends a value between braces: put a value with commas in quotes")
BOOL = "tag:yaml.org,2002:bool"
NULL = "tag:yaml.org,2002:null"
TEXT = "tag:yaml.org,2002:str"
#: The keys that name a file with a secret. An invalid value may be the secret itself, so no message repeats it.
_SECRET_KEY = r"(?:(?:password|key|token|secret|community|privacy)_file|\.secrets(?:\.[^.]+)?)$"
#: Keys that operators write by mistake, with the secret as their value.
_INLINE_SECRET_KEY = r"(?i)pass?w|(?:pass|passphrase|key|token|secret|community|privacy)$"


class LocatedValue(NamedTuple):
    """A valid value and its position. `key` is the position of its key, or of the value itself if it has no key."""

    value: Any
    mark: SourcePosition
    key: SourcePosition


class ParsedSection(dict[str, LocatedValue]):
    """The values of a section or of a mapping of names. A key whose value is invalid appears only in `names`."""

    def __init__(self, mark: SourcePosition) -> None:
        super().__init__()
        self.mark = mark
        self.names: dict[str, SourcePosition] = {}

    def value(self, key: str, default: Any = None) -> Any:
        return self[key].value if key in self else default

    def record(self, key: str) -> "ParsedSection":
        """Return the record under `key`, or an empty record if there is none."""
        found = self.value(key)
        return found if isinstance(found, ParsedSection) else ParsedSection(self.mark)

    def records(self) -> Iterator[tuple[str, "ParsedSection"]]:
        return ((name, found.value) for name, found in self.items() if isinstance(found.value, ParsedSection))


def mark_of(node: Node) -> SourcePosition:
    return SourcePosition(node.start_mark.line + 1, node.start_mark.column + 1)


def describe_node(node: Node, path: str = "") -> str:
    """Describe a YAML node for an error message."""
    if isinstance(node, MappingNode):
        return msg("a mapping")
    if isinstance(node, SequenceNode):
        return msg("a list")
    return msg_in("YAML value", "nothing") if is_plain(node, NULL) else _describe_text(_hide_secret(node.value, path))


def _describe_text(text: str) -> str:
    character = name_full_width(text)
    return msg("{text} (with {character})", text=quoted(text), character=character) if character else quoted(text)


def _hide_secret(text: str, path: str) -> str:
    """Return what a message may show of the value at `path`."""
    return "…" if re.search(_SECRET_KEY, path) else text


def is_plain(node: Node, *tags: str) -> bool:
    """Return whether the node is an unquoted scalar that YAML resolves to one of `tags`."""
    return isinstance(node, ScalarNode) and node.style is None and node.tag in tags


def values_split_at_comma(node: Node) -> set[Node]:
    """Return the values whose key is the rest of the value before it, as in {options: noatime,logging}."""
    return {
        value
        for (_, before), (key, value) in zip(node.value, node.value[1:])
        if value.value == ""
        and isinstance(before, ScalarNode)
        and key.start_mark.line == before.end_mark.line
        and key.end_mark.index == value.start_mark.index
    }


class ProblemCollector:
    """Collects the problems of one file, and the formats that its settings need.

    `in_force` means that the configuration is already active, and may have been accepted by an earlier version.
    """

    def __init__(self, file: str, elsewhere: Callable[[], Mapping[str, str]], in_force: bool = False) -> None:
        self.file = file
        self.in_force = in_force
        self.elsewhere = elsewhere  # maps each key to its sections, to tell a misplaced key from a misspelt one
        self.problems: list[Problem] = []
        self.setting_formats: dict[str, int] = {}

    def require_format(self, since: int, path: str, value: str = "") -> None:
        """Record that no version before format `since` reads the key at `path`, or this `value` of it."""
        if since > 1:
            shown = _hide_secret(value, path).partition(" ")[0]  # the arguments of a command may contain secrets
            self.setting_formats[f"{path}: {shown}" if value else path] = since

    def say(self, mark: SourcePosition, text: str, remedy: str = "", severity: str = ERROR) -> None:
        self.problems.append(Problem(severity, self.file, mark, text, remedy))

    def refuse(self, mark: SourcePosition, text: str, remedy: str = "") -> None:
        """Report a setting that earlier versions accepted.

        It is an error in a new configuration. In the active one it is a warning, so that the coordinator still starts.
        """
        self.say(mark, text, remedy, WARNING if self.in_force else ERROR)

    @property
    def failed(self) -> bool:
        return any(problem.severity == ERROR for problem in self.problems)


@dataclass(frozen=True)
class Scalar:
    """A single value of a value type."""

    kind: type[Field]

    def read(self, node: Node, report: ProblemCollector, path: str) -> Field | None:
        if not isinstance(node, ScalarNode) or is_plain(node, NULL):
            report.say(
                mark_of(node),
                msg("{path} is {value}, not {kind}", path=path, value=describe_node(node), kind=self.kind.kind),
                msg("write {hint}", hint=self.kind.hint()),
            )
            return None
        if is_plain(node, BOOL) and not self.kind.is_boolean:
            report.say(
                mark_of(node),
                msg("{path} is {value}, which YAML reads as a boolean", path=path, value=describe_node(node)),
                msg("put it in quotes if it is meant as text"),
            )
            return None
        try:
            value = self.kind.parse(node.value)
        except BadValue as error:
            shown = quoted(_hide_secret(node.value, path))
            what = edit(error.what, lambda text: text.replace(quoted(node.value), shown))
            report.say(mark_of(node), msg("{path}: {what}", path=path, what=what), error.remedy)
            return None
        report.require_format(value.since, path, value)
        return value


class SiteValues(tuple[LocatedValue, ...]):
    """The different values of a key that has one for each site. `section` has them by site."""

    section: ParsedSection

    @property
    def by_site(self) -> dict[str, Any]:
        return {site: found.value for site, found in self.section.items()}


@dataclass(frozen=True)
class ScalarBySite(Scalar):
    """A single value, or a mapping with one for each site, which is read as `SiteValues`."""

    def read(self, node: Node, report: ProblemCollector, path: str) -> Any:
        if not isinstance(node, MappingNode):
            return super().read(node, report, path)
        section = Named(Scalar(self.kind), least=1).read(node, report, path)
        if not section:
            return None
        values = SiteValues({section[site].value: section[site] for site in sorted(section)}.values())
        values.section = section
        return values


@dataclass(frozen=True)
class Integer:
    """A whole number within bounds."""

    low: int = 0
    high: int = 2**31 - 1

    def read(self, node: Node, report: ProblemCollector, path: str) -> int | None:
        text = node.value if isinstance(node, ScalarNode) else ""
        digits = text[1:] if text.startswith("-") else text
        is_number = digits.isdecimal() and digits.isascii() and len(digits) <= 12
        if is_number and isinstance(node, ScalarNode) and node.style is not None:
            report.say(
                mark_of(node),
                msg("{path} is {text} in quotes, which makes it text, not a whole number", path=path, text=text),
                msg("remove the quotes"),
            )
            return None
        if not is_number:
            report.say(
                mark_of(node),
                msg("{path} is {value}, not a whole number", path=path, value=describe_node(node)),
                msg("write {bounds}", bounds=self.bounds),
            )
            return None
        if not self.low <= int(text) <= self.high:
            report.say(
                mark_of(node),
                msg("{path} is {text}, which is out of range", path=path, text=text),
                msg("write {bounds}", bounds=self.bounds),
            )
            return None
        return int(text)

    @property
    def bounds(self) -> str:
        return msg("a whole number from {low} to {high}", low=self.low, high=self.high)


@dataclass(frozen=True)
class ListOf:
    """A list of items of one shape. The result is a tuple of `LocatedValue`, without the invalid items."""

    item: "Shape"
    least: int = 0

    def read(self, node: Node, report: ProblemCollector, path: str) -> tuple[LocatedValue, ...] | None:
        if not isinstance(node, SequenceNode):
            remedy = (
                msg("write [{value}]", value=node.value)
                if isinstance(node, ScalarNode) and node.tag != NULL
                else msg("write [a, b]")
            )
            if isinstance(node, MappingNode):
                remedy = msg("put it in brackets, [{key: value}], or a '- ' before it")
            report.say(
                mark_of(node), msg("{path} is {value}, not a list", path=path, value=describe_node(node)), remedy
            )
            return None
        if len(node.value) < self.least:
            report.say(mark_of(node), msg("{path} is an empty list", path=path), msg("add at least one item"))
            return None
        items = []
        for child in node.value:
            value = self.item.read(child, report, path)
            if value is not None:
                items.append(LocatedValue(value, mark_of(child), mark_of(child)))
        return tuple(items)


@dataclass(frozen=True)
class ListOrWord(ListOf):
    """A non-empty list, or one keyword that means "all". The keyword is read as the empty tuple."""

    word: str = ""

    def read(self, node: Node, report: ProblemCollector, path: str) -> tuple[LocatedValue, ...] | None:
        if isinstance(node, ScalarNode) and node.value.lower() == self.word:
            return ()
        return super().read(node, report, path) or None


@dataclass(frozen=True)
class ScalarOrList(Scalar):
    """A single value, or a non-empty list of them. Both are read as a list, which one invalid item makes invalid."""

    def read(self, node: Node, report: ProblemCollector, path: str) -> Any:
        if not isinstance(node, SequenceNode):
            node = SequenceNode("", [node], node.start_mark, node.end_mark)
        items = ListOf(Scalar(self.kind), least=1).read(node, report, path)
        return items if items and len(items) == len(node.value) else None


@dataclass(frozen=True)
class Key:
    """One key of a section. `what` is its description, and `without` describes its default."""

    shape: "Shape"
    required: bool = False
    what: str = ""
    without: str = ""
    since: int = 1


#: Common synonyms, each with the key to suggest in any section that has that key.
_KEY_SYNONYMS = {
    "timeout": "within",
    "interval": "every",
    "host": "server",
    "server": "host",
    "address": "host",
    "command": "run",
    "script": "run",
    "from": "sender",
}


@dataclass(frozen=True)
class Section:
    """A mapping with fixed keys. `meant` maps the names that other products use to these keys.

    Exactly one of the keys in `one_of` must be set. `since` is the format of a type, if this is the section of one.
    """

    keys: Mapping[str, Key]
    meant: Mapping[str, str] = field(default_factory=dict)
    one_of: tuple[str, ...] = ()
    since: int = 1

    def read(self, node: Node, report: ProblemCollector, path: str) -> ParsedSection | None:
        pairs = read_mapping(node, report, path, msg("with {keys}", keys=", ".join(self.keys)))
        if pairs is None:
            return None
        record = ParsedSection(mark_of(node))
        rests = values_split_at_comma(node)
        for key, key_mark, child in pairs:
            record.names[key] = key_mark
            known = self.keys.get(key)
            if known is None:
                remedy = QUOTE_COMMAS if child in rests else self.remedy(key, report, path)
                report.say(key_mark, msg("unknown key {key} in {path}", key=_describe_text(key), path=path), remedy)
                continue
            report.require_format(known.since, join_key_path(path, key))
            value = known.shape.read(child, report, join_key_path(path, key))
            if value is not None:
                record[key] = LocatedValue(value, mark_of(child), key_mark)
        for key, known in self.keys.items():
            if known.required and key not in record.names:
                report.say(
                    record.mark,
                    msg("{path} has no {key}", path=path, key=quoted(key)),
                    msg("add '{key}: …'", key=key),
                )
        chosen = [key for key in self.one_of if key in record.names]
        if self.one_of and not chosen:
            report.say(
                record.mark,
                msg("{path} has no {keys}", path=path, keys=join(msg(" or "), map(quoted, self.one_of))),
                msg("add one of them"),
            )
        elif chosen[1:]:
            report.say(
                record.names[chosen[1]],
                msg("{path} has both '{first}' and '{second}'", path=path, first=chosen[0], second=chosen[1]),
                msg("remove one of them"),
            )
        return record

    def remedy(self, key: str, report: ProblemCollector, path: str) -> str:
        """Return the remedy for an unknown key, with a suggestion if there is a likely one."""
        if key in self.meant:
            return msg("did you mean '{near}'? {allowed}", near=self.meant[key], allowed=allowed_keys_hint(self.keys))
        synonym = _KEY_SYNONYMS.get(key, key)
        for likely in (synonym, f"{key}s", f"{synonym}s"):
            if likely in self.keys:
                return msg("did you mean '{near}'? {allowed}", near=likely, allowed=allowed_keys_hint(self.keys))
        if key in report.elsewhere():
            places = report.elsewhere()[key]
            choices = places.parts if isinstance(places, Message) else ()
            place = next((each for each in choices if path.endswith(f".{each}")), places)
            whole = msg("{place} of the whole cluster", place=place) if path.endswith(f".{place}") else place
            return msg("it belongs in {place}; {allowed}", place=whole, allowed=allowed_keys_hint(self.keys))
        near = closest_match(key, self.keys)
        return (msg("did you mean '{near}'? ", near=near) if near else "") + allowed_keys_hint(self.keys)


@dataclass(frozen=True)
class Named:
    """A mapping whose keys are names that the operator chooses."""

    item: "Shape"
    least: int = 0
    names: type[Field] = Name

    def read(self, node: Node, report: ProblemCollector, path: str) -> ParsedSection | None:
        pairs = read_mapping(node, report, path, msg("of names"))
        if pairs is None:
            return None
        record = ParsedSection(mark_of(node))
        if len(pairs) < self.least:
            report.say(record.mark, msg("{path} is empty", path=path), msg("add at least one entry"))
        for key, key_mark, child in pairs:
            try:
                report.require_format(self.names.parse(key).since, join_key_path(path, key))
            except BadValue as error:
                report.say(key_mark, msg("{path}: {what}", path=path, what=error.what), error.remedy)
                continue
            record.names[key] = key_mark
            value = self.item.read(child, report, join_key_path(path, key))
            if value is not None:
                record[key] = LocatedValue(value, mark_of(child), key_mark)
        return record


@dataclass(frozen=True)
class Assignments(Named):
    """A mapping that is read like a list of `Assignment`. It is sorted, because its order has no meaning."""

    kind: type[Assignment] = Assignment

    def read(self, node: Node, report: ProblemCollector, path: str) -> Any:
        record = super().read(node, report, path)
        if record is None:
            return None
        entries = sorted(record.items(), key=lambda entry: entry[0])
        return tuple(LocatedValue(self.kind(f"{name}={found.value}"), found.key, found.key) for name, found in entries)


@dataclass(frozen=True)
class Typed:
    """A section whose keys depend on its key `type`."""

    kinds: Mapping[str, Section]

    def read(self, node: Node, report: ProblemCollector, path: str) -> ParsedSection | None:
        pairs = read_mapping(node, report, path, msg("with 'type'"))
        if pairs is None:
            return None
        kind = next((child for key, _, child in pairs if key == "type"), None)
        if kind is None:
            report.say(
                mark_of(node),
                msg("{path} has no 'type'", path=path),
                msg("add 'type: …', one of {kinds}", kinds=", ".join(self.kinds)),
            )
            return None
        if not isinstance(kind, ScalarNode) or kind.value not in self.kinds:
            self.refuse(kind, report, path)
            return None
        try:
            section = self.kinds[kind.value]
        except SundogError as error:
            report.say(mark_of(kind), msg("{path}: {what}", path=path, what=error.what), error.remedy)
            return None
        report.require_format(section.since, join_key_path(path, "type"), kind.value)
        return section.read(node, report, path)

    def refuse(self, kind: Node, report: ProblemCollector, path: str) -> None:
        near = closest_match(kind.value, self.kinds) if isinstance(kind, ScalarNode) else ""
        report.say(
            mark_of(kind),
            msg("{path}: unknown type {value}", path=path, value=describe_node(kind)),
            (msg("did you mean '{near}'? ", near=near) if near else "")
            + msg("known types are {kinds}", kinds=", ".join(self.kinds)),
        )


@dataclass(frozen=True)
class Switch:
    """A section, or a YAML boolean: `off` is read as OFF, and `on` as the section with its defaults."""

    section: Section
    word_since: int = 1

    def read(self, node: Node, report: ProblemCollector, path: str) -> ParsedSection | str | None:
        if isinstance(node, ScalarNode):
            report.require_format(self.word_since, path, node.value)
            if node.value.lower() in ("off", "no", "false"):
                return OFF
            if node.value.lower() in ("on", "yes", "true"):
                return ParsedSection(mark_of(node))
            report.say(
                mark_of(node),
                msg("{path} is {value}, neither off nor a mapping", path=path, value=describe_node(node)),
                msg("write off, or {{{keys}}}", keys=", ".join(f"{key}: …" for key in self.section.keys)),
            )
            return None
        return self.section.read(node, report, path)


@dataclass(frozen=True)
class OnOff:
    """`on` or `off`, in any of YAML's spellings. The result is OFF or "on"."""

    def read(self, node: Node, report: ProblemCollector, path: str) -> str | None:
        word = node.value.lower() if isinstance(node, ScalarNode) else ""
        if word in ("off", "no", "false", "on", "yes", "true"):
            return OFF if word in ("off", "no", "false") else "on"
        report.say(
            mark_of(node),
            msg("{path} is {value}, neither on nor off", path=path, value=describe_node(node)),
            msg("write on or off"),
        )
        return None


Shape = Scalar | Integer | ListOf | Section | Named | Typed | Switch | OnOff


def _without_rests_of_secrets(node: MappingNode, report: ProblemCollector, path: str) -> Iterator[tuple[Node, Node]]:
    """Yield the entries, except what YAML makes of a secret with commas, as in {password_file: ab,cd}."""
    rests = values_split_at_comma(node)
    follows_secret = False
    previous_end = 0
    for key, value in node.value:
        name, colon, _ = key.value.partition(":") if isinstance(key, ScalarNode) else ("", "", "")
        is_own_entry = colon and key.start_mark.index > previous_end + 1  # only the space after its colon is missing
        previous_end = value.end_mark.index
        if follows_secret and value in rests and not is_own_entry:
            report.say(mark_of(key), msg("unknown key {key} in {path}", key=quoted("…"), path=path), QUOTE_COMMAS)
            continue
        follows_secret = bool(
            rests and (re.search(_SECRET_KEY, join_key_path(path, name)) or re.search(_INLINE_SECRET_KEY, name))
        )
        yield key, value


def read_mapping(
    node: Node, report: ProblemCollector, path: str, expected: str
) -> list[tuple[str, SourcePosition, Node]] | None:
    """Return the entries of a mapping, each key once. If the node is not a mapping, report that and return None."""
    if not isinstance(node, MappingNode):
        report.say(
            mark_of(node),
            msg(
                "{path} is {value}, not a mapping {expected}",
                path=path,
                value=describe_node(node, path),
                expected=expected,
            ),
            msg("write 'key: value' below it"),
        )
        return None
    first: dict[str, SourcePosition] = {}
    pairs: list[tuple[str, SourcePosition, Node]] = []
    for key, value in _without_rests_of_secrets(node, report, path):
        mark = mark_of(key)
        if isinstance(key, ScalarNode) and ":" in key.value and is_plain(key, TEXT) and is_plain(value, NULL):
            # YAML reads {type:zone} as a key without a value. Report it, and continue with the intended key and value.
            name, _, rest = key.value.partition(":")
            shown = _hide_secret(rest, join_key_path(path, name))
            entry = f"{name}:{shown}"
            report.say(
                mark,
                msg("{path}: no space after the colon in {entry}", path=path, entry=quoted(entry)),
                msg("write {name}: {shown}", name=name, shown=shown.lstrip()),
            )
            key, value = (ScalarNode(TEXT, text, key.start_mark, key.end_mark) for text in (name, rest.lstrip()))
        if not isinstance(key, ScalarNode) or is_plain(key, BOOL, NULL):
            report.say(
                mark,
                msg("{path} has a key that is {value}", path=path, value=describe_node(key)),
                msg("put the key in quotes, if it is meant as text"),
            )
        elif key.value in first:
            report.say(
                mark,
                msg(
                    "{path} has {key} twice, first on line {line}",
                    path=path,
                    key=quoted(key.value),
                    line=first[key.value].line,
                ),
                msg("keep one of them"),
            )
        else:
            first[key.value] = mark
            pairs.append((key.value, mark, value))
    return pairs


def join_key_path(path: str, key: str) -> str:
    return key if path is TOP else f"{path}.{key}"


def allowed_keys_hint(keys: Mapping[str, Key]) -> str:
    return msg("allowed here: {keys}", keys=", ".join(keys))


def closest_match(word: str, known: Sequence[str] | Mapping[str, Any]) -> str:
    """Return the known word that is most similar to `word`, or an empty string if none is close."""
    import difflib

    close = difflib.get_close_matches(word[:60].lower().replace("-", "_"), [k.replace("-", "_") for k in known], 1, 0.6)
    return next((k for k in known if close and k.replace("-", "_") == close[0]), "")
