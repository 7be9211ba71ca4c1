"""Option parsing and table output for ipadm(8) and dladm(8), after getopt(3C) and libofmt."""

from __future__ import annotations

import sys

from sunlab import getopt

DEFAULT_SYNOPSIS = "see the manual page"


class NetCommandError(Exception):
    """The command fails with this message and exit status 1."""


class NetUsageError(Exception):
    """The command line is invalid. `form` is the synopsis of the command."""

    def __init__(self, form: str, message: str = "Invalid arguments") -> None:
        super().__init__(message)
        self.form = form


def parse_options(args: list[str], with_value: str, flags: str) -> tuple[dict[str, str], list[str]]:
    """Parse single-letter options. Return the value of each option and the operands, or raise `NetUsageError`."""
    try:
        pairs, operands = getopt.getopt(args, flags + "".join(f"{letter}:" for letter in with_value))
    except getopt.GetoptError as error:
        raise NetUsageError(
            DEFAULT_SYNOPSIS,
            f"option '-{error.opt}' requires a value"
            if error.opt in with_value
            else f"unrecognized option '-{error.opt}'",
        ) from None
    return {option[1]: value for option, value in pairs}, operands


def format_parsable(values: list[str]) -> str:
    """Return a line of -p output. If there are several fields, colons and backslashes in the values are escaped."""
    if len(values) > 1:
        values = [value.replace("\\", "\\\\").replace(":", "\\:") for value in values]
    return ":".join(values)


def print_table(
    columns: dict[str, int], default: str, rows: list[dict[str, str]], opts: dict[str, str], letter: str = "p"
) -> None:
    """Print the rows with the fields that -o selects. Raise `NetCommandError` if the selection is invalid.

    `columns` maps each field to its width. `letter` is the option that selects parsable output.
    """
    parsable = letter in opts
    if parsable and "o" not in opts:
        raise NetCommandError(
            f"-{letter} requires -o" if letter == "p" else "output fields must be specified in parsable mode"
        )
    wanted = opts.get("o", default).upper()
    if parsable and wanted == "ALL":
        raise NetCommandError("output field `all' invalid in parsable mode")
    chosen = list(columns) if wanted == "ALL" else wanted.split(",")
    unknown = [name for name in chosen if name not in columns]
    if unknown:
        text = f"unknown output field{'s' if len(unknown) > 1 else ''} `{','.join(unknown).lower()}'"
        chosen = [name for name in chosen if name in columns]
        if parsable or not chosen:
            raise NetCommandError(text if chosen else "no valid output fields")
        sys.stderr.write(f"warning: {text}\n")
    if parsable:
        sys.stdout.write("".join(format_parsable([row[name] for name in chosen]) + "\n" for row in rows))
        return
    # libofmt prints the header together with the first row, so an empty table has no header.
    for row in [{name: name for name in columns}, *rows] if rows else []:
        line = " ".join((row[name] or "--").ljust(columns[name] - 1) for name in chosen)
        sys.stdout.write(line.rstrip() + "\n")
