"""The findings of a wizard, each of which belongs to one of its fields."""

from collections.abc import Mapping, Sequence
from typing import Any

from sundog.config.fields import BadValue, Field
from sundog.config.install import FILE
from sundog.config.validation_errors import ERROR, RISK, WARNING
from sundog.config.yaml_editor import Step
from sundog.console.builder.wizards.finding_texts import SENTENCES

#: The field of a finding that only the review shows.
REVIEW = "review"
#: The exceptions that are raised when a JSON value has the wrong shape.
SHAPE_ERRORS = (AttributeError, LookupError, TypeError, ValueError)
#: The field that fills each part of the configuration. A file other than cluster.yaml has its name as its path.
FieldPaths = Mapping[tuple[Step, ...], str]


class Findings:
    """Every finding has a `text` and a `remedy`. A wizard's own finding also has a `code` and its `fields`."""

    def __init__(self) -> None:
        self.entries: list[dict[str, Any]] = []

    def refuse(self, field: str, code: str, **fields: str) -> None:
        self._add_code(field, ERROR, code, fields)

    def warn(self, field: str, code: str, **fields: str) -> None:
        self._add_code(field, WARNING, code, fields)

    def add_risk(self, text: str, remedy: str) -> None:
        """Add a risk to the review, unless the validation has found it too."""
        if all(entry["text"] != text for entry in self.entries):
            self._add_sentence(REVIEW, RISK, text, remedy)

    def withdraw(self, text: str) -> None:
        self.entries[:] = [entry for entry in self.entries if entry["text"] != text]

    def has_error(self, field: str | None = None) -> bool:
        return any(entry["severity"] == ERROR and field in (None, entry["field"]) for entry in self.entries)

    def require(self, field: str, text: str, kind: type[Field] = Field) -> str:
        """Return the text of a field that needs a value, or "" after a finding if it is empty or not of that kind."""
        if not text:
            self.refuse(field, "required")
            return ""
        try:
            return str(kind.parse(text)) if kind is not Field else text
        except BadValue as error:
            self._add_sentence(field, ERROR, error.what, error.remedy)
            return ""

    def add_problems(self, problems: Sequence[Mapping[str, Any]], paths: FieldPaths) -> None:
        """Add the problems of `drafts.check_draft`, except those that follow from an error that is listed already.

        A warning about another part of the configuration is left out.
        """
        refused = {entry["field"] for entry in self.entries if entry["severity"] == ERROR}
        for problem in problems:
            field = _find_field(problem["path"] if problem["file"] == FILE else [problem["file"]], paths)
            # A risk follows from the cluster as a whole, and no single answer removes it.
            if problem["severity"] == (ERROR if field is None else RISK):
                field = REVIEW
            if field is not None and field not in refused and not (refused and field == REVIEW):
                self._add_sentence(field, problem["severity"], problem["text"], problem["remedy"])

    def _add_code(self, field: str, severity: str, code: str, fields: Mapping[str, str]) -> None:
        text = SENTENCES[code].format(**fields)
        entry = {"field": field, "severity": severity, "text": text, "remedy": "", "code": code, "fields": fields}
        if entry not in self.entries:
            self.entries.append(entry)

    def _add_sentence(self, field: str, severity: str, text: str, remedy: str) -> None:
        self.entries.append({"field": field, "severity": severity, "text": text, "remedy": remedy})


def _find_field(path: Sequence[Step], paths: FieldPaths) -> str | None:
    prefixes = (tuple(path[:length]) for length in range(len(path), 0, -1))
    return next((paths[prefix] for prefix in prefixes if prefix in paths), None)


def split_list(text: str) -> list[str]:
    """Return the items of an answer that is a list. Commas, semicolons and white space separate them."""
    return list(dict.fromkeys(text.replace(",", " ").replace(";", " ").split()))
