"""Turns the author of a request, as the ledger and the journal store it, into a message.

An author is one string, which is also compared to decide rights. So its form is a stored format and is never reworded:
USER, LOGIN as USER, or USER from ORIGIN. The console's origin is ADDRESS (console) or ADDRESS (token NAME), perhaps
with a person's name, and a console that relays the request appends "by way of TOKEN at ADDRESS".
"""

import re

from sundog.messages import msg

#: The placeholders whose value may be an author.
AUTHOR_PLACEHOLDERS = ("user", "other_user", "by", "author")


def describe_author(author: str) -> str:
    """Return the author as a message. A bare name stays as it is."""
    parts = re.fullmatch(r"(\S+) (?:as (\S+)|from (.{1,200}))", author)
    if not parts:
        return author
    if parts[2]:
        return msg("{login} as {effective_user}", login=parts[1], effective_user=parts[2])
    return msg("{user} from {origin}", user=parts[1], origin=describe_origin(parts[3]))


def describe_origin(origin: str) -> str:
    """Return the place that a request came from as a message. An unknown form stays as it is."""
    relayed = re.fullmatch(r"(.*) by way of (.+) at (\S+)", origin)
    if relayed:
        first = describe_origin(relayed[1])
        return msg("{origin} by way of {token} at {host}", origin=first, token=relayed[2], host=relayed[3])
    direct = re.fullmatch(r"(\S+ \()(?:console|token ([^,]+))((?:, .*)?\))", origin)
    if not direct:
        return origin
    channel = msg("token {token}", token=direct[2]) if direct[2] else msg("console")
    return direct[1] + channel + direct[3]
