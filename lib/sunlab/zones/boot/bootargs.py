"""Parses the boot arguments of a zone (filter_bootargs in zoneadmd.c, svc.startd(8))."""

from __future__ import annotations

MAX_LENGTH = 255  # BOOTARGS_MAX without the terminating NUL
SINGLE_USER = "single-user"
#: The values of -m that set the verbosity.
VERBOSITY_OPTIONS = ("quiet", "verbose", "debug")


class BootArguments:
    """Parsed boot arguments.

    `init` is an alternative first process. `milestone` is the milestone at which svc.startd stops.
    """

    __slots__ = ("init", "milestone", "unused", "words")

    def __init__(self) -> None:
        self.init = self.milestone = ""
        self.unused: list[str] = []  # unknown options, which zoneadmd warns about on the console
        self.words: list[str] = []  # operands, which are reported to the caller of zoneadm


def parse(text: str) -> BootArguments:
    """Parse the arguments as getopt does with `fi:m:s`. Later options override earlier ones."""
    parsed = BootArguments()
    words = text.split()
    if words and not words[0].startswith("-"):
        del words[0]  # the name of a kernel, which a zone ignores
    while words and words[0].startswith("-") and words[0] != "-":
        word = words.pop(0)
        if word == "--":
            break
        letters = word[1:]
        while letters:
            letter = letters[0]
            letters = letters[1:]
            if letter in "im":
                value = letters or (words.pop(0) if words else "")
                letters = ""
                if letter == "i":
                    parsed.init = value
                else:
                    _parse_smf_options(parsed, value)
            elif letter == "s":
                parsed.milestone = SINGLE_USER
            elif letter != "f":
                parsed.unused.append(f"-{letter}")
    parsed.words = words
    return parsed


def _parse_smf_options(parsed: BootArguments, value: str) -> None:
    for option in value.split(","):
        name, _, argument = option.partition("=")
        if name == "milestone" and argument:
            parsed.milestone = argument
        elif option not in VERBOSITY_OPTIONS:
            parsed.unused.append(f"-m {option}")
