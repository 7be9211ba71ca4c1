"""A new configuration on its way to being this node's: checked, kept, agreed through the ledger, applied to SMF."""

import asyncio
import os
import threading
from concurrent.futures import Executor
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Any, Callable, Coroutine, Iterable, Mapping, Optional, Sequence, TypeVar

from sundog.config import limits
from sundog.config.diff import Diff, affected, diff
from sundog.config.edit import without_work
from sundog.config.install import BEFORE, install
from sundog.config.load import parse
from sundog.config.model import Cluster
from sundog.config.sections import paths
from sundog.config.sections.placement import has_rules
from sundog.config.smf_values import too_long
from sundog.control.client import END
from sundog.core.cause import codes
from sundog.core.group import holdings
from sundog.core.lead.upkeep import TOO_EARLY
from sundog.core.ledger import formats
from sundog.core.ledger.effects import FetchConfig
from sundog.core.ledger.events import Configured, Event
from sundog.core.ledger.ledger import Ledger
from sundog.core.ledger.requests import ApplyConfiguration, LeaderRequest, VacateNodes
from sundog.core.vote import voters
from sundog.daemon.groups.execute import Execution, Tell
from sundog.daemon.groups.pausing import Pauses
from sundog.daemon.settings.bundle import Bundle, BundleServer, FetchFailed, Shelf, fetch, not_kept
from sundog.daemon.settings.heartbeats import LinkStates, must_stay_in_touch
from sundog.daemon.settings.history import History
from sundog.daemon.settings.resource_keys import must_be_readable_by_all
from sundog.daemon.tasks import Tasks, in_thread
from sundog.errors import ConfigProblem, NotPermitted, SundogError
from sundog.json_types import Answer
from sundog.resource.parts.layout import LayoutFailed
from sundog.text import shorten_message

_AGAIN_S = 1.0
_LARGE = 4096  # characters
_HELD_FOR_S = 10.0  # then starts that wait for instances are left to other nodes
_AGREED_WITHIN_S = 8.0
_SLOWEST_RETRY_S = 30.0  # for instances that SMF has refused
_LASTS_S = 3.0  # a trouble that passes sooner, as a fetch that is repeated, is no failure
_LOOK_S = 0.05
MAX_REASON = 300  # characters of a cause that go into a heartbeat
LAID_OUT_WITHIN_S = 330.0  # more than svccfg is given

Result = TypeVar("Result")
Taken = tuple[Bundle, Cluster, Diff, Mapping[str, str]]
Ask = Callable[[LeaderRequest], Coroutine[Any, Any, Answer]]


class Outdated(SundogError):
    """A change was made to a configuration that is no longer in force."""


class Settlement:
    """Follows the configuration that the ledger names. `apply_to_smf` blocks; `ask` puts a request to the leader."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        pool: Executor,
        cluster: Cluster,
        name: str,
        key: bytes,
        shelf: Shelf,
        types: Mapping[str, type],
        execution: Execution,
        ledger: Callable[[], Ledger],
        ask: Ask,
        apply_to_smf: Callable[[Cluster], None],
        happen: Callable[[Event], None],
        tell: Tell,
    ) -> None:
        self.loop = loop
        self.pool = pool
        self.cluster = cluster
        self.name = name
        self.key = key
        self.shelf = shelf
        self.types = types
        self.execution = execution
        self.ledger = ledger
        self.ask = ask
        self.apply_to_smf = apply_to_smf
        self.happen = happen
        self.tell = tell
        self.server = BundleServer(loop, shelf, key, Bundle(cluster.source, cluster.files), tell)
        self.link_states: LinkStates = lambda peer: {}
        # Links or timing edited by hand are a repair: the configuration that they replace must not come back.
        named = ledger().config_digest
        self._replaced = ledger().config_version if named not in ("", cluster.digest) and shelf.get(named) else 0
        self.history = History(os.path.join(os.path.dirname(shelf.kept), "configurations"), self._superseded_by)
        self._read = cluster  # the last one that was parsed: checked, then applied
        self._compared: Optional[tuple[Cluster, Cluster, Diff]] = None
        self._tasks = Tasks(loop, "a new configuration")
        self._asked: set[str] = set()  # what this run has put to the leader, who may still take it
        self._order: Optional[FetchConfig] = None
        self._task: "Optional[asyncio.Task[None]]" = None
        self._settled = asyncio.Event()
        self.outside = ""  # why this host belongs to the cluster no more, or not yet
        self._late: "Optional[asyncio.Task[None]]" = None  # lays out what was in force before this run began
        self._unmade: tuple[str, ...] = ()  # groups whose instances are not there yet, or are others
        self._files = threading.Lock()
        self._over = False
        self._written: "Optional[asyncio.Future[None]]" = None  # the last that a thread has put, or puts, in force
        #: Group -> why its instances could not be set up here. Such a group does not start on this host.
        self.refused: Mapping[str, str] = {}
        self._trouble = ""  # why this host does not take the configuration at all
        self.failures_changed: Callable[[], None] = lambda: None
        self.groups_changed: Callable[[set[str]], None] = lambda groups: None
        self._attempts = 0
        self._retry_now = False
        self._pauses = Pauses(execution)

    async def open(self) -> None:
        await self.server.open(list(paths.seats(self.cluster, self.name).values()))

    async def close(self) -> None:
        self._tasks.cancel()
        await self.server.close()
        with self._files:  # what is being put in place is one configuration
            self._over = True

    # ---- instances that are not set up yet, or cannot be

    @property
    def failures(self) -> dict[str, str]:
        """`refused`, and under "" why this host does not take the configuration at all."""
        return {**({"": self._trouble} if self._trouble else {}), **self.refused}

    def catch_up(self, lay_out: Callable[[], None], groups: Iterable[str], refused: Mapping[str, str] = {}) -> None:
        """Have the configuration that this run began with laid out, beside all else; starts of `groups` wait for it.

        `refused`: the outcome of an attempt that was made already.
        """
        self._unmade = tuple(groups)
        self.execution.hold(self._unmade)
        if refused:
            self._made(refused)
        self._late = self._tasks.begin(self._catch_up(lay_out))

    async def _catch_up(self, lay_out: Callable[[], None]) -> None:
        until = self.loop.time() + _HELD_FOR_S
        pause_s = _AGAIN_S

        def held_up(trouble: str) -> None:
            if self.loop.time() >= until:
                self.execution.refuse_held(f"its instances cannot be made here: {trouble}")

        while True:
            if self.refused:
                await self._pause(pause_s)
                pause_s = min(2 * pause_s, _SLOWEST_RETRY_S)
            refused = await self._insist("the configuration of this host", lambda: self._lay_out(lay_out), held_up)
            if self.refused and not refused:
                self.tell("CONFIGURED", "notice", f"the SMF instances of {', '.join(self.refused)} are set up now")
            self._made(refused)
            self._attempts += 1
            if not refused:
                return

    async def _pause(self, seconds: float) -> None:
        """A start that the leader ordered before it heard of the failure is left to another node."""
        until = self.loop.time() + seconds
        while self.loop.time() < until and not self._retry_now:
            self.execution.refuse_held(shorten_message(LayoutFailed(self.refused).what, MAX_REASON))
            await asyncio.sleep(min(_AGAIN_S, 4 * _LOOK_S))
        self._retry_now = False

    async def _lay_out(self, call: Callable[..., None], *what: Any) -> Mapping[str, str]:
        """As `refused`. Raises SundogError, OSError."""
        try:
            await self._write(call, *what)
        except LayoutFailed as failed:
            return failed.causes
        return {}

    def _made(self, refused: Mapping[str, str]) -> None:
        before = self.refused
        self.refused = refused
        self._unmade = tuple(name for name in refused if name in self.cluster.groups)
        self.execution.hold(self._unmade)
        if refused != before:
            if refused:
                self.tell("CONFIG-NOT-TAKEN", "error", LayoutFailed(refused).what)
            self.failures_changed()

    def _set_trouble(self, trouble: str) -> None:
        if trouble != self._trouble:
            self._trouble = trouble
            self.failures_changed()

    async def outcome(self, version: int) -> dict[str, str]:
        """`failures`, once this host has dealt with that configuration. What SMF has refused is tried again first."""
        began_at = self.loop.time()
        attempts = self._attempts
        self._retry_now = self._retry_now or bool(self._trouble)
        while self.loop.time() < began_at + LAID_OUT_WITHIN_S:
            waited_s = self.loop.time() - began_at
            if self._trouble:
                if waited_s >= _LASTS_S:
                    return self.failures
            elif self._task is None and (self.version or 0) >= version:
                if self._late is None or self._late.done() or self._attempts > attempts:
                    return self.failures
                self._retry_now = bool(self.refused)
            elif self._task is None and waited_s >= _AGREED_WITHIN_S:
                return {}  # it has not heard of it, as a host that is down
            await asyncio.sleep(_LOOK_S)
        return {"": f"it has not set up its SMF instances within {LAID_OUT_WITHIN_S:g} s"}

    # ---- an operator applies

    async def read(self, source: str, files: Mapping[str, str]) -> Cluster:
        """A large file is parsed in a thread, or it would hold up the heartbeats. Raises ConfigProblem."""
        if (source, files) != (self._read.source, self._read.files):
            reading = partial(parse, source, name="cluster.yaml", types=self.types, files=files)
            parsed = reading() if len(source) < _LARGE else await in_thread(self.loop, reading)
            self._read = parsed.with_separator(self.cluster.separator)
        return self._read

    def difference(self, old: Cluster, new: Cluster) -> Diff:
        """Compare two configurations.

        The last result is kept, because the preview, the apply and this node's own update all need the same one.
        """
        compared = self._compared  # read once: the thread that updates SMF calls this too
        if compared is None or compared[0] is not old or compared[1] is not new:
            compared = (old, new, diff(old, new))
            self._compared = compared
        return compared[2]

    @property
    def version(self) -> Optional[int]:
        """That of `cluster`; None while the ledger names another configuration."""
        ledger = self.ledger()
        return ledger.config_version if ledger.config_digest == self.cluster.digest else None

    def _superseded_by(self) -> int:
        forced = self.ledger().forced
        return forced.generation if forced is not None and self.name not in forced.survivors else 0

    async def remember(self) -> None:
        """Keep the configuration in force: one that a host starts with is not in its history yet. Raises NotKept."""
        if self.version is not None:
            try:
                await in_thread(self.loop, partial(self.history.keep, self.version, self.cluster))
            except OSError as error:
                raise not_kept(error, "the configuration in force") from error

    def extensible(self, change: Diff, new: Cluster) -> dict[str, tuple[str, ...]]:
        """The groups that stay online while their resources change, as Ask.extends."""
        return holdings.live(change, new, self.ledger())

    def must_be_based_on(self, version: Optional[int], new: Cluster) -> None:
        """The leader closes the remaining gap: it compares the digest of what this node has when it asks."""
        ledger = self.ledger()
        if version not in (None, ledger.config_version) and new.digest != ledger.config_digest:
            raise Outdated(
                f"the change is based on configuration {version}, but {ledger.config_version} is in force",
                "'sundog rollback --list' shows what has changed; make your change again in a new "
                f"'sundog export', or overwrite the others with --base {ledger.config_version}",
            )

    async def prepare(self, new: Cluster) -> Bundle:
        """Pack `new` for `propose`, and save the configuration in force. Raises NotKept."""
        bundle = Bundle(new.source, new.files)
        if bundle.is_large:
            await in_thread(self.loop, bundle.packed)  # on the loop it would hold up the heartbeats
        await self.remember()
        return bundle

    async def propose_removal_step(self, leaving: Sequence[str]) -> Answer:
        """Propose the configuration in force, with these nodes stripped of their groups and votes."""
        text = self.cluster.source
        for name in leaving:
            text = without_work(text, name)
        between = parse(text, name="cluster.yaml", types=self.types, files=self.cluster.files)
        _must_keep_size_limits(between, self.cluster, self.ledger())
        change = diff(self.cluster, between)
        answer = await self.propose(
            between, change, Bundle(between.source, between.files), self.extensible(change, between)
        )
        with suppress(NotPermitted):  # a leader of the first release moves them without being asked
            await self.ask(VacateNodes(tuple(leaving)))
        return answer

    async def propose(
        self, new: Cluster, change: Diff, bundle: Bundle, extends: Mapping[str, tuple[str, ...]]
    ) -> Answer:
        """Store a validated configuration and ask the leader to put it in force. `extends` is from `extensible`."""
        ledger = self.ledger()
        if bundle.digest == ledger.config_digest:
            return {"ok": True, "text": "this configuration is in force already", "version": ledger.config_version}
        self._asked.add(bundle.digest)
        self.shelf.put(bundle)
        names = voters.wanted(new)
        request = ApplyConfiguration(bundle.digest, change.removed + change.changed, live_groups=extends)
        if change.coming or change.going:
            said = await self._ask_for_nodes(
                replace(request, nodes=tuple(new.nodes), voters=names, changes_members=True)
            )
        else:
            said = await self.ask(replace(request, voters=names if names != voters.wanted(self.cluster) else ()))
        agreed = await self.agreed(bundle.digest)
        if self.ledger().config_digest != bundle.digest:
            agreed = ledger.config_version + 1  # a later change must not pass for this one
        return {"ok": True, "text": f"{said['text']}; {change}", "version": agreed}

    async def _ask_for_nodes(self, request: ApplyConfiguration) -> Answer:
        try:
            return await self.ask(request)
        except NotPermitted as refused:
            if self.ledger().format >= formats.SECOND or refused.code != codes.UNKNOWN_GROUP:
                raise
            raise ConfigProblem(
                "nodes cannot come or go while an earlier version of Sundog leads the cluster",
                "upgrade the other hosts first",
            ) from refused

    def must_be_possible(self, change: Diff, new: Cluster) -> None:
        if new.name != self.cluster.name:
            raise ConfigProblem(
                f"the file is for cluster {new.name}, and this is cluster {self.cluster.name}",
                f"apply it on a host of {new.name}; a name cannot change while the cluster runs",
            )
        if self.name not in new.nodes:
            raise ConfigProblem(f"{self.name}, this host, is not among its nodes", "apply it on a node that stays")
        unknown = [
            name
            for name, member in self.ledger().members.items()
            if member.joined and name not in self.cluster.nodes and name not in new.nodes
        ]
        if unknown:
            # They would go without a word about their groups and votes: what this host has is no measure of who goes.
            raise ConfigProblem(
                f"{unknown[0]} is in the cluster and not among its nodes: the configuration that this "
                "host has is an older one, or was changed by hand",
                f"apply it on a host that has the one in force; there 'sundog node remove {unknown[0]}' takes that out",
            )
        if change.fixed:
            raise ConfigProblem(
                f"{', '.join(change.fixed)}: cannot change while the cluster runs",
                "disable the coordinator on every node, put the file in place, enable it again",
            )
        _must_fit_into_smf(new, self.cluster)
        _must_keep_size_limits(new, self.cluster, self.ledger())
        must_be_readable_by_all(new, self.ledger())
        must_stay_in_touch(self.cluster, new, change, self.ledger(), self.link_states)
        later = (
            "there are alerts"
            if new.alerts
            else "groups have monitors"
            if any(group.monitors for group in new.groups.values())
            else ""
        )
        later = later or ("hosts have monitors" if new.monitors else "")
        later = later or ("there are cluster links" if new.cluster_links else "")
        later = later or ("there are placement rules" if has_rules(new) else "")
        if later and self.ledger().format < formats.SECOND:
            raise ConfigProblem(f"{later}, and not every node is known to run a version that has them", TOO_EARLY[1])
        if self.ledger().format < formats.THIRD and any(
            not one.watch.standby for group in new.groups.values() for one in group.resources
        ):
            raise ConfigProblem(
                "watch.standby is set, and not every node is known to run a version that has it", TOO_EARLY[1]
            )
        for old in {**self.cluster.retired, **self.cluster.holders}.values():
            again = next(
                (
                    one.name
                    for one in new.holders.values()
                    if one.name != old.name and replace(one, name=old.name) == old
                ),
                None,
            )
            if again is not None and old.name in self.ledger().voters:
                raise ConfigProblem(
                    f"holder {again}: {old.name}, which votes, is the same place, and has one writer",
                    f"keep the name {old.name}; or apply it without, and with {again} when 'sundog "
                    f"quorum status' does not show {old.name} any more",
                )

    async def agreed(self, digest: str) -> int:
        """The version under which it is in force here, or the ledger's when that takes longer."""
        until = self.loop.time() + _AGREED_WITHIN_S
        while self.cluster.digest != digest and self.loop.time() < until:
            self._settled.clear()
            try:
                await asyncio.wait_for(self._settled.wait(), until - self.loop.time())
            except asyncio.TimeoutError:
                break
        return self.ledger().config_version

    # ---- the ledger names one

    def wanted(self, order: FetchConfig) -> None:
        """Get this configuration, from wherever it is; the same order again changes nothing."""
        if self._order == order and self._task is not None:
            return
        self._order = order
        self._set_trouble("")
        if self._task is not None:
            self._task.cancel()
        self._task = self._tasks.begin(self._settle(order))

    async def _settle(self, order: FetchConfig) -> None:
        while True:
            order, taken = await self._insist(
                f"configuration {order.version} from {order.source}", partial(self._take_current, order)
            )
            if self._current(order) is order:
                break
            # It was rolled back while it was written. Its groups must not start on what SMF has now.
            change = taken[2]
            self._unmade = tuple({*self._unmade, *change.removed, *change.changed})
        self._follow(order, *taken)
        self._task = None
        self._settled.set()

    def _current(self, order: FetchConfig) -> FetchConfig:
        """Return `order`, or an order for this host's own configuration if the cluster has rolled back to that.

        The core orders nothing then, but an attempt at the abandoned configuration may have changed files and SMF.
        """
        ledger = self.ledger()
        if ledger.config_version != order.version and ledger.config_digest == self.cluster.digest:
            return FetchConfig(ledger.config_version, ledger.config_digest, order.source)
        return order

    async def _take_current(self, order: FetchConfig) -> tuple[FetchConfig, Taken]:
        order = self._current(order)
        return order, await self._taken(order)

    async def _insist(
        self,
        what: str,
        attempt: Callable[[], Coroutine[Any, Any, Result]],
        failed: Callable[[str], None] = lambda trouble: None,
    ) -> Result:
        """Again and again, until it succeeds; the same trouble is told once, and `failed` each time."""
        trouble = ""
        began_at = self.loop.time()
        pause_s = _AGAIN_S
        while True:
            version = self.ledger().config_version
            refused = False
            try:
                result = await attempt()
                self._set_trouble("")
                return result
            except SundogError as error:
                again = str(error)
                refused = isinstance(error, LayoutFailed)
            except OSError as error:
                again = str(not_kept(error, "a file of this host"))
            if again != trouble:
                trouble = again
                self.tell("CONFIG-NOT-TAKEN", "error", f"{what}: {trouble}")
            if self.loop.time() >= began_at + _LASTS_S and not self.outside:
                self._set_trouble(trouble)
            failed(again)
            if refused:
                await self._back_off(pause_s, version)
                pause_s = min(2 * pause_s, _SLOWEST_RETRY_S)
            else:
                await asyncio.sleep(_AGAIN_S)

    async def _back_off(self, seconds: float, version: int) -> None:
        """Wait before SMF is asked again, but no longer once an operator asks or another configuration is in force."""
        until = self.loop.time() + seconds
        while self.loop.time() < until and not self._retry_now and self.ledger().config_version == version:
            await asyncio.sleep(4 * _LOOK_S)
        self._retry_now = False

    async def _write(self, call: Callable[..., None], *what: Any) -> None:
        """In a thread, which goes on though its order is cancelled: an older configuration must not come last."""
        if self._written is not None:
            await asyncio.wait([self._written])
        written = self._written = self.loop.run_in_executor(self.pool, call, *what)
        # After a cancellation nobody else fetches its error, which the event loop would report as a defect.
        written.add_done_callback(lambda done: done.cancelled() or done.exception())
        await asyncio.wait([written])
        written.result()

    async def _taken(self, order: FetchConfig) -> Taken:
        """The configuration that the order names, in force on this host, and `refused`. Raises SundogError, OSError."""
        bundle = await self._bundle(order)
        new = await self.read(bundle.source, bundle.files)
        if self.name not in new.nodes:
            self.shelf.put(bundle)  # it is looked at again each second
            outside = ConfigProblem(
                f"{self.name} is not among its nodes: this host is in the cluster no more, or not yet",
                f"'sundog node add {self.name}' on one of them takes it in; else, here: {END}",
            )
            self.outside = f"configuration {order.version}: {outside}"
            raise outside
        change = self.difference(self.cluster, new)
        spreads = self.ledger().timeouts is not None and order.version != self._replaced
        fixed = change.fixed if spreads else change.fixed + change.heartbeats
        if fixed:
            raise ConfigProblem(
                f"{', '.join(fixed)}: differs from what this node was started with",
                "copy the other nodes' /etc/sundog here and restart the coordinator",
            )
        active = set(self.execution.active())
        live = change.changed if self.ledger().format >= formats.THIRD else change.extended
        extended = {name for name in active.intersection(live) if holdings.covers(self.ledger(), new.groups[name])}
        replaced = [name for name in change.removed + change.changed if name not in extended]
        running = [name for name in replaced if name in active]
        if running:
            # It was brought online here by the configuration before: put in force now, it would be lost sight of.
            raise ConfigProblem(
                f"group {', '.join(running)}: its resources change while it is active on this node",
                f"sundog group offline {running[0]}, and online after",
            )
        paused = {name: affected(self.cluster, new, name) for name in extended.difference(change.extended)}
        await self._pauses.stop(order.version, paused)
        if self._late is not None:
            self._late.cancel()  # this one is laid out instead
        self.execution.hold({*self._unmade, *replaced, *paused})
        try:
            refused = await self._lay_out(self._put_in_force, bundle, new, order.version, change)
            if extended & refused.keys():
                # The group runs, and its next stop would wait for instances that do not exist.
                raise LayoutFailed(refused)
            await self._pauses.stops_ended(paused)
        except BaseException:
            self.execution.hold(self._unmade)
            raise
        return bundle, new, change, refused

    def _follow(
        self, order: FetchConfig, bundle: Bundle, new: Cluster, change: Diff, refused: Mapping[str, str]
    ) -> None:
        self.cluster = new
        self.outside = ""
        self.server.current = bundle
        if change.heartbeats:
            self._tasks.begin(self.open())
        self._asked.discard(bundle.digest)
        self.shelf.clear(keep={bundle.digest, *self._asked})
        self.execution.reconfigure(new)
        self.tell("CONFIGURED", "notice", f"configuration {order.version} is in force here: {change}")
        self._made(refused)  # before the leader learns that this host has the configuration
        self._late = self._tasks.begin(self._catch_up(partial(self.apply_to_smf, new))) if refused else None
        self.happen(Configured(new, order.version))
        self.groups_changed(set(change.changed))

    def _put_in_force(self, bundle: Bundle, new: Cluster, version: int, change: Diff) -> None:
        with self._files:
            if self._over:
                return
            # The one before may have been changed by hand, and be nowhere else.
            install(self.cluster.source, self.cluster.files, os.path.join(self.shelf.etc, BEFORE))
            self.shelf.put(bundle)  # for edited.py, also where another node has applied it
            self.history.keep(version, new, str(change))
            self.shelf.install(bundle)
        self.apply_to_smf(new)

    async def _bundle(self, order: FetchConfig) -> Bundle:
        for known in (self.cluster, self._read):
            if known.digest == order.digest:
                return Bundle(known.source, known.files)
        kept = self.shelf.get(order.digest)
        if kept is not None:
            return kept
        others = [order.source] + [name for name in self.cluster.nodes if name not in (order.source, self.name)]
        trouble = FetchFailed(f"configuration {order.digest[:12]} is nowhere")
        for other in others:
            try:
                return await fetch(self._addresses(other), self.key, order.digest)
            except FetchFailed as error:
                trouble = error
        raise trouble

    def _addresses(self, other: str) -> list[tuple[str, int]]:
        if other not in self.cluster.nodes or other == self.name:
            return []
        seats = paths.seats(self.cluster, other)
        own = paths.seats(self.cluster, self.name)
        return [seat for link, seat in seats.items() if link in own]


def _must_keep_size_limits(new: Cluster, old: Cluster, ledger: Ledger) -> None:
    """The limits that `parse` cannot apply, because they depend on the cluster."""
    after, before = (limits.texts(one.source, one.files) for one in (new, old))
    limits.must_fit(after, before)
    refusal = limits.earlier_refusal(after, before) if ledger.format < formats.THIRD else None
    if refusal is not None:
        raise refusal


def _must_fit_into_smf(new: Cluster, old: Cluster) -> None:
    """`parse` only warns of a value that is too long, as the configuration in force may have one."""
    for group in new.groups.values():
        before = old.groups[group.name].resources if group.name in old.groups else ()
        for resource in group.resources:
            keys = () if resource in before else type(resource.params).__annotations__
            for key in keys:
                problem = too_long(
                    f"groups.{group.name}.resources.{resource.name}.{key}", getattr(resource.params, key)
                )
                if problem is not None:
                    raise ConfigProblem(*problem)
