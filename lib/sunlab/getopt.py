"""Option parsing like getopt(3C).

Python's own module imports gettext and re, which doubles a command's startup time.
"""


class GetoptError(Exception):
    """The option letter `opt` is unknown, or its value is missing."""

    def __init__(self, opt: str) -> None:
        super().__init__(opt)
        self.opt = opt


def getopt(argv: list[str], letters: str) -> tuple[list[tuple[str, str]], list[str]]:
    """Parse `argv`. Return a ("-x", value) pair for each option, and the operands.

    In `letters`, a letter that is followed by a colon takes a value.
    """
    options = []
    rest = list(argv)
    while rest and rest[0].startswith("-") and rest[0] != "-":
        arg = rest.pop(0)[1:]
        if arg == "-":
            break
        while arg:
            letter = arg[0]
            arg = arg[1:]
            value = ""
            takes_value = f"{letter}:" in letters
            if letter == ":" or letter not in letters or takes_value and not (arg or rest):
                raise GetoptError(letter)
            if takes_value:
                value = arg or rest.pop(0)
                arg = ""
            options.append((f"-{letter}", value))
    return options, rest
