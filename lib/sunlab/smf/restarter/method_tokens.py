"""Expands the tokens %m, %i, %{group/property} and others in a method's exec string (smf_method(7), Method Tokens).

No I/O.
"""

from collections.abc import Callable, Sequence

from sunlab.smf.configd.properties import quote_for_token


class TokenInvalid(Exception):
    """A token is unknown, or names a property that does not exist (EINVAL in svc.startd)."""


PropertyLookup = Callable[[str | None, str, str], Sequence[str] | None]


def expand(text: str, *, method: str, service: str, instance: str, look: PropertyLookup) -> str:
    """Expand the tokens in `text`. Raise `TokenInvalid` for an invalid token.

    `look(fmri or None, group, property)` returns the values of a property, or None.
    """
    simple_tokens = {
        "%": "%",
        "r": "svc.startd",
        "m": method,
        "s": service,
        "i": instance,
        "f": f"svc:/{service}:{instance}",
    }
    parts = []
    position = 0
    while position < len(text):
        if text[position] != "%":
            parts.append(text[position])
            position += 1
        elif text[position + 1 : position + 2] == "{":
            end = text.find("}", position)
            if end < 0:
                raise TokenInvalid(f'"{text[position:]}" has no closing brace')
            parts.append(_expand_property(text[position + 2 : end], look))
            position = end + 1
        elif text[position + 1 : position + 2] in simple_tokens and position + 1 < len(text):
            parts.append(simple_tokens[text[position + 1]])
            position += 2
        else:
            raise TokenInvalid(f'unknown token "{text[position : position + 2]}"')
    return "".join(parts)


def _expand_property(token: str, look: PropertyLookup) -> str:
    separator = " "
    if token[-1:] in (",", ":"):
        separator = token[-1]
        token = token[:-1]
    fmri: str | None = None
    if token.startswith("svc:"):
        fmri, _, token = token.partition("/:properties/")
    group, slash, name = token.rpartition("/")
    values = look(fmri, group if slash else "application", name)
    if values is None:
        raise TokenInvalid(f'no property "{token}"')
    return separator.join(quote_for_token(v) for v in values)
