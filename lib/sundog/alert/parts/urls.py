"""The URLs in the configuration of alerts. They may hold secrets, so an error quotes only the host."""

import re

from sundog.config.fields import quoted
from sundog.config.monitor_fields import Url
from sundog.messages import msg


class SecretUrl(Url):
    """A URL whose path and query work as a password."""

    kind = msg("a URL")
    example = "https://chat.example.com/hooks/T0/x9"
    _instead_of_login = msg("use token_file")

    @classmethod
    def told(cls, text: str) -> str:
        start = re.match(r"(\w+:/+)?(?:.*@)?([^/?#:]*)", text)
        shown = f"{start[1] or ''}{start[2]}" if start else ""
        return quoted(text if shown == text else f"{shown}…")

    @classmethod
    def objection(cls, text: str) -> str:
        if re.match(r"\w+://[^/?#]*@", text):
            return msg("it contains a user name: {remedy}", remedy=cls._instead_of_login)
        from urllib.parse import urlsplit

        try:
            _ = urlsplit(text).port
        except ValueError:  # which quotes a part of the URL
            return msg("its host or port is not valid")
        return super().objection(text)


class ProxyUrl(SecretUrl):
    """An HTTP proxy. Requests to https URLs go through it by CONNECT."""

    kind = msg("the URL of a proxy")
    example = "http://proxy.example.com:3128"
    _instead_of_login = msg("use proxy_user and proxy_password_file")

    @classmethod
    def objection(cls, text: str) -> str:
        if not re.fullmatch(r"http://[^/?#]+/?", text):
            return msg("it is not http://HOST:PORT")
        return super().objection(text)
