"""webhook: the incident as JSON, by POST. `text` in it is what chat servers show."""
import json
from typing import Annotated, Any, NamedTuple, Optional

from sundog.alert import ANSWER_S, Message, Refused
from sundog.alert.parts.tls import Certificate, context, reason
from sundog.errors import SundogError
from sundog.monitor.parts.words import Secret, Url

TITLE = "webhook"
EXAMPLE = "{type: webhook, url: https://chat.example.com/hooks/sundog, token_file: /etc/sundog/chat}"
_MOST_BYTES = 4096
#: What it says of one message: bad request, too large, not understood.
_OF_THIS = (400, 413, 422)


class Params(NamedTuple):
    url: Annotated[Url, "where it goes"]
    certificate: Annotated[Certificate, "whose certificate the server must show"] = Certificate("trusted")
    token_file: Annotated[Optional[Secret], "a file with what the server knows us by, sent as `Authorization: Bearer`",
                          "none"] = None


def send(p: Params, message: Message) -> None:
    from http.client import HTTPException
    from urllib.parse import urlsplit
    url = urlsplit(p.url)
    headers = {"Content-Type": "application/json", "User-Agent": "sundog"}
    if p.token_file is not None:
        from sundog.link.key import password_of
        headers["Authorization"] = f"Bearer {password_of(p.token_file)}"
    line = _line(p, url)
    try:
        line.request("POST", (url.path or "/") + (f"?{url.query}" if url.query else ""),
                     json.dumps(message.as_json()).encode(), headers)
        answer = line.getresponse()
        taken = 200 <= answer.status < 300
        said = b"" if taken else answer.read(_MOST_BYTES)      # a page that breaks off makes it no less taken
    except (OSError, HTTPException) as error:
        raise SundogError(f"{url.hostname} cannot be told: {_why(error)}") from None    # the URL's path may be secret
    except ValueError:                  # which quotes the token
        raise SundogError(f"the token in {p.token_file} has letters that no header can have",
                          "write it again, as one line of ASCII") from None
    finally:
        line.close()
    if not taken:
        # A redirect is not followed: it would take the message, and the token, elsewhere.
        text = " ".join("".join(c if c.isprintable() else " " for c in said.decode("utf-8", "replace")).split())
        raise (Refused if answer.status in _OF_THIS else SundogError)(
            f"{url.hostname} answers status {answer.status}", f"it says: {text[:200]}" if text else "")


def _why(error: Exception) -> str:
    import socket
    import ssl
    from http.client import BadStatusLine, RemoteDisconnected
    if isinstance(error, ssl.SSLCertVerificationError):
        return f"{error.verify_message}; name its file as certificate"
    if isinstance(error, ssl.SSLError):
        return f"it does not agree on TLS: {reason(error)}; is the url one of http?"
    if isinstance(error, socket.timeout):
        return f"it has not answered within {ANSWER_S:g} s"
    if isinstance(error, RemoteDisconnected):
        return "it hangs up without an answer"
    if isinstance(error, BadStatusLine):
        return "it does not speak HTTP; correct the url's port, or write https"
    return getattr(error, "strerror", None) or type(error).__name__


def _line(p: Params, url: Any) -> Any:
    from http.client import HTTPConnection, HTTPSConnection
    # Without a port, http.client takes the end of an IPv6 address for one.
    if url.scheme == "http":
        return HTTPConnection(url.hostname, url.port or 80, timeout=ANSWER_S)
    return HTTPSConnection(url.hostname, url.port or 443, timeout=ANSWER_S, context=context(p.certificate))
