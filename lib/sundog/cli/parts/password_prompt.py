"""Reads a password or passphrase from a prompt, a file or standard input: never from the command line."""

import sys

from sundog.cli.parts import dialogue
from sundog.errors import ConfigProblem
from sundog.messages import msg, strerror
from sundog.secret.validation import MAX_BYTES, normalise

#: For each kind of secret: its name in a sentence, and the prompt.
_KINDS = {
    "value": (msg("value"), msg("Value")),
    "password": (msg("password"), msg("Password")),
    "passphrase": (msg("passphrase"), msg("Passphrase")),
}


def is_interactive() -> bool:
    return sys.stdin is not None and sys.stdin.isatty()


def read_hidden(file: str | None, what: str, twice: bool) -> str:
    """Read a secret. `what` is "value" or "passphrase", and `file` may be "-". Raises ConfigProblem."""
    what, question = _KINDS.get(what, (what, what.capitalize()))
    if file not in (None, "-"):
        try:
            with open(str(file), "rb") as source:
                return normalise(source.read(MAX_BYTES + 1), msg("the {kind} in {file}", kind=what, file=file))
        except OSError as error:
            raise ConfigProblem(
                msg("{file}: {error}", file=file, error=strerror(error)),
                msg("name a file that holds the {kind}", kind=what),
            ) from None
    if is_interactive():
        typed = dialogue.prompt(question, hide_input=True, confirmation_prompt=twice, err=True)
        return normalise(typed.encode(errors="surrogateescape"), msg("the {kind}", kind=what))
    raw = sys.stdin.buffer.read(MAX_BYTES + 1) if sys.stdin is not None else b""
    if not raw:
        raise ConfigProblem(
            msg("no {kind} was given, and there is no terminal to ask at", kind=what),
            msg("pass it in a file or on standard input; see --help"),
        )
    return normalise(raw, msg("the {kind} on standard input", kind=what))
