"""The state that all requests of one console share, and helpers for reading requests and building responses."""

import asyncio
import hmac
import json
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from dataclasses import replace
from ipaddress import ip_address
from typing import Any

from starlette.requests import Request
from starlette.responses import Response

from sundog.console.administration.added_clusters import AddedClusters
from sundog.console.administration.issued_tokens import IssuedTokens
from sundog.console.cluster_feed import PROBE_TIMEOUT_S, ClusterFeed, extract_status
from sundog.console.coordinator_connections import Endpoint, EndpointUnreachable, LocalEndpoint, cancel_tasks
from sundog.console.login.host_accounts import AccountReader, HostAccounts
from sundog.console.login.oidc import OidcClient
from sundog.console.login.oidc_account_mapping import granted_rights
from sundog.console.login.rate_limit import LoginRateLimiter
from sundog.console.login.sessions import Session, Sessions
from sundog.console.settings import ConsoleSettings
from sundog.console.tasks.task import ConsoleTask
from sundog.console.translations import add_translations, page_language
from sundog.control.rights import CONSOLE_USER, Rights
from sundog.errors import SundogError
from sundog.journal.writer import JournalWriter
from sundog.message_codec import attach
from sundog.messages import msg
from sundog.text import clean

DISCOVERY_INTERVAL_S = 5.0
#: Takes a user, password and address. Returns the reason for refusing the login, or "".
PasswordCheck = Callable[[str, str, str], Awaitable[str]]
#: The `code` of an error that the console itself returns with this HTTP status.
HTTP_CODES = {
    400: "bad-request",
    401: "login-needed",
    403: "denied",
    404: "not-found",
    405: "bad-request",
    409: "invalid",
    411: "bad-request",
    413: "too-large",
    415: "bad-request",
    429: "rate-limited",
    502: "unreachable",
    503: "unavailable",
}


class HttpRefusal(SundogError):
    """Ends a request with an HTTP error status. `more` holds extra fields of the response."""

    def __init__(self, status: int, what: str, remedy: str = "", **more: Any) -> None:
        super().__init__(what, remedy, code=HTTP_CODES.get(status, ""))
        self.status = status
        self.more = more

    def response(self, with_ids: bool = False) -> Response:
        """Return the response. `with_ids` is for another console, which translates it for its own readers."""
        answer = {**self.answer(), **self.more}
        response = json_response(attach(answer) if with_ids else answer, self.status)
        if "wait_s" in self.more:
            response.headers["Retry-After"] = str(self.more["wait_s"])
        if self.status == 401:
            response.headers["WWW-Authenticate"] = "Bearer"
        return response


class ConsoleState:
    """The console's cluster feeds, sessions and journal. Create it inside the event loop."""

    def __init__(
        self, settings: ConsoleSettings, passwords: PasswordCheck, read_account: AccountReader, journal: JournalWriter
    ) -> None:
        self.settings = settings
        self.passwords = passwords
        self._journal = journal
        #: Replaced at each change and never modified, because requests iterate over it while they wait.
        self.feeds = {name: ClusterFeed(name, endpoints, self.wake) for name, endpoints in settings.clusters.items()}
        self._feeds_changed = asyncio.Event()
        self.issued_tokens = IssuedTokens(settings.state_directory)
        self.added_clusters = AddedClusters(settings.state_directory, settings.cluster_networks)
        self.host_accounts = HostAccounts(read_account)
        self.sessions = Sessions(settings.idle_s, settings.longest_s)
        self.attempts = LoginRateLimiter()
        self.oidc = OidcClient(settings.provider) if settings.provider else None
        self.streams: dict[str, set[asyncio.Event]] = {}  # by the session's name
        self.tasks: list[ConsoleTask] = []
        for name in self.added_clusters.names():
            self.reconnect(name)

    def reconnect(self, name: str) -> None:
        """Follow a cluster through the consoles that were added for it, or drop it if it has none."""
        if name not in self.settings.clusters:
            self._set_feed(name, self.added_clusters.endpoints(name))

    def _set_feed(self, name: str, endpoints: list[Endpoint]) -> None:
        feeds = {other: feed for other, feed in self.feeds.items() if other != name}
        if endpoints:
            feeds[name] = ClusterFeed(name, endpoints, self.wake)
        self.feeds = feeds
        self._feeds_changed.set()
        self.wake()

    async def follow_clusters(self) -> None:
        """Follow the present clusters until cancelled. Raise the error of a feed that fails."""
        tasks: dict[ClusterFeed, asyncio.Future[Any]] = {}
        discovery = asyncio.ensure_future(self._await_own_cluster())
        binding = asyncio.ensure_future(self.bind_tokens())
        try:
            while True:
                self._feeds_changed.clear()
                feeds = self.feeds.values()
                cancel_tasks(task for feed, task in tasks.items() if feed not in feeds)
                tasks = {feed: tasks.get(feed) or asyncio.ensure_future(feed.follow()) for feed in feeds}
                changed = asyncio.ensure_future(self._feeds_changed.wait())
                try:
                    done, _ = await asyncio.wait({changed, *tasks.values()}, return_when=asyncio.FIRST_COMPLETED)
                finally:
                    changed.cancel()
                for task in done:
                    task.result()
        finally:
            cancel_tasks([discovery, binding, *tasks.values()])

    async def _await_own_cluster(self) -> None:
        """Show this host's cluster as soon as the host has joined one."""
        endpoint = LocalEndpoint(self.settings.awaited_control)
        while self.settings.awaited_control:
            try:
                name = extract_status(await endpoint.ask({"op": "status"}, PROBE_TIMEOUT_S))["cluster"]
            except EndpointUnreachable:
                await asyncio.sleep(DISCOVERY_INTERVAL_S)
                continue
            endpoints = [endpoint, *self.settings.clusters.get(name, ())]
            clusters = {**self.settings.clusters, name: endpoints}
            self.settings = replace(self.settings, clusters=clusters, awaited_control="")
            self._set_feed(name, endpoints)

    def wake(self) -> None:
        """Wake every event stream, so that it checks for changes."""
        for events in self.streams.values():
            for event in events:
                event.set()

    def feed(self, name: str) -> ClusterFeed:
        if name not in self.feeds:
            raise HttpRefusal(
                404, msg("there is no cluster {cluster}", cluster=name[:80]), msg("GET /api/v1/clusters lists them")
            )
        return self.feeds[name]

    def granted_rights(self, session: Session, cluster: str | None) -> Rights:
        """Return the rights that `oidc.rights` gives a person in a cluster, or with None, in all clusters alike."""
        provider = self.settings.provider
        return granted_rights(provider, session.memberships, cluster) if provider else Rights()

    def cached_rights(self, session: Session, feed: ClusterFeed) -> Rights | None:
        """Return the rights in one cluster without waiting, or None if the cluster has not reported them."""
        return self.granted_rights(session, feed.name) if session.memberships else feed.cached_rights(session.user)

    async def rights(self, session: Session) -> dict[str, Rights | None]:
        """Return the user's rights by cluster, omitting clusters where the user has none.

        None means not yet reported.
        """
        feeds = self.feeds
        all_rights = await asyncio.gather(*(self.rights_in(session, feed) for feed in feeds.values()))
        return {
            name: rights
            for name, rights in zip(feeds, all_rights)
            if name in self.feeds and (rights is None or rights.has_any)
        }

    async def rights_in(self, session: Session, feed: ClusterFeed) -> Rights | None:
        """Return the rights in one cluster, or None if the cluster has not reported them."""
        return self.granted_rights(session, feed.name) if session.memberships else await feed.rights(session.user)

    async def is_administrator(self, session: Session) -> bool:
        """Return whether the user may add clusters and revoke the tokens of others.

        This never depends on a cluster's reply, or else any added cluster could appoint administrators.
        """
        if session.memberships:
            return self.granted_rights(session, None).configure
        return await self.host_accounts.can_configure(session.user)

    async def is_valid(self, session: Session) -> bool:
        """Return whether the session, or the token that stands for one, is still known to be in force."""
        is_open = self.issued_tokens.is_valid(session.token_id) if session.token_id else self.sessions.is_valid(session)
        with suppress(SundogError):
            return is_open and await self.has_usable_account(session)
        return False

    async def has_usable_account(self, session: Session) -> bool:
        """Return whether the account is still the same, and not locked. If not, end the session.

        Raise `SundogError` if that cannot be found out.
        """
        if session.memberships:
            return True  # the person has no account
        state = await self.host_accounts.read_state(session.user)
        if session.token_id and session.uid is None:
            self.issued_tokens.bind(session.user, state.uid)
        has_used_password = bool(session.key or session.token_id) and not session.person
        if state.admits(session.uid, has_used_password):
            return True
        self.sessions.end(session)
        return False

    async def bind_tokens(self) -> None:
        """Tie each token without a user ID to its present account. One that fails is bound at its next use."""
        for user in sorted(self.issued_tokens.list_unbound_users()):
            with suppress(SundogError):
                self.issued_tokens.bind(user, (await self.host_accounts.read_state(user)).uid)

    def identify(self, session: Session, cluster: str) -> dict[str, Any]:
        """Return the fields that tell a coordinator for whom the console asks (daemon/_clients/caller_rights.py)."""
        if not session.memberships:
            return {"as_user": session.user}
        rights = self.granted_rights(session, cluster)
        return {
            "as_user": CONSOLE_USER,
            "as_person": session.person,
            "person_right": rights.level,
            "person_groups": sorted(rights.groups),
        }

    def tell(self, code: str, severity: str, text: str, user: str, origin: str, fields: Mapping[str, Any] = {}) -> None:
        """Write an entry to the console's journal."""
        self._journal.add(
            code, severity, clean(text), more={"user": clean(user, 80), "from": clean(origin, 200)}, fields=fields
        )

    def login_needed(self, what: str, remedy: str = msg("log in")) -> HttpRefusal:
        return HttpRefusal(401, what, remedy, logins=self.settings.logins, oidc="/login/oidc" if self.oidc else None)


def get_console(request: Request) -> ConsoleState:
    console: ConsoleState = request.app.state.console
    return console


def client_address(request: Request) -> str:
    """Return the client's address. Behind a configured proxy, only the last entry of X-Forwarded-For can be trusted."""
    host = _strip_ipv4_mapping(request.client.host) if request.client else "nowhere"
    with suppress(ValueError):
        if ip_address(host) in map(ip_address, get_console(request).settings.proxies):
            last = ",".join(request.headers.getlist("x-forwarded-for")).rpartition(",")[2]
            return str(ip_address(_strip_ipv4_mapping(last.strip())))
    return host


def describe_origin(request: Request) -> str:
    """Return the client's address, with the token or the person behind the request, for the journals."""
    token = request.state.token
    person = request.state.session.person
    channel = f"token {token.name}" if token else "console"
    return f"{client_address(request)} ({channel}, {person})" if person else f"{client_address(request)} ({channel})"


def _strip_ipv4_mapping(host: str) -> str:
    return host.removeprefix("::ffff:") if "." in host else host


def secrets_match(given: str, secret: str) -> bool:
    """Return whether the strings are equal, in constant time."""
    return hmac.compare_digest(given.encode(errors="replace"), secret.encode())


def json_response(answer: Any, status: int = 200) -> Response:
    """Return a JSON response in ASCII, because a lone surrogate in a user's text cannot be encoded otherwise."""
    reply = add_translations(answer, page_language.get())
    return Response(json.dumps(reply, separators=(",", ":")), status, media_type="application/json")


async def read_json_body(request: Request) -> dict[str, Any]:
    """Return the request's JSON object, or an empty one if it has no body. Raise `HttpRefusal` if the body is
    invalid.
    """
    try:
        fields = json.loads(await request.body() or b"{}")
    except (ValueError, RecursionError) as error:
        raise HttpRefusal(
            400, msg("the body is not JSON: {error}", error=error), msg('send an object like {"group": "web"}')
        ) from None
    if not isinstance(fields, dict):
        raise HttpRefusal(400, msg("the body is not a JSON object"), msg('send an object like {"group": "web"}'))
    return fields
