"""Reads the output of `zfs list` and `zfs get` so that no value can forge a row.

zfs prints a value as it is, with its tabs and line breaks (zfs_main.c, print_dataset). The root of a zone chooses the
mount points, share options, key locations and user properties of its datasets, and can thus print what looks like the
row of any other dataset. Names cannot hold such characters (zfs_namecheck.c), and neither can numbers and keywords.

The reader therefore asks for each column of free text twice: at the start of the row, and in its own place. Take the
first line break in a row's values. It ends two lines, and the second of them has more tabs than the first, because more
columns precede it. So if every line has the right number of tabs, no value has a line break, or a tab. That costs no
further command, and compares no two listings between which a dataset could change.

Otherwise the reader lists the names alone, and then gets their values with a random property after each. zfs prints
that property's name, which marks the end of the value. A zone cannot see the name, and so cannot print it.
"""

import os
import re
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from sundog.system._answers import is_cut_off
from sundog.system.run import CommandFailed, CommandResult, Run

ZFS = "/usr/sbin/zfs"
#: Their values are names, numbers or keywords. Any other property counts as free text.
PLAIN_PROPERTIES = frozenset(
    {"name", "origin", "clones", "encryptionroot", "receive_resume_token"}
    | {"available", "referenced", "used", "usedbysnapshots", "written", "quota"}
    | {"creation", "createtxg", "guid", "userrefs", "inconsistent"}
    | {"canmount", "encryption", "keystatus", "mounted", "readonly", "sync", "type", "zoned"}
)
#: These keep a command's arguments within the limits of every host.
NAMES_PER_COMMAND = 400
PROPERTIES_PER_COMMAND = 100
_GET_FIELDS = ("name", "property", "source", "value")
_USAGE_ERROR = 2

Row = tuple[str, ...]


class Listing(NamedTuple):
    """`result` lacks the standard output, so that no value is taken for an error message.

    A command that has failed for one operand still has the rows of the others.
    """

    rows: list[Row]
    result: CommandResult

    def checked_rows(self) -> list[Row]:
        """Raises CommandFailed."""
        if not self.result.ok:
            raise CommandFailed(self.result)
        return self.rows

    @property
    def values(self) -> list[str]:
        """The first column."""
        return [row[0] for row in self.rows]


class _Query(NamedTuple):
    options: list[str]  # the subcommand and its options, up to and including -o
    columns: list[str]
    operands: list[str]  # for `get`, the first is the list of properties

    @property
    def is_get(self) -> bool:
        return self.options[0] == "get"

    @property
    def text_columns(self) -> list[str]:
        if not self.is_get:
            return [column for column in self.columns if column not in PLAIN_PROPERTIES]
        is_plain = "value" not in self.columns or PLAIN_PROPERTIES.issuperset(self.operands[0].split(","))
        return [] if is_plain else ["value"]

    @property
    def is_exact(self) -> bool:
        return any(re.fullmatch("-[A-Za-z]*p[A-Za-z]*", word) for word in self.options)

    def accepts_source(self, source: str) -> bool:
        if not self.is_get or "-s" not in self.options:
            return True
        kind = "none" if source == "-" else source.partition(" ")[0]
        return kind in self.options[self.options.index("-s") + 1].split(",")


def read_listing(run: Run, *arguments: str, timeout_s: float) -> Listing:
    """Run `zfs list` or `zfs get`, and return a row with the exact values for each dataset or property.

    The arguments must have -H, and -o as the last option. Raises CommandNotRun.
    """
    place = arguments.index("-o") + 1
    query = _Query(list(arguments[:place]), arguments[place].split(","), list(arguments[place + 1 :]))
    repeated = query.text_columns
    rows, result = _read_lines(run, query, [*repeated, *query.columns], timeout_s)
    # Oracle does not document that a column may be repeated.
    is_refused = result.rc == _USAGE_ERROR and "invalid property" not in result.err
    if repeated and (rows is None or is_refused):
        return _read_with_end_marks(run, query, timeout_s)
    return _make_listing(rows, result, skipped_columns=len(repeated))


def _read_lines(
    run: Run, query: _Query, columns: Sequence[str], timeout_s: float
) -> tuple[list[Row] | None, CommandResult]:
    """Return each line as a row, or None if one has the wrong number of columns."""
    result = run([ZFS, *query.options, ",".join(columns), *query.operands], timeout_s=timeout_s)
    if is_cut_off(result) or not result.out:
        return [], result
    # str.splitlines would also break at a carriage return, a form feed and several other characters.
    rows = [tuple(line.split("\t")) for line in result.out.removesuffix("\n").split("\n")]
    return (rows if all(len(row) == len(columns) for row in rows) else None), result


def _make_listing(rows: list[Row] | None, result: CommandResult, skipped_columns: int = 0) -> Listing:
    if rows is None:
        return Listing([], result._replace(rc=result.rc or 1, out="", err=result.err or repr(result.out[:200])))
    return Listing([row[skipped_columns:] for row in rows], result._replace(out=""))


def _read_with_end_marks(run: Run, query: _Query, timeout_s: float) -> Listing:
    keys = _make_listing(*_read_lines(run, query, ["name", "property"] if query.is_get else ["name"], timeout_s))
    wanted: dict[str, list[str]] = {}
    for name, *listed in keys.rows:
        # Solaris prints lines such as "share.*" for groups of properties.
        props = listed if query.is_get else [column for column in query.columns if column != "name"]
        wanted.setdefault(name, []).extend(prop for prop in props if not prop.endswith("*"))
    found: dict[tuple[str, str], tuple[str, str]] = {}
    for names, batch in _plan_commands(wanted):
        result = _get_values(run, names, batch, query.is_exact, timeout_s, found)
        if not result.ok and not _lacks_only_descendants(result, query):
            return Listing([], result._replace(out=""))
    rows = []
    for name, props in wanted.items():
        settings = {prop: found[name, prop] for prop in props if (name, prop) in found}
        if query.is_get:
            records = [dict(zip(_GET_FIELDS, (name, prop, *setting))) for prop, setting in settings.items()]
            records = [record for record in records if query.accepts_source(record["source"])]
        else:
            values = {prop: value for prop, (_, value) in settings.items()}
            records = [{**dict.fromkeys(props, "-"), **values, "name": name}] if values else []
        rows += [tuple(record[column] for column in query.columns) for record in records]
    return Listing(rows, keys.result)


def _plan_commands(wanted: dict[str, list[str]]) -> Iterator[tuple[Sequence[str], Sequence[str]]]:
    """Yield the datasets and properties of each command. Datasets with the same properties share commands."""
    groups: dict[tuple[str, ...], list[str]] = {}
    for name, listed in wanted.items():
        groups.setdefault(tuple(listed), []).append(name)
    for props, names in groups.items():
        for first_name in range(0, len(names), NAMES_PER_COMMAND):
            for first in range(0, len(props), PROPERTIES_PER_COMMAND):
                yield names[first_name : first_name + NAMES_PER_COMMAND], props[first : first + PROPERTIES_PER_COMMAND]


def _get_values(
    run: Run,
    names: Sequence[str],
    props: Sequence[str],
    is_exact: bool,
    timeout_s: float,
    found: dict[tuple[str, str], tuple[str, str]],
) -> CommandResult:
    """Add the source and the value of each dataset's properties to `found`."""
    mark = f"sundog:{os.urandom(16).hex()}"
    # A mark comes first too, because the name of a property can begin with a hyphen.
    marked = [f"{mark}.0", *(f"{prop},{mark}.{number}" for number, prop in enumerate(props, 1))]
    argv = [ZFS, "get", "-Hp" if is_exact else "-H", "-o", ",".join(_GET_FIELDS), ",".join(marked), *names]
    result = run(argv, timeout_s=timeout_s)
    parts = re.split(rf"^([^\t\n]+)\t{mark}\.([0-9]+)\t.*\n", result.out, flags=re.MULTILINE)
    for text, name, number in zip(parts[::3], parts[1::3], parts[2::3]):
        fields = text.removesuffix("\n").split("\t", 3)
        if len(fields) == len(_GET_FIELDS):
            found[name, props[int(number) - 1]] = fields[2], fields[3]
    return result


def _lacks_only_descendants(result: CommandResult, query: _Query) -> bool:
    """Return whether the only failures are datasets that a recursive listing had found, and that have gone since."""
    gone = [re.fullmatch("cannot open '(.*)': .*does not exist", line) for line in result.err.splitlines()]
    return not is_cut_off(result) and bool(gone) and all(match and match[1] not in query.operands for match in gone)
