"""The state of a conversion: the configuration so far, the files that go with it, and the notes for the operator."""

import re
from typing import Any, NamedTuple

from sundog.clusterpro.importer.behaviour import MonitorComparison
from sundog.clusterpro.importer.elements import CHANGED, Element, KeyPath, Outcome
from sundog.clusterpro.importer.errors import InputFault
from sundog.clusterpro.importer.options import ImportOptions
from sundog.clusterpro.importer.source import Source
from sundog.clusterpro.importer.yaml_writer import ItemLines, format_duration
from sundog.clusterpro.object_kinds import label_kind
from sundog.config.fields import quoted
from sundog.messages import msg
from sundog.text import clean, printable, shorten

#: Stands in cluster.yaml for a value that a person must supply.
PLACEHOLDER = "<TODO>"
#: The kinds of notes.
TODO = "todo"  # do not apply the configuration before a person has dealt with this
ASSUMED = "assumed"  # a value that neither clp.conf nor the operator gave
SAFETY = "safety"  # a rule of Sundog's that the site did not have, or that the import has turned off
STEP = "step"  # a command for the cut-over
MAX_COMMENT_LENGTH = 255


class Note(NamedTuple):
    """Something that the operator must know. It concerns `element` of clp.conf, and `target` in cluster.yaml."""

    kind: str
    code: str
    element: Element
    target: KeyPath
    text: str
    action: str


class Draft:
    """The sections of the conversion add to this object in turn."""

    def __init__(self, source: Source, root: Element, options: ImportOptions) -> None:
        self.source = source
        self.root = root
        self.options = options
        self.config: dict[str, Any] = {}
        self.comments: dict[KeyPath, list[str]] = {}
        self.origins: dict[KeyPath, Element] = {}
        self.notes: list[Note] = []
        self.comparisons: list[MonitorComparison] = []
        self.follow_up_errors: list[KeyPath] = []  # keys that are invalid only because of a to-do elsewhere
        self.faults: list[InputFault] = []
        self.files: dict[str, bytes] = {}  # those that travel with cluster.yaml
        self.file_outcomes: dict[str, Outcome] = {}  # by the name in the input
        self.neighbour_names: dict[str, str] = {}  # the new name of each file in the folder of a copied script
        self.secrets: dict[str, str | None] = {}  # None for a password that is not known
        self.nodes: dict[str, str] = {}  # the node of each server, in order of priority
        self.is_recovery_disabled = False

    @property
    def is_single(self) -> bool:
        return len(self.nodes) == 1

    def set(self, path: KeyPath, value: Any, origin: Element | None = None) -> None:
        section = self.config
        for key in path[:-1]:
            section = section.setdefault(key, {})
        section[path[-1]] = value
        if origin is not None:
            self.origins[path] = origin

    def get(self, path: KeyPath, default: Any = None) -> Any:
        value: Any = self.config
        for key in path:
            if not isinstance(value, dict) or key not in value:
                return default
            value = value[key]
        return value

    def add_item(self, path: KeyPath, key: str, value: Any) -> None:
        """Add an item to a list that has one item on each line."""
        if self.get(path) is None:
            self.set(path, ItemLines())
        self.set((*path, key), value)

    def add_comment(self, path: KeyPath, text: str) -> None:
        self.comments.setdefault(path, []).append(text)

    def add_note(self, kind: str, code: str, element: Element, target: KeyPath, text: str, action: str) -> None:
        self.notes.append(Note(kind, code, element, target, text, action))

    def add_todo(self, code: str, element: Element, target: KeyPath, text: str, action: str) -> None:
        """Leave the element to a person."""
        element.mark_unsupported(text, action)
        self.add_note(TODO, code, element, target, text, action)

    def add_difference(self, element: Element, target: KeyPath = ()) -> None:
        """Leave to a person the change that the element is marked with, because it alters what the cluster does."""
        outcome = element.outcome
        assert outcome is not None
        if outcome.is_harmless:
            outcome = outcome._replace(action=msg("check that the site can accept this"), is_harmless=False)
            element.outcome = outcome
        text = msg("{path}; {text}", path=element.path, text=outcome.text)
        self.add_note(TODO, "behaves-differently", element, outcome.target or target, text, outcome.action)

    def add_fault(self, code: str, element: Element, text: str, remedy: str) -> None:
        """Record a reason to refuse the input. The conversion continues, so that one run finds all of them."""
        self.faults.append(
            InputFault(code, element.line, element.column, msg("{path}: {text}", path=element.path, text=text), remedy)
        )

    def read_number(self, element: Element, default: int, most: int = 999_999_999) -> int:
        """Return the element's whole number, or `default` if the file is silent."""
        if not element.text:
            return default
        if re.fullmatch(r"[0-9]{1,12}", element.text) and int(element.text) <= most:
            return int(element.text)
        text = msg("{value} is not a whole number from 0 to {most}", value=quoted(element.text), most=most)
        self.add_fault("not-a-number", element, text, msg("write the number that the cluster uses"))
        return default

    def read_switch(self, element: Element, default: bool) -> bool:
        return bool(self.read_number(element, default, most=1))

    def copy_text(self, element: Element, path: KeyPath, default: str = "") -> None:
        """Copy a value as it is. The final validation finds one that Sundog does not accept."""
        if element.text or default:
            self.set(path, element.text or default, element)
        element.mark_carried(path)

    def copy_required(self, element: Element, path: KeyPath, what: str) -> None:
        """Copy a value that has no default."""
        if element.text:
            self.copy_text(element, path)
        else:
            self.set(path, PLACEHOLDER)
            self.add_todo(
                "missing-value", element, path, msg("clp.conf does not give {what}", what=what), msg("fill it in")
            )

    def copy_number(self, element: Element, path: KeyPath, default: int, least: int, most: int) -> int:
        """Copy a number, or NEC's default, limited to the range that Sundog allows. Return the result."""
        number = self.read_number(element, default)
        limited = min(max(number, least), most)
        self.set(path, limited, element)
        if limited == number:
            element.mark_carried(path)
        else:
            element.mark_changed(
                path,
                msg(
                    "{number} became {limited}, because Sundog allows {least} to {most}",
                    number=number,
                    limited=limited,
                    least=least,
                    most=most,
                ),
            )
            self.add_difference(element)
        return limited

    def copy_seconds(self, element: Element, path: KeyPath, default: int, least: int, most: int) -> int:
        seconds = self.copy_number(element, path, default, least, most)
        self.set(path, format_duration(seconds))
        return seconds

    def record_name(self, element: Element, path: KeyPath, kind: str, **fields: Any) -> None:
        """Account for the name and comment of an object, and list the name in `clusterpro.KIND`."""
        entry = {"name": display_name(element.key), **fields}
        comment = self.copy_comment(element, path)
        self.add_item(("clusterpro", kind), element.key, {**entry, "comment": comment} if comment else entry)
        if element.key == path[-1]:
            element.mark_carried(path)
        else:
            element.mark_changed(
                path, msg("the name is {name}; the clp commands still accept the old one", name=path[-1])
            )
        self.origins.setdefault(path, element)

    def copy_comment(self, owner: Element, path: KeyPath) -> str:
        element = owner.child("comment")
        comment = clean(element.text, MAX_COMMENT_LENGTH)
        if comment:
            self.add_comment(path, comment)
        element.mark_carried(path, msg("as a comment"))
        if len(element.text) > MAX_COMMENT_LENGTH:
            element.outcome = Outcome(
                CHANGED,
                path,
                msg("the comment is cut to {max_comment_length} characters", max_comment_length=MAX_COMMENT_LENGTH),
            )
        return comment

    def index_by_name(self, elements: list[Element], what: str, most: int) -> dict[str, Element]:
        """Return the elements by name. One without a name, or with a name that was seen before, is a fault."""
        singular, plural = label_kind(what)
        found: dict[str, Element] = {}
        for element in elements:
            if not element.key:
                self.add_fault(
                    "no-name", element, msg("the {kind} has no name", kind=singular), msg("add the attribute name")
                )
            elif element.key in found:
                text = msg("line {line} has a {kind} of the same name", line=found[element.key].line, kind=singular)
                self.add_fault("duplicate-name", element, text, msg("remove or rename one of them"))
            elif len(found) == most:
                self.add_fault(
                    "too-large",
                    element,
                    msg("there are more than {most} {kinds}", most=most, kinds=plural),
                    msg("split the cluster"),
                )
                break
            else:
                found[element.key] = element
        return found

    def list_typed(self, section: str) -> list[Element]:
        """Return the named elements of a section such as `resource`, in which the tag of an element is its type."""
        found = []
        for parent in self.root.all(section):
            if not parent.children and not parent.text:
                parent.mark_carried(text=msg("it is empty"))
            for element in parent.children:
                if element.tag == "types":
                    element.mark_carried(text=msg("it only lists a type that is in use"))
                elif element.key:
                    found.append(element)
        return found


def display_name(name: str) -> str:
    """Return a name from clp.conf in a form that is safe in a sentence."""
    return shorten(printable(name), MAX_COMMENT_LENGTH)
