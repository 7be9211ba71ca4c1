"""The server of the control socket, which SMF methods, the command and the console use (docs/reference/control.md).

A request is one JSON object on one line. The reply is one or more JSON lines, and a line with "ok" ends it. Every user
may connect: the kernel identifies the user, and _clients/ decides what the user may do. Users other than root
have tighter limits.
"""

import asyncio
import json
import os
import resource
import traceback
from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any

from sundog import message_codec, platforms, runtime
from sundog.config.size_limits import MAX_MESSAGE_BYTES
from sundog.control.operation_table import MANAGE, OPERATIONS, READ, BadRequest, parse_request, required_right
from sundog.control.rights import CONSOLE_USER, Denied, Rights, derive_rights
from sundog.core.ledger._suspensions import list_active
from sundog.core.ledger.ledger import NEW_ENTRY
from sundog.core.ledger.maintenance import record_key
from sundog.daemon._clients.authorisation import ClusterFacts, check_request
from sundog.daemon._clients.caller_rights import CallerDirectory, is_root
from sundog.daemon._clients.control_backend import ControlBackend
from sundog.daemon._clients.user_request_rate_limits import RateLimited, RateLimiter
from sundog.daemon.components import Daemon
from sundog.daemon.health_reports.exception_guard import InternalError
from sundog.daemon.operations import Answer, ClientCall, Handler, SharedCall, load_handlers, one_line
from sundog.daemon.tasks import TaskSet
from sundog.errors import SundogError
from sundog.journal.writer import JournalWriter
from sundog.json_lines import encode_line
from sundog.messages import Message, msg
from sundog.resource._callers.smf_instances import group_zones
from sundog.solaris.rbac import peer_uid

MAX_LINE_BYTES = MAX_MESSAGE_BYTES
#: The longest line of a user who may not configure. Longer lines are read in parts of this size.
MAX_USER_LINE_BYTES = 64 << 10
MAX_FOLLOWERS = 128
MAX_CONNECTIONS_PER_USER = 32
MAX_DENIALS_PER_MINUTE = 10
_FIRST_BATCH_DELAY_S = 0.01
_BATCH_DELAY_S = 0.05
_MAX_BATCH_DELAY_S = 2.0
_THROTTLE_DELAY_S = 0.003


class BaseControlServer(ABC):
    """Serves the control socket at `path`, for any daemon. `handlers` has an entry for each operation."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        path: str,
        daemon: ControlBackend,
        journal: JournalWriter,
        handlers: Mapping[str, Handler],
    ) -> None:
        self.loop = loop
        self.path = path
        self.daemon = daemon
        self.journal = journal
        self.callers = CallerDirectory(loop, self._derive_rights)
        self._server: asyncio.AbstractServer | None = None
        self._clients = TaskSet(loop, "a client of the control socket")
        self._watchers: list[asyncio.Event] = []
        self._wake_timer: asyncio.TimerHandle | None = None
        self._status_built_at = float("-inf")
        self._mark: object = None
        self._status_cpu_s = 0.0  # CPU time that the last status for a watcher took
        self._closing = False
        self._followers = self._connected = 0
        self._users: Counter[int] = Counter()  # connections by uid, without root's
        self._denials: tuple[int, Counter[str]] = (0, Counter())  # minute, and denials per user in it
        self._rate_limiter = RateLimiter(loop.time)
        self._throttle_lock = asyncio.Lock()
        self._status_lock = asyncio.Lock()
        self._is_full = False  # CLIENTS-FULL has been logged
        self._handlers = dict(handlers)

    @abstractmethod
    def group_names(self) -> Collection[str]: ...

    @abstractmethod
    def zones_by_group(self) -> dict[str, list[str]]: ...

    def _read_facts(self) -> ClusterFacts:
        """Return the groups and suspensions, on which the rights of a group's administrator depend."""
        raise NotImplementedError

    async def _derive_rights(self, user: str, held: Sequence[str]) -> Rights:
        """Return the rights that a user's authorisations give in the present configuration. Raises Denied."""
        zones = self.zones_by_group()
        return derive_rights(platforms.current().accounts.add_full_names(held, zones), zones)

    def forget_callers(self) -> None:
        """Look all callers up again, also those that follow the status, because rights have changed."""
        self.callers.clear_cache()
        self.notify_watchers()

    def check_group_rights(self, call: SharedCall) -> None:
        """Raise Denied unless the rights of `call.caller` cover the request, or BadRequest."""
        check_request(call.caller.user, call.caller.rights, call.name, call.params, self._read_facts)

    def _create_call(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, uid: int) -> SharedCall:
        return SharedCall(self, reader, writer, uid)

    async def open(self) -> None:
        if os.path.exists(self.path):
            os.unlink(self.path)
        self._server = await asyncio.start_unix_server(self._accept, self.path, limit=MAX_USER_LINE_BYTES)
        os.chmod(self.path, 0o666)

    async def close(self) -> None:
        self._closing = True
        if self._server is not None:
            self._server.close()
        if self._wake_timer is not None:
            self._wake_timer.cancel()
        self._clients.cancel()
        await self._clients.wait_all()

    # ---- watchers

    def notify_watchers(self, mark: object = None) -> None:
        """Wake the watchers soon, because the status may have changed. Several changes are batched into one wake-up.

        If `mark` is the same as in the last call, the change is routine, such as a heartbeat. Routine wake-ups are
        spaced so that they use about 1 % of the CPU time.
        """
        routine = mark is not None and mark == self._mark
        self._mark = self._mark if mark is None else mark
        if not self._watchers or routine and self._wake_timer is not None:
            return
        if routine:
            at = self.loop.time() + max(_BATCH_DELAY_S, min(100 * self._status_cpu_s, _MAX_BATCH_DELAY_S))
        else:
            at = max(self.loop.time() + _FIRST_BATCH_DELAY_S, self._status_built_at + _BATCH_DELAY_S)
        if self._wake_timer is None or self._wake_timer.when() > at:
            if self._wake_timer is not None:
                self._wake_timer.cancel()
            self._wake_timer = self.loop.call_at(at, self._wake_watchers)

    def _wake_watchers(self) -> None:
        self._wake_timer, self._status_built_at = None, self.loop.time()
        for watcher in self._watchers:
            watcher.set()

    @contextmanager
    def measure_status_cost(self) -> Iterator[None]:
        """Measure the CPU time that a watcher needs to build the status."""
        began = runtime.current().thread_time()
        yield
        self._status_cpu_s = runtime.current().thread_time() - began
        self._status_built_at = self.loop.time()

    @contextmanager
    def register_watcher(self, call: SharedCall) -> Iterator[asyncio.Event]:
        """Provide an event that is set when the status may have changed. Raises BadRequest."""
        changed = asyncio.Event()
        with self.register_follower(call):
            self._watchers.append(changed)
            try:
                yield changed
            finally:
                self._watchers.remove(changed)

    @contextmanager
    def register_follower(self, call: SharedCall) -> Iterator[None]:
        """Count a client that stays connected to follow changes. Raises BadRequest if there are too many."""
        if self._followers >= (MAX_FOLLOWERS if is_root(call.uid) else MAX_FOLLOWERS // 2):
            raise BadRequest(
                msg(
                    "{followers} clients already follow the status or the journal of this node",
                    followers=self._followers,
                ),
                msg("end some of them, but no daemon; to list them, run 'ps -fp $(pgrep -d, -f sundog)'"),
            )
        self._followers += 1
        try:
            yield
        finally:
            self._followers -= 1

    # ---- one client

    def _accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        uid = peer_uid(writer.get_extra_info("socket"))
        if (
            uid is None
            or not is_root(uid)
            and (self._users[uid] >= MAX_CONNECTIONS_PER_USER or sum(self._users.values()) >= max_connections() // 2)
        ):
            error = (
                Denied(msg("the coordinator accepts connections only from its own zone"))
                if uid is None
                else SundogError(
                    msg("too many user commands are connected to the coordinator"),
                    msg("end some of them, but no daemon; to list them, run 'ps -fp $(pgrep -d, -f sundog)'"),
                )
            )
            writer.write(encode_line(message_codec.attach(error_reply(error))))
            writer.close()
            return
        if self._connected >= max_connections():
            # Send no reply: an SMF method would take it for a refusal by the cluster, and would not retry.
            writer.transport.abort()
            if not self._is_full:
                self._is_full = True
                self.journal.add(
                    "CLIENTS-FULL",
                    "error",
                    msg(
                        "the coordinator has {connected} clients and refuses further connections; to list the "
                        "clients, run 'ps -fp $(pgrep -d, -f sundog)'",
                        connected=self._connected,
                    ),
                )
            return
        self._is_full = False
        self._connected += 1
        self._users[uid] += not is_root(uid)
        # Use our own task: before Python 3.12, asyncio reports the error of a client task only at garbage collection.
        self._clients.start_task(self._serve_client(self._create_call(reader, writer, uid)))

    async def _serve_client(self, call: SharedCall) -> None:
        try:
            while not self._closing:
                try:
                    line = await self._read_line(call)
                except SundogError as error:
                    await call.send_reply(error_reply(error))
                    break
                if not line:
                    break
                await self.throttle(call)
                await self._handle_request(line, call)
            # The descriptor stays open until the client has read the last reply, and counts against the limits until
            # then.
            call.writer.close()
            await call.writer.wait_closed()
        except (ConnectionError, asyncio.CancelledError):
            # The client has disconnected or the daemon is ending, so no reply can be sent.
            pass
        except Exception:
            if is_root(call.uid):
                raise
            if self._take_log_quota(call):
                self.journal.log_line(traceback.format_exc())
        finally:
            self._connected -= 1
            self._users[call.uid] -= not is_root(call.uid)
            call.writer.close()

    async def throttle(self, call: SharedCall) -> None:
        """Serve users other than root one at a time, with a pause, so that their requests cannot delay heartbeats."""
        if not is_root(call.uid):
            async with self._throttle_lock:
                await asyncio.sleep(_THROTTLE_DELAY_S)

    async def wait_for_status_turn(self) -> None:
        """Let timers and frames pass before each status. Several in a row could outlast the leader's authority."""
        async with self._status_lock:
            await asyncio.sleep(0)

    async def _read_line(self, call: SharedCall) -> bytes:
        """Return the next line, or b"" at the end of the input. Raises SundogError."""
        line = bytearray()
        is_complete = False
        while not is_complete:
            try:
                line += await call.reader.readuntil()
                is_complete = True
            except asyncio.IncompleteReadError as end:
                line += end.partial
                is_complete = True
            except asyncio.LimitOverrunError as overrun:
                caller = await self.callers.identify(call.uid, {})
                if not caller.rights.configure and caller.user != CONSOLE_USER:
                    raise Denied(
                        msg(
                            "{user} may not send more than {max_user_line_bytes} bytes",
                            user=caller.user,
                            max_user_line_bytes=MAX_USER_LINE_BYTES,
                        ),
                        msg("to allow it, run 'sundog allow {user} --configure' as root", user=caller.user),
                    ) from None
                line += await call.reader.readexactly(overrun.consumed)
            if len(line) > MAX_LINE_BYTES:
                raise BadRequest(msg("the line is longer than {max_line_bytes} bytes", max_line_bytes=MAX_LINE_BYTES))
        return bytes(line)

    async def _handle_request(self, line: bytes, call: SharedCall) -> None:
        try:
            _decode_request(line, call)
            call.name, call.params = parse_request(call.request)
            await self.authorise(call)
            right = required_right(call.name, call.params)
            if right == MANAGE:
                self._apply_rate_limit(call)
            if call.caller.by and "by" in call.params:
                call.params["by"] = call.caller.by
            elif call.caller.by and right == MANAGE:
                call.log_request(call.caller.by, call.name, call.params.get("group", ""))
            reply = await self._handlers[call.name](call, **call.params)
            if reply is not None:
                await call.send_reply(reply)
        except SundogError as error:
            await call.send_reply(error_reply(error))
        except Exception as error:
            only_reads = call.name in OPERATIONS and required_right(call.name, call.params) == READ
            if isinstance(error, ConnectionError) or (call.caller.rights.root and not only_reads):
                raise
            # Neither a user's request nor a read-only one may end the coordinator. A failed step of the core still
            # does.
            message = one_line(
                msg(
                    "'{operation}' of {user} has failed: {error}",
                    operation=call.name,
                    user=call.caller.by or call.caller.user,
                    error=repr(error),
                )
            )
            if self._take_log_quota(call):
                self.journal.log_line(traceback.format_exc())
                self.daemon.log("REQUEST-FAILED", "error", message)
            await call.send_reply(error_reply(InternalError(message, msg("this is a bug in Sundog; please report it"))))

    async def authorise(self, call: SharedCall) -> None:
        """Look up the caller's current rights. Raises Denied if they do not cover the request, or SundogError."""
        call.caller = await self.callers.identify(call.uid, call.request)
        try:
            self.check_group_rights(call)
        except Denied as error:
            if required_right(call.name, call.params) != READ:
                self._log_refusal(call, error)
            raise

    def _apply_rate_limit(self, call: SharedCall) -> None:
        """Count the request against the caller's rate limit. Raises RateLimited."""
        try:
            self._rate_limiter.count_request(call.caller.user, call.caller.rights, call.name)
        except RateLimited as error:
            self._log_refusal(call, error)
            raise

    def _log_refusal(self, call: SharedCall, error: SundogError) -> None:
        if self._take_log_quota(call):
            text = one_line(_name_caller(error.what, call.caller.by))
            self.daemon.log(
                "DENIED", "notice", text, fields={"user": call.caller.user, "op": call.name, "error": error.code}
            )

    def _take_log_quota(self, call: SharedCall) -> bool:
        """Count one log entry for the user, and return whether it may be written.

        The quota keeps one user's mistakes from pushing everything else out of the journal.
        """
        minute = int(self.loop.time() // 60)
        if self._denials[0] != minute:
            self._denials = minute, Counter()
        self._denials[1][call.caller.user] += 1
        return self._denials[1][call.caller.user] <= MAX_DENIALS_PER_MINUTE


class ControlServer(BaseControlServer):
    """Serves all operations, for a coordinator."""

    daemon: Daemon

    def __init__(self, loop: asyncio.AbstractEventLoop, path: str, daemon: Daemon, journal: JournalWriter) -> None:
        super().__init__(loop, path, daemon, journal, load_handlers())
        self.unfinished_source = ""  # text of a configuration whose apply still waits for nodes to be removed

    def group_names(self) -> Collection[str]:
        return self.daemon.rollout.cluster.groups.keys()

    def zones_by_group(self) -> dict[str, list[str]]:
        return {name: group_zones(group) for name, group in self.daemon.cluster.groups.items()}

    async def _derive_rights(self, user: str, held: Sequence[str]) -> Rights:
        rights = await super()._derive_rights(user, await self.daemon.cluster_rights.withhold_revoked(user, held))
        if not rights.zones:
            return rights
        groups = self.daemon.cluster.groups
        times = await self.daemon.rollout.read_part_times()
        part_times = {
            name: times.date_visible_parts(groups[name], {zone for group, zone in rights.zones if group == name})
            for name in {group for group, _ in rights.zones}
        }
        parts = frozenset((name, part) for name in part_times for part in part_times[name])
        return rights._replace(parts=parts, part_times=part_times)

    def _read_facts(self) -> ClusterFacts:
        def list_authors(subject: str) -> list[str]:
            return [
                suspension.by
                for suspension in list_active(self.daemon.node.ledger.maintenance.get(record_key(subject)))
            ]

        def find_stopper(group: str, name: str) -> str | None:
            record = self.daemon.node.ledger.groups.get(group, NEW_ENTRY).stop_records.get(name)
            return record.by if record else None

        def list_failed(group: str) -> set[str]:
            status = self.daemon.status()["groups"][group]
            services = (status["service"], *status.get("applications", {}).values())
            return {service["resource"] for service in services if service["state"] == "failed"}

        return ClusterFacts(self.daemon.cluster.groups, list_authors, find_stopper, list_failed)

    def _create_call(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, uid: int) -> ClientCall:
        return ClientCall(self, reader, writer, uid)


def _name_caller(refusal: str, label: str) -> str:
    """Return a refusal with the caller's full label, which may include an address, in place of the user's name."""
    if not isinstance(refusal, Message) or "user" not in refusal.arguments:
        return refusal
    return msg(refusal.template, **{**refusal.arguments, "user": label})


def max_connections() -> int:
    """Return the limit on connections: half of the descriptors that this process may open."""
    return resource.getrlimit(resource.RLIMIT_NOFILE)[0] // 2


def error_reply(error: SundogError) -> Answer:
    """Return the reply that reports an error on the control socket."""
    text = msg("{what} (output: {output})", what=error.what, output=error.said) if error.said else error.what
    return {**error.answer(), "error": text, **({"denied": True} if isinstance(error, Denied) else {})}


def _decode_request(line: bytes, call: SharedCall) -> None:
    """Make the line the call's current request. Raises BadRequest.

    Only root's messages keep their IDs. Other users send only their own words, and must not make the coordinator render
    templates.
    """
    request = _parse_request(line)
    call.wants_ids = isinstance(request, dict) and message_codec.KEY in request
    call.request = message_codec.restore(request) if is_root(call.uid) else request


def _parse_request(line: bytes) -> Any:
    """Parse one request line. Raises BadRequest."""
    try:
        return json.loads(line)
    except (ValueError, RecursionError):
        raise BadRequest(msg("not a JSON object on one line")) from None
