"""Shows the command's help and its usage errors in the user's language.

click still decides what the help holds. Only the formatter differs: it translates each paragraph, and lays the text out
by columns instead of characters.
"""

import re
from collections.abc import Iterable

import click

from sundog.cli.parts.click_messages import describe_click_error, mark_click_texts
from sundog.language import ENGLISH, current_language
from sundog.language.translation import HELP_DOMAIN, load_translations, translate
from sundog.messages import msg
from sundog.terminal.wide_text import display_width, wrap_wide_text

#: click cuts a command's summary to the formatter's width. Only a whole summary is found in the catalogue.
_UNLIMITED_WIDTH = 10000
_MIN_TEXT_WIDTH = 20


def split_example(line: str) -> tuple[str, str]:
    """Split a line of a preformatted paragraph into the part that stays, such as a command, and its explanation."""
    if not line.startswith(" "):
        return "", line
    explained = re.fullmatch(r"( +\S.*?  +(?:# )?)(\S.*)", line)
    return (explained[1], explained[2]) if explained else (line, "")


def split_option_help(text: str) -> list[str]:
    """Split an option's help into pieces that alternate: one to translate, and one that stays, such as a default."""
    meaning, *notes = re.split(r"(?:^|  )(?=\[)", text)
    pieces = [meaning, ""]
    for note in notes:
        for index, item in enumerate(note[1:-1].split("; ")):
            pieces[-1] += "; " if index else " ["
            if item.startswith("default: "):
                pieces += ["default", ": "]
                item = item.removeprefix("default: ")
            pieces += [item, ""] if " " in item or item == "required" else ["", item]
        pieces[-1] += "]"
    return pieces


class TranslatingFormatter(click.HelpFormatter):
    def __init__(self, language: str, width: int | None, max_width: int | None) -> None:
        super().__init__(width=width, max_width=max_width)
        self._columns: int = self.width
        self.width = _UNLIMITED_WIDTH
        self._translations = load_translations(language, HELP_DOMAIN)

    def _translate(self, text: str) -> str:
        return self._translations.gettext(" ".join(text.split()))

    def _write_wrapped(self, start: str, text: str) -> None:
        """Write the text after `start`, and continue it below its own first character."""
        margin = display_width(start)
        first, *more = wrap_wide_text(text, max(self._columns - margin, _MIN_TEXT_WIDTH))
        self.write(f"{start}{first}".rstrip() + "\n")
        for line in more:
            self.write(f"{' ' * margin}{line}\n")

    def write_usage(self, prog: str, args: str = "", prefix: str | None = None) -> None:
        self._write_wrapped(f"{self._translate('Usage:')} {prog} ", args)

    def write_heading(self, heading: str) -> None:
        super().write_heading(self._translate(heading))

    def write_text(self, text: str) -> None:
        indent = " " * self.current_indent
        for index, paragraph in enumerate(text.split("\n\n")):
            if index:
                self.write_paragraph()
            if not paragraph.startswith("\b"):
                self._write_wrapped(indent, self._translate(paragraph))
                continue
            for kept, explanation in map(split_example, paragraph.splitlines()[1:]):
                if kept.endswith("# "):  # a shell comment must stay on its line
                    self.write(f"{indent}{kept}{self._translate(explanation)}\n")
                else:
                    self._write_wrapped(indent + kept, self._translate(explanation))

    def write_dl(self, rows: Iterable[tuple[str, str]], col_max: int = 30, col_spacing: int = 2) -> None:
        rows = list(rows)
        indent = " " * self.current_indent
        term_width = min(max(len(term) for term, _ in rows), col_max) + col_spacing
        for term, meaning in rows:
            if len(term) + col_spacing > term_width:
                self.write(f"{indent}{term}\n")
                term = ""
            self._write_wrapped(indent + term.ljust(term_width), self._translate_meaning(meaning))

    def _translate_meaning(self, meaning: str) -> str:
        """Translate an option's help, and the notes in brackets after it, such as [default: 20; required]."""
        pieces = split_option_help(meaning)
        return "".join(piece if index % 2 else self._translate(piece) for index, piece in enumerate(pieces)).strip()


class LocalisedContext(click.Context):
    def make_formatter(self) -> click.HelpFormatter:
        language = current_language()
        if language == ENGLISH:
            return super().make_formatter()
        return TranslatingFormatter(language, self.terminal_width, self.max_content_width)


def localise_help(command: click.Command) -> None:
    """Make the help of the command, and of its subcommands, follow the locale."""
    mark_click_texts()
    command.context_class = LocalisedContext
    for subcommand in getattr(command, "commands", {}).values():
        localise_help(subcommand)


def format_usage_error(error: click.ClickException, language: str) -> str:
    """Return what `error.show()` prints, in the language."""
    context = error.ctx if isinstance(error, click.UsageError) else None
    message = describe_click_error(error)
    if context is not None and message == context.get_help():  # a group without a subcommand, since click 8.2
        return message
    lines = [translate(msg("Error: {message}", message=message), language)]
    if context is not None:
        hint = translate(msg("Try '{command_path} --help' for help.", command_path=context.command_path), language)
        lines = [context.get_usage(), hint, "", *lines]
    return "\n".join(lines)
