"""Parses the options of a clp command, runs it, and turns its errors into a message and an exit status."""

import os
import sys
from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple

from sundog.control.client import CONTROL, Control
from sundog.errors import SundogError
from sundog.language.translation import translate
from sundog.messages import join, msg
from sundog.text import printable

#: How an option takes its value.
FLAG = "flag"
VALUE = "value"
OPTIONAL_VALUE = "optional"
SUCCEEDED = "Command succeeded."


class BadOption(SundogError):
    """The command line is invalid."""

    code = "bad-option"


class UnsupportedOption(SundogError):
    """CLUSTERPRO has the option, but Sundog cannot provide it."""

    code = "unsupported-option"


class Arguments(NamedTuple):
    """A parsed command line. An option may be repeated; a flag has the value ""."""

    options: Mapping[str, list[str]]
    operands: list[str]

    def has(self, *names: str) -> bool:
        return any(name in self.options for name in names)

    def value(self, name: str, default: str = "") -> str:
        return self.options.get(name, [default])[-1]

    def choose(self, *names: str, default: str = "") -> str:
        """Return the one of these options that is given. Raises BadOption."""
        given = [name for name in names if name in self.options]
        if len(given) > 1:
            raise BadOption(msg("{given} exclude each other", given=join(msg(" and "), given)))
        if not given and not default:
            raise BadOption(msg("one of {names} is required", names=", ".join(names)))
        return given[0] if given else default

    def seconds(self, name: str, default_s: float) -> float:
        """Return the value of an option that is a whole number of seconds. Raises BadOption."""
        if name not in self.options:
            return default_s
        if not is_number(self.value(name)):
            raise BadOption(msg("{name} {value} is not a number of seconds", name=name, value=self.value(name)))
        return int(self.value(name))


class ClpCommand(NamedTuple):
    """One command. `unsupported` maps an option to the command to use, and `statuses` an error code to its status."""

    name: str
    usage: str
    options: Mapping[str, str]
    instead: str  # the nearest `sundog` command
    handler: Callable[[Arguments, Control], None]
    max_operands: int = 0
    unsupported: Mapping[str, str] = {}
    statuses: Mapping[str, int] = {}
    other_status: int = 1

    def main(self, argv: Sequence[str] | None = None) -> int:
        words = list(sys.argv[1:] if argv is None else argv)
        try:
            if words == ["--help"]:
                write_lines([translate(self.usage)])
            else:
                self.handler(self._parse(words), Control(os.environ.get("SUNDOG_CONTROL") or CONTROL, message_ids=True))
        except BrokenPipeError:  # a reader such as `grep -q` has what it needs
            os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        except KeyboardInterrupt:
            return 130
        except SundogError as error:
            write_error(msg("{command}: {error}", command=self.name, error=printable(str(error))))
            if isinstance(error, BadOption):
                write_error(self.usage)
            return self.statuses.get(error.code, self.other_status)
        return 0

    def _parse(self, words: list[str]) -> Arguments:
        options: dict[str, list[str]] = {}
        operands = []
        while words:
            word = words.pop(0)
            if not word.startswith("-"):
                operands.append(word)
                continue
            if word not in self.options:
                instead = self.unsupported.get(word, self.instead)
                raise UnsupportedOption(
                    msg("option {word} is not supported by Sundog", word=word), msg("use '{instead}'", instead=instead)
                )
            kind = self.options[word]
            if kind == VALUE and not words:
                raise BadOption(msg("option {word} needs a value", word=word))
            has_value = kind == VALUE or kind == OPTIONAL_VALUE and words and not words[0].startswith("-")
            options.setdefault(word, []).append(words.pop(0) if has_value else "")
        if len(operands) > self.max_operands:
            raise BadOption(msg("unexpected argument {argument}", argument=operands[self.max_operands]))
        return Arguments(options, operands)


def is_number(text: str) -> bool:
    return text.isascii() and text.isdigit() and len(text) < 10


def describe_caller() -> str:
    """Return the `caller` of a suspension. Operators share one, and jobs another, apart from those of `sundog`."""
    kind = "terminal" if os.isatty(0) or os.isatty(2) else "job"
    return f"clusterpro-{kind} {kind}"


def write_error(text: str) -> None:
    """Write a line for people, in their language. Standard output is for scripts, and stays as CLUSTERPRO's."""
    sys.stderr.write(f"{translate(text)}\n")


def write_lines(lines: Sequence[str]) -> None:
    """Print lines. A character that the caller's locale lacks must not end the command."""
    text = "".join(f"{line}\n" for line in lines)
    encoding = sys.stdout.encoding or "utf-8"
    sys.stdout.write(text.encode(encoding, "replace").decode(encoding))
    sys.stdout.flush()
