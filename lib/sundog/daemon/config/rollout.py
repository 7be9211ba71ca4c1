"""Rolls a new configuration out on this node: validates it, stores it, proposes it to the leader, and applies it to
the service manager.

The node on which an operator applies a configuration stores the bundle and sends its digest to the leader. When the
ledger names that digest, the core of every node emits `FetchConfig`. The node then gets the bundle, installs the files,
sets up the units, and reports `Configured` to the core. It retries a failed attempt until one succeeds or the
ledger names another configuration.

If the units of only some groups are refused, the node still activates the configuration. Those groups do not start
here, and their instances are retried with a growing delay.
"""

import asyncio
import os
import threading
from concurrent.futures import Executor
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Any, Callable, Coroutine, Iterable, Mapping, Optional, Sequence, TypeVar

from sundog import platforms
from sundog.config import size_limits
from sundog.config.diff import ConfigDiff, diff, resources_to_stop
from sundog.config.install import PREVIOUS_SUBDIR, install
from sundog.config.load import parse
from sundog.config.membership_edits import with_node_retired
from sundog.config.model import Cluster
from sundog.config.sections import heartbeat_links
from sundog.config.sections.placement import uses_placement_rules
from sundog.config.smf_values import length_problem
from sundog.control.client import STOP_COMMAND
from sundog.core.cause import codes
from sundog.core.group import exclusive_resources
from sundog.core.lead.maintenance import VERSION_REFUSAL
from sundog.core.ledger import formats
from sundog.core.ledger.ledger import Ledger
from sundog.core.messages.effects import FetchConfig
from sundog.core.messages.events import Configured, Event
from sundog.core.messages.requests import ApplyConfiguration, LeaderRequest, VacateNodes
from sundog.core.vote import voters
from sundog.daemon.config.bundle_store_and_transfer import (
    Bundle,
    BundleServer,
    BundleStore,
    FetchFailed,
    fetch_bundle,
    store_error,
)
from sundog.daemon.config.heartbeat_change_checks import LinkStates, check_heartbeat_change
from sundog.daemon.config.history import ConfigHistory
from sundog.daemon.config.version_compatibility import check_readable_by_all_nodes
from sundog.daemon.groups.config_change_stops import ResourcePauser
from sundog.daemon.groups.execution import GroupExecutor, LogFunction
from sundog.daemon.tasks import TaskSet, in_thread
from sundog.errors import ConfigProblem, NotPermitted, SundogError
from sundog.json_types import Answer
from sundog.platforms.service_manager import UnitSetupFailed
from sundog.system import host_speed
from sundog.system.async_wait import wait_for
from sundog.text import shorten_message

_RETRY_S = 1.0
_LARGE_SOURCE_CHARS = 4096  # characters
_MAX_START_DELAY_S = 10.0  # after this time, starts that wait for instances are left to other nodes
_COMMIT_TIMEOUT_S = 8.0
_MAX_RETRY_S = 30.0  # for units that the service manager has refused
_ERROR_GRACE_S = 3.0  # a shorter error, such as a fetch that succeeds on retry, is not reported as a failure
_POLL_S = 0.05
MAX_REASON = 300  # characters of a cause that go into a heartbeat
LAYOUT_TIMEOUT_S = 330.0  # longer than the timeout of svccfg

Result = TypeVar("Result")
InstalledConfig = tuple[Bundle, Cluster, ConfigDiff, Mapping[str, str]]
RequestFunction = Callable[[LeaderRequest], Coroutine[Any, Any, Answer]]


class OutdatedChange(SundogError):
    """A change is based on a configuration that is no longer active."""


class ConfigRollout:
    """Keeps this node on the configuration that the ledger names.

    `cluster` is the active configuration. `define_units` blocks, and `ask` sends a request to the leader.
    """

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        pool: Executor,
        cluster: Cluster,
        name: str,
        key: bytes,
        shelf: BundleStore,
        types: Mapping[str, type],
        execution: GroupExecutor,
        ledger: Callable[[], Ledger],
        ask: RequestFunction,
        define_units: Callable[[Cluster], None],
        happen: Callable[[Event], None],
        tell: LogFunction,
    ) -> None:
        self.loop = loop
        self.pool = pool
        self.cluster = cluster
        self.name = name
        self.key = key
        self.bundles = shelf
        self.types = types
        self.execution = execution
        self.ledger = ledger
        self.request_leader = ask
        self.define_units = define_units
        self.submit = happen
        self.log = tell
        self.server = BundleServer(loop, shelf, key, Bundle(cluster.source, cluster.files), tell)
        self.link_states: LinkStates = lambda peer: {}
        # A manual edit of links or timing is a repair, so the configuration that it replaces must not come back.
        named = ledger().config_digest
        self._replaced_version = (
            ledger().config_version if named not in ("", cluster.digest) and shelf.get(named) else 0
        )
        self.history = ConfigHistory(
            os.path.join(os.path.dirname(shelf.directory), "configurations"), self._superseded_by
        )
        self._last_parsed = cluster  # cached, because a configuration is first checked and then applied
        self._last_diff: Optional[tuple[Cluster, Cluster, ConfigDiff]] = None
        self._tasks = TaskSet(loop, "a new configuration")
        # digests that this coordinator has proposed, and that the leader may still accept
        self._proposed: set[str] = set()
        self._order: Optional[FetchConfig] = None
        self._task: "Optional[asyncio.Task[None]]" = None
        self._activated = asyncio.Event()
        self.exclusion_reason = ""  # why this node is no longer, or not yet, in the cluster
        self._catch_up_task: "Optional[asyncio.Task[None]]" = (
            None  # sets up the missing instances of the active configuration
        )
        self._pending_groups: tuple[str, ...] = ()  # groups whose instances are missing or out of date
        self._files_lock = threading.Lock()
        self._closed = False
        self._last_write: "Optional[asyncio.Future[None]]" = (
            None  # the latest job of `_run_exclusive`, which may still be running
        )
        #: Group -> why its instances could not be set up. Such a group does not start on this node.
        self.layout_errors: Mapping[str, str] = {}
        self._rollout_error = ""  # why this node cannot activate the configuration at all
        self.on_failures_changed: Callable[[], None] = lambda: None
        self.on_groups_changed: Callable[[set[str]], None] = lambda groups: None
        self._attempts = 0
        self._retry_now = False
        self._pauses = ResourcePauser(execution)

    async def open(self) -> None:
        """Serve bundles on this node's addresses."""
        await self.server.open(list(heartbeat_links.lan_endpoints(self.cluster, self.name).values()))

    async def close(self) -> None:
        self._tasks.cancel()
        await self.server.close()
        with self._files_lock:  # let a running installation finish, so that all files belong to one configuration
            self._closed = True

    # ---- units that are not set up yet, or cannot be

    @property
    def failures(self) -> dict[str, str]:
        """The layout errors by group, and under the key "" why this node cannot activate the configuration at all."""
        return {**({"": self._rollout_error} if self._rollout_error else {}), **self.layout_errors}

    def catch_up(self, lay_out: Callable[[], None], groups: Iterable[str], refused: Mapping[str, str] = {}) -> None:
        """Set up the instances of the initial configuration in the background. Starts of `groups` wait for that.

        `refused` has the layout errors of an attempt that was already made.
        """
        self._pending_groups = tuple(groups)
        self.execution.hold(self._pending_groups)
        if refused:
            self._record_layout_errors(refused)
        self._catch_up_task = self._tasks.start_task(self._catch_up(lay_out))

    async def _catch_up(self, lay_out: Callable[[], None]) -> None:
        until = self.loop.time() + _MAX_START_DELAY_S
        pause_s = _RETRY_S

        def on_error(error: str) -> None:
            if self.loop.time() >= until:
                self.execution.refuse_held(
                    f"its {platforms.current().units_noun} cannot be created on this node: {error}"
                )

        while True:
            if self.layout_errors:
                await self._wait_for_retry(pause_s)
                pause_s = min(2 * pause_s, _MAX_RETRY_S)
            refused = await self._retry_until_done(
                "the configuration of this node", lambda: self._run_layout(lay_out), on_error
            )
            if self.layout_errors and not refused:
                self.log(
                    "CONFIGURED",
                    "notice",
                    f"the {platforms.current().units_noun} of {', '.join(self.layout_errors)} are set up now",
                )
            self._record_layout_errors(refused)
            self._attempts += 1
            if not refused:
                return

    async def _wait_for_retry(self, seconds: float) -> None:
        """Wait before the next attempt. A start that the leader orders before it learns of the failure is refused."""
        until = self.loop.time() + seconds
        while self.loop.time() < until and not self._retry_now:
            self.execution.refuse_held(shorten_message(_setup_error(self.layout_errors).what, MAX_REASON))
            await asyncio.sleep(min(_RETRY_S, 4 * _POLL_S))
        self._retry_now = False

    async def _run_layout(self, call: Callable[..., None], *args: Any) -> Mapping[str, str]:
        """Run a job that sets up units, and return the layout errors by group. Raises SundogError, OSError."""
        try:
            await self._run_exclusive(call, *args)
        except UnitSetupFailed as error:
            return error.causes
        return {}

    def _record_layout_errors(self, refused: Mapping[str, str]) -> None:
        before = self.layout_errors
        self.layout_errors = refused
        self._pending_groups = tuple(name for name in refused if name in self.cluster.groups)
        self.execution.hold(self._pending_groups)
        if refused != before:
            if refused:
                self.log("CONFIG-NOT-TAKEN", "error", _setup_error(refused).what)
            self.on_failures_changed()

    def _set_rollout_error(self, error: str) -> None:
        if error != self._rollout_error:
            self._rollout_error = error
            self.on_failures_changed()

    async def wait_for_layout(self, version: int) -> dict[str, str]:
        """Wait until this node has processed configuration `version`, and return `failures`.

        Units that were refused are retried first.
        """
        began_at = self.loop.time()
        attempts = self._attempts
        self._retry_now = self._retry_now or bool(self._rollout_error)
        while self.loop.time() < began_at + host_speed.scale(LAYOUT_TIMEOUT_S):
            waited_s = self.loop.time() - began_at
            if self._rollout_error:
                if waited_s >= _ERROR_GRACE_S:
                    return self.failures
            elif self._task is None and (self.version or 0) >= version:
                if self._catch_up_task is None or self._catch_up_task.done() or self._attempts > attempts:
                    return self.failures
                self._retry_now = bool(self.layout_errors)
            elif self._task is None and waited_s >= _COMMIT_TIMEOUT_S:
                return {}  # this node has not received the version, so it is treated like a node that is down
            await asyncio.sleep(host_speed.scale(_POLL_S))
        return {"": f"its {platforms.current().units_noun} were not set up within {self.loop.time() - began_at:.0f} s"}

    # ---- proposing an operator's change

    async def parse_config(self, source: str, files: Mapping[str, str]) -> Cluster:
        """Parse a configuration. Raises ConfigProblem.

        A large file is parsed in a thread, so that it does not delay heartbeats.
        """
        if (source, files) != (self._last_parsed.source, self._last_parsed.files):
            parse_source = partial(parse, source, name="cluster.yaml", types=self.types, files=files)
            parsed = parse_source() if len(source) < _LARGE_SOURCE_CHARS else await in_thread(self.loop, parse_source)
            self._last_parsed = parsed
        return self._last_parsed

    def difference(self, old: Cluster, new: Cluster) -> ConfigDiff:
        """Compare two configurations.

        The last result is kept, because the preview, the apply and this node's own update all need the same one.
        """
        compared = self._last_diff  # read once: the thread that defines units calls this too
        if compared is None or compared[0] is not old or compared[1] is not new:
            compared = (old, new, diff(old, new))
            self._last_diff = compared
        return compared[2]

    @property
    def version(self) -> Optional[int]:
        """The version of `cluster`, or None while the ledger names another configuration."""
        ledger = self.ledger()
        return ledger.config_version if ledger.config_digest == self.cluster.digest else None

    def _superseded_by(self) -> int:
        forced = self.ledger().forced
        return forced.generation if forced is not None and self.name not in forced.survivors else 0

    async def save_to_history(self) -> None:
        """Add the active configuration to the history, which lacks the one that the node started with.

        Raises ConfigStoreError.
        """
        if self.version is not None:
            try:
                await in_thread(self.loop, partial(self.history.save, self.version, self.cluster))
            except OSError as error:
                raise store_error(error, "the active configuration") from error

    def live_groups(self, change: ConfigDiff, new: Cluster) -> dict[str, tuple[str, ...]]:
        """Return the groups that stay online while their resources change, for `ApplyConfiguration.live_groups`."""
        return exclusive_resources.live_groups(change, new, self.ledger())

    def check_base_version(self, version: Optional[int], new: Cluster) -> None:
        """Raise Outdated unless `version` is the active version, or None.

        Another change can still come first. The leader detects that by the digest that this node has when it sends the
        request.
        """
        ledger = self.ledger()
        if version not in (None, ledger.config_version) and new.digest != ledger.config_digest:
            raise OutdatedChange(
                f"the change is based on configuration {version}, but {ledger.config_version} is active",
                "'sundog rollback --list' shows what has changed; make your change again in a new 'sundog export', or "
                f"overwrite the other changes with --base {ledger.config_version}",
            )

    async def prepare(self, new: Cluster) -> Bundle:
        """Pack `new` for `propose`, and save the active configuration in the history. Raises ConfigStoreError."""
        bundle = Bundle(new.source, new.files)
        if bundle.is_large:
            await in_thread(self.loop, bundle.packed)  # on the event loop it would delay heartbeats
        await self.save_to_history()
        return bundle

    async def propose_removal_step(self, leaving: Sequence[str]) -> Answer:
        """Propose the active configuration, with the nodes in `leaving` stripped of their groups and votes."""
        text = self.cluster.source
        for name in leaving:
            text = with_node_retired(text, name)
        intermediate = parse(text, name="cluster.yaml", types=self.types, files=self.cluster.files)
        _check_size_limits(intermediate, self.cluster, self.ledger())
        change = diff(self.cluster, intermediate)
        answer = await self.propose(
            intermediate,
            change,
            Bundle(intermediate.source, intermediate.files),
            self.live_groups(change, intermediate),
        )
        with suppress(NotPermitted):  # a leader of the first release moves the groups without a request
            await self.request_leader(VacateNodes(tuple(leaving)))
        return answer

    async def propose(
        self, new: Cluster, change: ConfigDiff, bundle: Bundle, extends: Mapping[str, tuple[str, ...]]
    ) -> Answer:
        """Store a validated configuration, and ask the leader to activate it. `extends` is from `live_groups`."""
        ledger = self.ledger()
        if bundle.digest == ledger.config_digest:
            return {"ok": True, "text": "this configuration is already active", "version": ledger.config_version}
        self._proposed.add(bundle.digest)
        self.bundles.put(bundle)
        voter_names = voters.configured_names(new)
        request = ApplyConfiguration(bundle.digest, change.removed + change.changed, live_groups=extends)
        if change.coming or change.going:
            reply = await self._request_membership_change(
                replace(request, nodes=tuple(new.nodes), voters=voter_names, changes_members=True)
            )
        else:
            reply = await self.request_leader(
                replace(request, voters=voter_names if voter_names != voters.configured_names(self.cluster) else ())
            )
        version = await self.wait_until_active(bundle.digest)
        if self.ledger().config_digest != bundle.digest:
            version = ledger.config_version + 1  # do not report the version of a later change
        return {"ok": True, "text": f"{reply['text']}; {change}", "version": version}

    async def _request_membership_change(self, request: ApplyConfiguration) -> Answer:
        try:
            return await self.request_leader(request)
        except NotPermitted as error:
            if self.ledger().format >= formats.SECOND or error.code != codes.UNKNOWN_GROUP:
                raise
            raise ConfigProblem(
                "nodes cannot be added or removed while the leader runs an earlier version of Sundog",
                "upgrade the other nodes first",
            ) from error

    def validate_change(self, change: ConfigDiff, new: Cluster) -> None:
        """Raise ConfigProblem if the running cluster cannot change to `new`."""
        if new.name != self.cluster.name:
            raise ConfigProblem(
                f"the file is for cluster {new.name}, and this is cluster {self.cluster.name}",
                f"apply it on a node of {new.name}; a cluster cannot be renamed while it runs",
            )
        if self.name not in new.nodes:
            raise ConfigProblem(
                f"this node, {self.name}, is not in the new configuration", "apply it on a node that stays"
            )
        unknown = [
            name
            for name, member in self.ledger().members.items()
            if member.joined and name not in self.cluster.nodes and name not in new.nodes
        ]
        if unknown:
            # This node's configuration does not list them, so they would be removed without a check of their groups and
            # votes.
            raise ConfigProblem(
                f"{unknown[0]} is a member of the cluster, but is in neither configuration: the one on this node is "
                "out of date, or was edited by hand",
                f"apply it on a node that has the active configuration; to remove {unknown[0]}, run 'sundog node "
                f"remove {unknown[0]}' there",
            )
        if change.fixed:
            raise ConfigProblem(
                f"{', '.join(change.fixed)}: cannot change while the cluster runs",
                "disable the coordinator on every node, install the file, then enable the coordinator again",
            )
        _check_smf_value_lengths(new, self.cluster)
        _check_size_limits(new, self.cluster, self.ledger())
        check_readable_by_all_nodes(new, self.ledger())
        check_heartbeat_change(self.cluster, new, change, self.ledger(), self.link_states)
        feature = _second_format_feature(new)
        if feature and self.ledger().format < formats.SECOND:
            raise ConfigProblem(
                f"{feature}, and not every node is known to run a version that has them", VERSION_REFUSAL[1]
            )
        if self.ledger().format < formats.THIRD and any(
            not resource.watch.standby for group in new.groups.values() for resource in group.resources
        ):
            raise ConfigProblem(
                "watch.standby is set, and not every node is known to run a version that has it", VERSION_REFUSAL[1]
            )
        for old in {**self.cluster.retired, **self.cluster.holders}.values():
            new_name = next(
                (
                    device.name
                    for device in new.holders.values()
                    if device.name != old.name and replace(device, name=old.name) == old
                ),
                None,
            )
            if new_name is not None and old.name in self.ledger().voters:
                raise ConfigProblem(
                    f"quorum device {new_name} is the same device as {old.name}, which still votes, and a device can "
                    "have only one name",
                    f"keep the name {old.name}; or first apply a configuration without it, and add {new_name} when "
                    f"'sundog quorum status' no longer shows {old.name}",
                )

    async def wait_until_active(self, digest: str) -> int:
        """Wait a limited time until the configuration with `digest` is active on this node.

        Return the ledger's version.
        """
        until = self.loop.time() + _COMMIT_TIMEOUT_S
        while self.cluster.digest != digest and self.loop.time() < until:
            self._activated.clear()
            try:
                await wait_for(self._activated.wait(), until - self.loop.time())
            except asyncio.TimeoutError:
                break
        return self.ledger().config_version

    # ---- activating the configuration that the ledger names

    def start_rollout(self, order: FetchConfig) -> None:
        """Start fetching and activating the configuration in `order`. A repeated order has no effect."""
        if self._order == order and self._task is not None:
            return
        self._order = order
        self._set_rollout_error("")
        if self._task is not None:
            self._task.cancel()
        self._task = self._tasks.start_task(self._roll_out(order))

    async def _roll_out(self, order: FetchConfig) -> None:
        while True:
            order, installed = await self._retry_until_done(
                f"configuration {order.version} from {order.source}", partial(self._install_current, order)
            )
            if self._current_order(order) is order:
                break
            # The cluster rolled back during the installation. The changed groups must not start with the instances that
            # the service manager has now.
            change = installed[2]
            self._pending_groups = tuple({*self._pending_groups, *change.removed, *change.changed})
        self._activate(order, *installed)
        self._task = None
        self._activated.set()

    def _current_order(self, order: FetchConfig) -> FetchConfig:
        """Return `order`, or an order for this node's active configuration if the cluster has rolled back to that.

        The core sends no order in that case, but an attempt at the abandoned configuration may have changed files and
        the service manager.
        """
        ledger = self.ledger()
        if ledger.config_version != order.version and ledger.config_digest == self.cluster.digest:
            return FetchConfig(ledger.config_version, ledger.config_digest, order.source)
        return order

    async def _install_current(self, order: FetchConfig) -> tuple[FetchConfig, InstalledConfig]:
        order = self._current_order(order)
        return order, await self._fetch_and_install(order)

    async def _retry_until_done(
        self,
        subject: str,
        attempt: Callable[[], Coroutine[Any, Any, Result]],
        failed: Callable[[str], None] = lambda last_error: None,
    ) -> Result:
        """Repeat `attempt` until it succeeds, and return its result.

        An error is logged only if it differs from the previous one, but `failed` is called for every error.
        """
        last_error = ""
        began_at = self.loop.time()
        pause_s = _RETRY_S
        while True:
            version = self.ledger().config_version
            is_layout_error = False
            try:
                result = await attempt()
                self._set_rollout_error("")
                return result
            except SundogError as error:
                message = str(error)
                is_layout_error = isinstance(error, UnitSetupFailed)
            except OSError as error:
                message = str(store_error(error, "a file on this node"))
            if message != last_error:
                last_error = message
                self.log("CONFIG-NOT-TAKEN", "error", f"{subject}: {last_error}")
            if self.loop.time() >= began_at + _ERROR_GRACE_S and not self.exclusion_reason:
                self._set_rollout_error(last_error)
            failed(message)
            if is_layout_error:
                await self._back_off(pause_s, version)
                pause_s = min(2 * pause_s, _MAX_RETRY_S)
            else:
                await asyncio.sleep(_RETRY_S)

    async def _back_off(self, seconds: float, version: int) -> None:
        """Wait before the next attempt. Return early if an operator asks, or if the ledger names another version."""
        until = self.loop.time() + seconds
        while self.loop.time() < until and not self._retry_now and self.ledger().config_version == version:
            await asyncio.sleep(host_speed.scale(4 * _POLL_S))
        self._retry_now = False

    async def _run_exclusive(self, call: Callable[..., None], *args: Any) -> None:
        """Run a blocking job in a thread, after the previous job has ended.

        A job continues even if its order is cancelled, and an older configuration must not be written last.
        """
        if self._last_write is not None:
            await asyncio.wait([self._last_write])
        job = self._last_write = self.loop.run_in_executor(self.pool, call, *args)
        # After a cancellation nothing else retrieves the job's exception, and the event loop would report that as an
        # error.
        job.add_done_callback(lambda future: future.cancelled() or future.exception())
        await asyncio.wait([job])
        job.result()

    async def _fetch_and_install(self, order: FetchConfig) -> InstalledConfig:
        """Fetch the configuration in `order`, and install its files and units. Raises SundogError, OSError.

        Return the bundle, the configuration, its difference from the active one, and the layout errors by group.
        """
        bundle = await self._get_bundle(order)
        new = await self.parse_config(bundle.source, bundle.files)
        if self.name not in new.nodes:
            self.bundles.put(bundle)  # the attempt is repeated every second, so avoid another fetch
            error = ConfigProblem(
                f"{self.name} is not among its nodes: this host was removed from the cluster, or has not been "
                "added yet",
                f"to add it, run 'sundog node add {self.name}' on a member; otherwise run here: {STOP_COMMAND}",
            )
            self.exclusion_reason = f"configuration {order.version}: {error}"
            raise error
        change = self.difference(self.cluster, new)
        heartbeats_may_change = self.ledger().timeouts is not None and order.version != self._replaced_version
        fixed = change.fixed if heartbeats_may_change else change.fixed + change.heartbeat_sections
        if fixed:
            raise ConfigProblem(
                f"{', '.join(fixed)}: differs from what this node was started with",
                "copy /etc/sundog from another node, and restart the coordinator",
            )
        active = set(self.execution.active())
        live = change.changed if self.ledger().format >= formats.THIRD else change.extended
        extended = {
            name for name in active.intersection(live) if exclusive_resources.holds_all(self.ledger(), new.groups[name])
        }
        replaced = [name for name in change.removed + change.changed if name not in extended]
        running = [name for name in replaced if name in active]
        if running:
            # The previous configuration started these groups. With the new one, this node would lose track of their
            # resources.
            raise ConfigProblem(
                f"group {', '.join(running)}: its resources change while it is active on this node",
                f"run 'sundog group offline {running[0]}', and bring it online afterwards",
            )
        paused = {name: resources_to_stop(self.cluster, new, name) for name in extended.difference(change.extended)}
        await self._pauses.stop(order.version, paused)
        if self._catch_up_task is not None:
            self._catch_up_task.cancel()  # the instances of the new configuration are set up instead
        self.execution.hold({*self._pending_groups, *replaced, *paused})
        try:
            refused = await self._run_layout(self._install, bundle, new, order.version, change)
            if extended & refused.keys():
                # The group runs, and its next stop would wait for instances that do not exist.
                raise _setup_error(refused)
            await self._pauses.wait_for_stops(paused)
        except BaseException:
            self.execution.hold(self._pending_groups)
            raise
        return bundle, new, change, refused

    def _activate(
        self, order: FetchConfig, bundle: Bundle, new: Cluster, change: ConfigDiff, refused: Mapping[str, str]
    ) -> None:
        self.cluster = new
        self.exclusion_reason = ""
        self.server.current = bundle
        if change.heartbeat_sections:
            self._tasks.start_task(self.open())
        self._proposed.discard(bundle.digest)
        self.bundles.prune(keep={bundle.digest, *self._proposed})
        self.execution.reconfigure(new)
        self.log("CONFIGURED", "notice", f"configuration {order.version} is active on this node: {change}")
        self._record_layout_errors(refused)  # before the leader learns that this host has the configuration
        self._catch_up_task = (
            self._tasks.start_task(self._catch_up(partial(self.define_units, new))) if refused else None
        )
        self.submit(Configured(new, order.version))
        self.on_groups_changed(set(change.changed))

    def _install(self, bundle: Bundle, new: Cluster, version: int, change: ConfigDiff) -> None:
        with self._files_lock:
            if self._closed:
                return
            # Back up the previous configuration: it may have been edited by hand, and exist nowhere else.
            install(self.cluster.source, self.cluster.files, os.path.join(self.bundles.etc, PREVIOUS_SUBDIR))
            self.bundles.put(bundle)  # manual_edits.py needs it, even if another node applied it
            self.history.save(version, new, str(change))
            self.bundles.install(bundle)
        self.define_units(new)

    async def _get_bundle(self, order: FetchConfig) -> Bundle:
        for config in (self.cluster, self._last_parsed):
            if config.digest == order.digest:
                return Bundle(config.source, config.files)
        stored = self.bundles.get(order.digest)
        if stored is not None:
            return stored
        sources = [order.source] + [name for name in self.cluster.nodes if name not in (order.source, self.name)]
        last_error = FetchFailed(f"no node has configuration {order.digest[:12]}")
        for node in sources:
            try:
                return await fetch_bundle(self._peer_addresses(node), self.key, order.digest)
            except FetchFailed as error:
                last_error = error
        raise last_error

    def _peer_addresses(self, peer: str) -> list[tuple[str, int]]:
        if peer not in self.cluster.nodes or peer == self.name:
            return []
        endpoints = heartbeat_links.lan_endpoints(self.cluster, peer)
        own_endpoints = heartbeat_links.lan_endpoints(self.cluster, self.name)
        return [endpoint for link, endpoint in endpoints.items() if link in own_endpoints]


def _second_format_feature(cluster: Cluster) -> str:
    """Describe the first feature of the configuration that needs ledger format 2, or return ""."""
    if cluster.alerts:
        return "there are alerts"
    if any(group.monitors for group in cluster.groups.values()):
        return "groups have monitors"
    if cluster.monitors:
        return "hosts have monitors"
    if cluster.cluster_links:
        return "there are cluster links"
    return "there are placement rules" if uses_placement_rules(cluster) else ""


def _check_size_limits(new: Cluster, old: Cluster, ledger: Ledger) -> None:
    """Enforce the size limits that `parse` cannot apply, because they depend on the running cluster."""
    after, before = (size_limits.all_texts(config.source, config.files) for config in (new, old))
    size_limits.require_total_fits(after, before)
    refusal = size_limits.refusal_for_old_versions(after, before) if ledger.format < formats.THIRD else None
    if refusal is not None:
        raise refusal


def _setup_error(causes: Mapping[str, str]) -> UnitSetupFailed:
    return UnitSetupFailed.for_groups(platforms.current().units_noun, causes)


def _check_smf_value_lengths(new: Cluster, old: Cluster) -> None:
    """Refuse a new or changed resource with a value that is too long for SMF.

    `parse` only warns of such a value, because the active configuration may have one.
    """
    for group in new.groups.values():
        before = old.groups[group.name].resources if group.name in old.groups else ()
        for resource in group.resources:
            keys = () if resource in before else type(resource.params).__annotations__
            for key in keys:
                problem = length_problem(
                    f"groups.{group.name}.resources.{resource.name}.{key}", getattr(resource.params, key)
                )
                if problem is not None:
                    raise ConfigProblem(*problem)
