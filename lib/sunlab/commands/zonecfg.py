"""zonecfg(8): creates, changes, shows, exports and deletes a zone's configuration.

Commands come from the operands, from a file or from a terminal.
"""

from __future__ import annotations

import os
import sys

from sunlab.net.command_line import NetUsageError, parse_options
from sunlab.zones import registry
from sunlab.zones.editor.editing import ZonecfgAbort, ZonecfgError
from sunlab.zones.editor.parser import VERBS, ZonecfgSyntaxError, parse_statement, tokenize
from sunlab.zones.editor.session import ZonecfgSession

USAGE = (
    "usage:\tzonecfg help\n\tzonecfg -z <zone>\t\t\t(interactive)\n\tzonecfg -z <zone> <command>\n"
    "\tzonecfg -z <zone> -f <command-file>\n"
)
ZONE_NAME_HELP = (
    "\n<zone> := [A-Za-z0-9][A-Za-z0-9_.-]*\n\t(except the reserved words 'global' and anything starting with "
    "'SUNW')\n\tName must be less than 64 characters.\n"
)


class CommandReader:
    """Feeds input lines to a session and reports their errors, with the line number if the input is a file."""

    def __init__(self, session: ZonecfgSession, file: str = "") -> None:
        self.session = session
        self.file = file
        self.line = 0
        self.last_reported_line = 0
        self.failed = False

    def report_error(self, text: str) -> None:
        """Print an error. The first error of a line in a file is preceded by the line number."""
        if self.file and self.last_reported_line != self.line:
            sys.stderr.write(f"On line {self.line}{'' if self.file == '-' else f' of {self.file}'}:\n")
            self.last_reported_line = self.line
        sys.stderr.write(f"{text}\n")

    def report_syntax_error(self, error: ZonecfgSyntaxError) -> None:
        self.failed = True
        where = f" on line {self.line}" if self.file else ""
        if error.usage:
            if self.file:
                sys.stderr.write(f"syntax error{where}{'' if self.file == '-' else f' of {self.file}'}\n")
            sys.stderr.write(f"usage:\n{VERBS[error.usage]}\n")
            return
        sys.stderr.write(
            f"syntax error{where} at '{error.token}'\nCommands:\n\n" + "".join(f"{text}\n" for text in VERBS.values())
        )

    def run_line(self, text: str, is_terminated: bool = True) -> None:
        """Run the statements of a line, but the last one only if `is_terminated` is true. Raise `ZonecfgAbort` to exit
        zonecfg.
        """
        self.line += 1
        try:
            statements = tokenize(text.rstrip("\n"))
        except ZonecfgSyntaxError as error:
            self.report_syntax_error(error)
            return
        for words in statements if is_terminated else statements[:-1]:
            if self.session.leaving or self.failed and self.file and not self.session.interactive:
                return
            try:
                self.session.run(parse_statement(words))
            except ZonecfgSyntaxError as error:
                self.report_syntax_error(error)
            except ZonecfgError as error:
                for text in error.lines:
                    self.report_error(text)
                self.failed = self.failed or error.counts

    def run_text(self, text: str) -> None:
        """Run the statements of a text.

        Only a newline or a semicolon ends a statement, so any text after the last one is dropped (zonecfg_grammar.y).
        """
        *complete, last = text.split("\n")  # a carriage return is part of a word (zonecfg_lex.l)
        for number, line in enumerate([*complete, last] if last else complete):
            if self.session.leaving or self.failed and self.file and not self.session.interactive:
                return
            self.run_line(line, is_terminated=number < len(complete) or line.rstrip().endswith(";"))

    def prompt_loop(self) -> None:
        """Prompt for commands at the terminal and run them, until the user exits or the input ends."""
        session = self.session
        while not session.leaving:
            scope = f":{session.scope.kind}" if session.scope else ""
            sys.stdout.write(f"zonecfg:{session.zone}{scope}> ")
            sys.stdout.flush()
            try:
                line = sys.stdin.readline()
            except KeyboardInterrupt:
                sys.stdout.write("\n")
                continue
            if not line:
                sys.stdout.write("\n")
                return
            self.run_line(line)

    def finish(self) -> bool:
        """Save any unsaved changes. Return whether the session is over, or raise `ZonecfgAbort`."""
        session = self.session
        can_resume = session.prompt and session.interactive
        if session.scope is not None:
            if not session.leaving:
                self.report_error("Resource incomplete.")
                raise ZonecfgAbort("")
            self.failed = True
        if not session.changed or session.config is None:
            return True
        try:
            session.verify(save=True)
        except ZonecfgError as error:
            for text in error.lines:
                self.report_error(text)
            self.failed = True
            if can_resume and not session.forced and not session.ask("Configuration not saved; really quit", ""):
                session.leaving = False
                return False
            self.report_error("Configuration not saved.")
        return True


def run_interactive(session: ZonecfgSession) -> int:
    """Run the commands from standard input, with prompts if it is a terminal. Return the exit status."""
    reader = CommandReader(session)
    terminal = os.isatty(0)
    if session.config is None:
        sys.stderr.write(f"{session.zone}: No such zone configured\n")
        sys.stdout.write("Use 'create' to begin configuring a new zone.\n")
    while True:
        if terminal:
            reader.prompt_loop()
        else:
            reader.run_text(sys.stdin.read())
        if reader.finish():
            return int(reader.failed)


def run_file(zone: str, name: str) -> int:
    if name == "-":
        session = ZonecfgSession(zone, os.isatty(0), True)
        reader = CommandReader(session, "-")
        reader.run_text(sys.stdin.read())
        reader.finish()
        return int(reader.failed)
    try:
        with open(name, newline="") as file:
            text = file.read()
    except IsADirectoryError:
        sys.stderr.write(f"{name} is not a regular file.\n")
        return 1
    except OSError as failed:
        sys.stderr.write(f"could not open file {name}: {failed.strerror}\n")
        return 1
    reader = CommandReader(ZonecfgSession(zone, False, False), name)
    reader.run_text(text)
    reader.finish()
    return int(reader.failed)


def run_operands(zone: str, words: list[str]) -> int:
    session = ZonecfgSession(zone, os.isatty(0), False)
    reader = CommandReader(session)
    reader.run_text(" ".join(words) + "\n")
    session.prompt = False
    reader.finish()
    return int(reader.failed)


def main(argv: list[str]) -> int:
    if argv[:1] == ["help"]:
        sys.stdout.write("".join(f"{text}\n" for text in VERBS.values()))
        return 0
    try:
        opts, rest = parse_options(argv, "zfR", "r")
    except NetUsageError:
        opts = {}
        rest = []
    if "z" not in opts or "f" in opts and rest:
        sys.stderr.write(USAGE)
        return 2
    for letter in "rR":
        if letter in opts:
            sys.stderr.write(f"sunlab: zonecfg -{letter}: not modelled in this lab\n")
            return 1
    if os.path.exists("/run/zonename"):
        sys.stderr.write("zonecfg can only be run from the global zone.\n")
        return 1
    zone = opts["z"]
    if zone == "global":
        sys.stderr.write("sunlab: zonecfg -z global: not modelled in this lab\n")
        return 1
    if not registry.is_valid_name(zone):
        sys.stderr.write(f"{zone}: Bogus zone name\n{ZONE_NAME_HELP}")
        return 2
    try:
        if "f" in opts:
            return run_file(zone, opts["f"])
        if not rest:
            return run_interactive(ZonecfgSession(zone, os.isatty(0), True))
        return run_operands(zone, rest)
    except ZonecfgAbort as leave:
        sys.stderr.write(f"{leave}\n" if str(leave) else "")
        return 1
    except OSError as error:
        sys.stderr.write(f"zonecfg: {error}\n")
        return 1
