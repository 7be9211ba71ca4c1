"""The report of an import: what became of every element and file, and what is left for the operator."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from sundog.clusterpro.importer.behaviour import MonitorComparison, pad
from sundog.clusterpro.importer.draft import ASSUMED, SAFETY, STEP, TODO, Draft, Note
from sundog.clusterpro.importer.elements import CARRIED_OVER, CHANGED, NOT_SUPPORTED, Element, KeyPath, Outcome
from sundog.config.validation_errors import ERROR, Problem
from sundog.messages import join, msg, msg_in, msg_plural
from sundog.text import clean, printable

STATUSES = (CARRIED_OVER, CHANGED, NOT_SUPPORTED)
UNKNOWN = Outcome(
    NOT_SUPPORTED,
    text=msg("the importer does not know this setting, or it repeats an earlier one"),
    action=msg("look it up in NEC's reference guide, and check whether the site depends on it"),
)
_MAX_VALUE_LENGTH = 80
_STATUS_LABELS = {CARRIED_OVER: msg("carried over"), CHANGED: msg("changed"), NOT_SUPPORTED: msg("not supported")}
_HEADINGS = {SAFETY: msg("Where Sundog behaves differently"), ASSUMED: msg("Assumed"), TODO: msg("Needs a person")}


class ReportEntry(NamedTuple):
    """One element of clp.conf, or one file with the line 0. `value` is None where it may be confidential."""

    path: str
    line: int
    column: int
    status: str
    value: str | None
    target: str
    target_line: int | None
    text: str
    action: str
    is_known: bool


class ReportNote(NamedTuple):
    """A note with its positions: `line` in clp.conf, and `target_line` in cluster.yaml."""

    kind: str
    code: str
    path: str
    line: int
    target: str
    target_line: int | None
    text: str
    action: str


class ImportReport(NamedTuple):
    source: str
    encoding: str
    elements: Sequence[ReportEntry]
    files: Sequence[ReportEntry]
    notes: Sequence[ReportNote]
    problems: Sequence[Problem]  # what `sundog check` finds in the result
    monitors: Sequence[MonitorComparison] = ()

    @property
    def is_valid(self) -> bool:
        return all(problem.severity != ERROR for problem in self.problems)

    @property
    def is_ready(self) -> bool:
        """Whether the result can be applied without a person's work."""
        return self.is_valid and not self.notes_of(TODO)

    def notes_of(self, kind: str) -> list[ReportNote]:
        return [note for note in self.notes if note.kind == kind]

    def count_statuses(self) -> dict[str, int]:
        return {status: sum(entry.status == status for entry in self.elements) for status in STATUSES}

    def plain(self) -> dict[str, Any]:
        """Return the report as a dictionary for JSON output."""
        kinds = {"todo": TODO, "assumed": ASSUMED, "safety": SAFETY, "steps": STEP}
        return {
            "ok": self.is_ready,
            "valid": self.is_valid,
            "source": self.source,
            "encoding": self.encoding,
            "counts": self.count_statuses(),
            **{field: [note._asdict() for note in self.notes_of(kind)] for field, kind in kinds.items()},
            "problems": [problem.plain() for problem in self.problems],
            "monitors": [monitor.plain() for monitor in self.monitors],
            "elements": [entry._asdict() for entry in self.elements],
            "files": [entry._asdict() for entry in self.files],
        }

    def format(self, translate: Callable[[str], str] = str) -> str:
        """Return the report as text. It ends with what matters most, which stays on the screen."""
        lines = [
            translate(msg("Import of {source} ({encoding})", source=self.source, encoding=self.encoding)),
            "",
            _format_row(translate(msg("LINE")), translate(msg("STATUS")), translate(msg("ELEMENT"))),
        ]
        previous = None
        for entry in (*self.elements, *self.files):
            lines.append(_format_entry(entry, translate))
            is_file_with_action = not entry.line and entry.action
            if is_file_with_action or ((entry.text, entry.action) != previous and (entry.text or entry.action)):
                lines.append(" " * 24 + translate(join("; ", filter(None, (entry.text, entry.action)))))
            previous = (entry.text, entry.action)
        if self.monitors:
            lines += ["", translate(msg("What each monitor does when its check fails:"))]
            lines += [line for monitor in self.monitors for line in ("", *monitor.format(translate))]
        findings = ["  " + translate(str(problem)) for problem in self.problems if problem.severity != ERROR]
        if findings:
            lines += ["", translate(msg("Warnings and risks from 'sundog check':")), *findings]
        for kind, heading in _HEADINGS.items():
            if self.notes_of(kind):
                lines += [
                    "",
                    f"{translate(heading)}:",
                    *(line for note in self.notes_of(kind) for line in self._format_note(note, translate)),
                ]
        if self.notes_of(STEP):
            lines += ["", translate(msg("Commands for the cut-over, to run in the folder of cluster.yaml:"))]
            for note in self.notes_of(STEP):
                lines += [
                    f"  {translate(note.text)}:",
                    f"    {note.action}",
                ]
        return "\n".join(map(printable, [*lines, "", *map(translate, self._format_summary())]))

    def _format_note(self, note: ReportNote, translate: Callable[[str], str]) -> list[str]:
        places = [f"{self.source}:{note.line}"] if note.path != "/root" else []
        places += [f"cluster.yaml:{note.target_line}"] if note.target_line else []
        return [
            f"  * {', '.join(places)}{': ' if places else ''}{translate(note.text)}",
            "    " + translate(msg("To do: {action}", action=note.action)),
        ]

    def _format_summary(self) -> list[str]:
        counts = self.count_statuses()
        totals = msg(
            "{count} elements: {carried} carried over, {changed} changed, {unsupported} not supported",
            count=len(self.elements),
            carried=counts[CARRIED_OVER],
            changed=counts[CHANGED],
            unsupported=counts[NOT_SUPPORTED],
        )
        unknown = sum(not entry.is_known for entry in self.elements)
        verdict = (
            msg("cluster.yaml passes 'sundog check'")
            if self.is_valid
            else msg("cluster.yaml does not pass 'sundog check' yet")
        )
        todo = len(self.notes_of(TODO))
        if unknown:
            totals = msg("{totals} ({unknown} of them unknown)", totals=totals, unknown=unknown)
        if todo:
            remaining = msg_plural(
                "{count} item needs a person, marked TODO", "{count} items need a person, marked TODO", todo
            )
            verdict = join("; ", (verdict, remaining))
        return [totals, verdict, msg("docs/from-clusterpro.md describes the cut-over and the way back")]


def _format_entry(entry: ReportEntry, translate: Callable[[str], str]) -> str:
    value = f" = {entry.value}" if entry.value else ""
    target = f"  ->  {entry.target}" if entry.target else ""
    line = str(entry.line) if entry.line else translate(msg_in("in place of a line number", "file"))
    return _format_row(line, translate(_STATUS_LABELS[entry.status]), f"{entry.path}{value}{target}")


def _format_row(line: str, status: str, element: str) -> str:
    indent = pad(line, 5).removeprefix(line)
    return f"{indent}{line}  {pad(status, 13)}  {element}"


def build_report(
    draft: Draft, encoding: str, line_of: Mapping[KeyPath, int], problems: Sequence[Problem]
) -> ImportReport:
    def entry(path: str, line: int, column: int, value: str | None, outcome: Outcome) -> ReportEntry:
        target = outcome.target
        return ReportEntry(
            path=path,
            line=line,
            column=column,
            status=outcome.status,
            value=value,
            target=".".join(target) if target[:1] != ("scripts",) else target[-1],
            target_line=line_of.get(nearest_key(target, line_of)),
            text=outcome.text,
            action=outcome.action,
            is_known=outcome is not UNKNOWN,
        )

    def note(note: Note) -> ReportNote:
        target_line = line_of.get(nearest_key(note.target, line_of))
        element, target = note.element, ".".join(note.target)
        return ReportNote(note.kind, note.code, element.path, element.line, target, target_line, note.text, note.action)

    elements = [
        entry(element.path, element.line, element.column, _public_value(element), outcome)
        for element, outcome in _list_outcomes(draft.root)
    ]
    files = [entry(printable(name), 0, 0, None, outcome) for name, outcome in sorted(draft.file_outcomes.items())]
    notes = [note(found) for found in draft.notes]
    monitors = sorted(draft.comparisons, key=lambda monitor: monitor.line)
    return ImportReport(printable(draft.source.name), encoding, elements, files, notes, problems, monitors)


def nearest_key(path: KeyPath, existing: Mapping[KeyPath, object]) -> KeyPath:
    """Return `path`, or the nearest section above it that is in `existing`."""
    while path and path not in existing:
        path = path[:-1]
    return path


def _public_value(element: Element) -> str | None:
    return clean(element.text, _MAX_VALUE_LENGTH) if element.is_public else None


def _list_outcomes(element: Element) -> Iterator[tuple[Element, Outcome]]:
    """Yield every element with its outcome. One that only holds others is summed up from theirs."""
    below = [found for child in element.children for found in _list_outcomes(child)]
    statuses = {outcome.status for _, outcome in below}
    if element.outcome is not None:
        yield element, element.outcome
    elif all(outcome is UNKNOWN for _, outcome in below):
        yield element, UNKNOWN
    else:
        yield element, Outcome(statuses.pop() if len(statuses) == 1 else CHANGED)
    yield from below
