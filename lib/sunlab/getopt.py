"""Options as getopt(3C) reads them. Python's own module imports gettext and re, which doubles a command's start."""


class GetoptError(Exception):
    """`opt`: the letter that is unknown, or lacks its value."""

    def __init__(self, opt: str) -> None:
        super().__init__(opt)
        self.opt = opt


def getopt(argv: list[str], letters: str) -> tuple[list[tuple[str, str]], list[str]]:
    """("-x", value) of each option, and the operands. A letter with a colon behind it takes a value."""
    found = []
    rest = list(argv)
    while rest and rest[0].startswith("-") and rest[0] != "-":
        word = rest.pop(0)[1:]
        if word == "-":
            break
        while word:
            letter = word[0]
            word = word[1:]
            value = ""
            valued = f"{letter}:" in letters
            if letter == ":" or letter not in letters or valued and not (word or rest):
                raise GetoptError(letter)
            if valued:
                value = word or rest.pop(0)
                word = ""
            found.append((f"-{letter}", value))
    return found, rest
