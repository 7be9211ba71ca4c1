"""Runs a command that delivers a message, and quotes its output without the secrets of its command line."""

import re
from collections.abc import Sequence

from sundog.alert.parts.reply_quoting import WITHHELD, reveals_secret
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.system._trusted_output import quote_trusted_last_line
from sundog.system.run import run
from sundog.text import MASK, clean

_OUTPUT_BYTES = 64 << 10
_SEARCHED_CHARACTERS = 2000
_QUOTED_CHARACTERS = 200
_SECRETS_IN_COMMAND = (
    r"://([^/\s]*)@",  # the login in a URL
    r"://[^/?\s]*([/?][^\s'\"]{4,})",  # its path and query
    r"(?i)(?:pass\w*|pwd|secret|token|key|bearer|basic)['\"]?[=:\s]+['\"]?([^\s'\"]+)",
    r"\s(?:-[upPk]|--(?:proxy-)?user)[=\s]+['\"]?([^\s'\"]+)",
    r"[\s='\"]((?=[^\s'\"]*\d)(?=[^\s'\"]*[A-Za-z])[^\s'\"/$][^\s'\"]{5,})",
)  # a word of letters and digits
#: A script may use secrets that its command line does not show. These are what error pages repeat of them: the rest
#: of a URL, the path of a request, and long words of letters and digits.
_SECRETS_IN_OUTPUT = r"(://[^/?\s]*[/?]|\b(?:POST|GET|PUT|URL) /)\S+|(?=[\w+=%-]*\d)[\w+=%-]{20,}"


def run_to_success(name: str, argv: Sequence[str], input: str, timeout_s: float, secrets: Sequence[str] = ()) -> None:
    """Run a command, and raise SundogError unless it exits with status 0.

    `name` identifies the command in the error.
    """
    result = run(argv, timeout_s=timeout_s, input=input, most=_OUTPUT_BYTES)
    if result.ok:
        return
    if result.flooded:
        raise SundogError(
            msg(
                "the command {name} printed more than {limit} KiB, and was killed",
                name=name,
                limit=_OUTPUT_BYTES >> 10,
            )
        )
    outcome = (
        msg("the command {name} did not end within {timeout_s:g} s", name=name, timeout_s=timeout_s)
        if result.timed_out
        else msg("the command {name} ended with status {status}", name=name, status=result.rc)
    )
    line = clean(quote_trusted_last_line(result), _SEARCHED_CHARACTERS)
    if line and reveals_secret(line, secrets):
        raise SundogError(outcome, WITHHELD)
    line = re.sub(_SECRETS_IN_OUTPUT, lambda found: (found[1] or "") + MASK, line)
    raise SundogError(outcome, clean(line, _QUOTED_CHARACTERS))


def possible_secrets(command: str) -> list[str]:
    """Return the parts of a command line that look like passwords or tokens."""
    found = [secret for pattern in _SECRETS_IN_COMMAND for secret in re.findall(pattern, command)]
    return [secret for secret in found if any(map(str.isalnum, secret))]
