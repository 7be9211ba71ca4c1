"""webhook: posts JSON, in Sundog's own format or in that of a chat or paging service."""

import json
import re
import time
from collections.abc import Mapping
from typing import TYPE_CHECKING, Annotated, Any, NamedTuple

from sundog.alert import Message, Refused, RetryLater
from sundog.alert.parts.tls import Certificate
from sundog.alert.parts.urls import ProxyUrl, SecretUrl
from sundog.config.fields import Field, Word
from sundog.config.monitor_fields import PasswordFile
from sundog.errors import SundogError
from sundog.messages import join, msg

if TYPE_CHECKING:
    from sundog.alert.parts.http import Response

TITLE = "webhook"
EXAMPLE = "{type: webhook, url: https://chat.example.com/hooks/sundog, token_file: /etc/sundog/chat}"
#: Statuses that concern only this message: bad request, too large, not understood.
_STATUSES_OF_ONE_MESSAGE = (400, 413, 422)
_REMEDIES = {
    400: msg("check that format fits the receiver"),
    401: msg("check the url and token_file"),
    403: msg("check the url and token_file"),
    404: msg("check the url"),
    405: msg("check the url"),
    410: msg("check the url"),
    407: msg("check proxy_user and proxy_password_file"),
    422: msg("check that format fits the receiver"),
}
#: Error codes of the services. Only these are quoted from the answer to a request that had a secret.
_ERROR_CODES = re.compile(
    rb"\b(?:invalid_payload|invalid_blocks|invalid_token|no_text|no_service|no_team|team_disabled|channel_not_found"
    rb"|channel_is_archived|action_prohibited|INVALID_ARGUMENT|PERMISSION_DENIED|RESOURCE_EXHAUSTED|UNAUTHENTICATED"
    rb"|Invalid routing key|Event object is invalid)\b"
)


class Format(Word):
    """The service whose request body is sent."""

    allowed = ("slack", "teams", "google-chat", "pagerduty", "alertmanager")


class Params(NamedTuple):
    url: Annotated[SecretUrl, "the receiver"]
    certificate: Annotated[Certificate, "the certificate to trust"] = Certificate("trusted")
    token_file: Annotated[
        PasswordFile | None,
        "a file with a token for `Authorization: Bearer`; with `format: pagerduty`, with the routing key",
        "none",
    ] = None
    format: Annotated[Format | None, "the service that receives it", "Sundog's own JSON"] = None
    proxy: Annotated[ProxyUrl | None, "an HTTP proxy", "a direct connection"] = None
    proxy_user: Annotated[Field | None, "the user for the proxy's Basic login", "no login"] = None
    proxy_password_file: Annotated[PasswordFile | None, "a file with that user's password", "none"] = None


def find_key_conflict(keys: Mapping[str, Any]) -> str:
    if keys.get("format") == "pagerduty" and "token_file" not in keys:
        return msg("format pagerduty needs token_file, a file with the routing key")
    if keys.get("format") == "pagerduty" and "ping" in keys:
        return msg("with format pagerduty, ping would open an alert that never ends")
    for key, needed in (
        ("proxy_user", "proxy"),
        ("proxy_user", "proxy_password_file"),
        ("proxy_password_file", "proxy_user"),
    ):
        if key in keys and needed not in keys:
            return msg("{key} needs {needed}", key=key, needed=needed)
    return ""


def keeps_alerts_open(params: Params) -> bool:
    return params.format in ("pagerduty", "alertmanager")


def forgets_alerts(params: Params) -> bool:
    return params.format == "alertmanager"


def describe_receiver_setup(params: Params, cluster: str) -> str:
    return (
        msg("Teams accepts a request before its workflow runs, so look for the card")
        if params.format == "teams"
        else ""
    )


def send(params: Params, message: Message) -> None:
    from sundog.alert.parts import alertmanager, sanitize

    if params.format == "alertmanager":
        params = params._replace(url=SecretUrl(alertmanager.endpoint(params.url)))
    message = sanitize.sanitized(message)
    for body in _bodies(params, message):
        date = _post(params, body).date
        if params.format == "alertmanager" and date and alertmanager.would_expire_early(message, date - time.time()):
            _post(params, alertmanager.build_alerts(message, [], date))


def _post(params: Params, body: Any) -> "Response":
    response = _request(params, "POST", params.url, json.dumps(body).encode())
    if not response.ok:
        raise _failure(params, response)
    return response


def _bodies(params: Params, message: Message) -> list[Any]:
    """Return the JSON of each request to send."""
    from sundog.alert.parts import chat, pagerduty

    if params.format == "alertmanager":
        return _alertmanager_bodies(params, message)
    if params.format == "pagerduty":
        return pagerduty.events(message, _token(params).strip())
    if params.format is None:
        return [message.as_json()]
    chats = {"slack": chat.slack, "teams": chat.teams, "google-chat": chat.google_chat}
    return [chats[params.format](message)]


def _alertmanager_bodies(params: Params, message: Message) -> list[Any]:
    from sundog.alert.parts import alertmanager

    # A problem has the same key each time, so even its first message may find an earlier alert that still fires.
    if not message.number and not message.problem:
        return [alertmanager.build_alerts(message, [], time.time())]
    listing = _request(params, "GET", alertmanager.query_url(params.url, message))
    if listing.retry_after_s is not None and not listing.ok:
        raise _failure(params, listing)
    firing = alertmanager.firing_severities(listing.body) if listing.ok else None
    # Alertmanager ignores an end that is still ahead on its own clock, if it has a later one.
    now = min(time.time(), listing.date or time.time())
    return [alertmanager.build_alerts(message, firing, now)]


def _token(params: Params) -> str:
    from sundog.net.key_files import read_password

    token = read_password(params.token_file) if params.token_file else ""
    if not token.isascii() or not token.isprintable():
        raise SundogError(
            msg(
                "the token in {token_file} contains characters that are invalid in an HTTP header",
                token_file=params.token_file,
            ),
            msg("write it again, as one line of ASCII"),
        )
    return token


def _request(params: Params, method: str, url: str, body: bytes = b"") -> "Response":
    from sundog.alert.parts import http
    from sundog.net.key_files import read_password

    headers = {"Content-Type": "application/json"} if body else {}
    if params.token_file and params.format != "pagerduty":
        headers["Authorization"] = f"Bearer {_token(params)}"
    login = f"{params.proxy_user}:{read_password(params.proxy_password_file)}" if params.proxy_password_file else ""
    proxy = http.Proxy(params.proxy, login) if params.proxy else None
    return http.request(
        method, url, body, headers, certificate=params.certificate, proxy=proxy, wants_body=method == "GET"
    )


def _failure(params: Params, response: "Response") -> SundogError:
    from urllib.parse import urlsplit

    from sundog.alert.parts import http

    what = msg(
        "{host} answers {status_text}",
        host=urlsplit(params.url).hostname,
        status_text=http.status_text(response.status),
    )
    if params.proxy and params.url.lower().startswith("http:"):
        what = msg("proxy {host} or {what}", host=urlsplit(params.proxy).hostname, what=what)
    advice = _REMEDIES.get(response.status, "")
    if 300 <= response.status < 400:
        advice = msg("redirects are not followed: set url to the final address")
    remedy = join("; ", filter(None, (_safe_answer(params, response.body), advice)))
    pause_s = response.retry_after_s
    if pause_s is not None:
        return RetryLater(what, remedy, after_s=pause_s)
    return Refused(what, remedy) if response.status in _STATUSES_OF_ONE_MESSAGE else SundogError(what, remedy)


def _safe_answer(params: Params, body: bytes) -> str:
    """Quote the answer only if the request had no secret: an error page may repeat one in any encoding."""
    from urllib.parse import urlsplit

    from sundog.alert.parts import alertmanager, reply_quoting

    url = urlsplit(params.url)
    has_secret = (
        url.path not in ("", "/", alertmanager.PATH) or url.query or params.token_file or params.proxy_password_file
    )
    if not has_secret:
        return reply_quoting.quote_answer(body)
    known = _ERROR_CODES.search(body)
    return reply_quoting.quote_answer(known[0]) if known else ""
