"""Keeps this node on the configuration that the ledger names.

The node on which an operator applies a configuration stores the bundle and sends its digest to the leader. When the
ledger names that digest, the core of every node emits `FetchConfig`. The node then gets the bundle, installs the files,
sets up the units, and reports `Configured` to the core. It retries a failed attempt until one succeeds or the
ledger names another configuration.

If the units of only some groups are refused, the node still activates the configuration. Those groups do not start
here, and their instances are retried with a growing delay.
"""

import asyncio
import contextlib
import os
from collections.abc import Callable, Iterable, Mapping
from concurrent.futures import Executor
from functools import partial

from sundog import platforms
from sundog._cautions import after_drain
from sundog.config.diff import ConfigDiff, resources_to_stop
from sundog.config.model import Cluster
from sundog.config.offline_change import concerns_one_node
from sundog.config.sections import heartbeat_links
from sundog.control.client import STOP_COMMAND
from sundog.core.group import exclusive_resources
from sundog.core.ledger._release import Release
from sundog.core.ledger.ledger import STOPPING, Ledger
from sundog.core.messages.effects import FetchConfig
from sundog.core.messages.events import Configured, Event, RolloutFailed
from sundog.daemon._clients.zone_parts import PartTimes
from sundog.daemon.config import change_validation, retries
from sundog.daemon.config.bundle_store_and_transfer import (
    Bundle,
    BundleServer,
    BundleStore,
    RequestServer,
    store_error,
)
from sundog.daemon.config.heartbeat_change_checks import LinkStates
from sundog.daemon.config.history import ConfigHistory
from sundog.daemon.config.installation import ConfigInstaller, load_incident_modules
from sundog.daemon.config.parse_cache import ParseCache
from sundog.daemon.config.proposal import ConfigProposer, RequestFunction
from sundog.daemon.config.retries import RolloutRetrier
from sundog.daemon.config.unit_setup import UnitSetup, make_setup_error
from sundog.daemon.groups.config_change_stops import ResourcePauser
from sundog.daemon.groups.execution import GroupRunner, LogFunction
from sundog.daemon.tasks import TaskSet, in_thread
from sundog.errors import ConfigProblem, SundogError
from sundog.json_types import Answer
from sundog.messages import msg
from sundog.system import host_speed

_RETRY_S = 1.0
_MAX_START_DELAY_S = 10.0  # after this time, starts that wait for instances are left to other nodes
_COMMIT_TIMEOUT_S = 8.0
_POLL_S = 0.05
LAYOUT_TIMEOUT_S = 330.0  # longer than the timeout of svccfg

InstalledConfig = tuple[Bundle, Cluster, ConfigDiff, Mapping[str, str]]


class ConfigRollout:
    """Holds the active configuration, and runs the steps that replace it.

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
        execution: GroupRunner,
        ledger: Callable[[], Ledger],
        ask: RequestFunction,
        define_units: Callable[[Cluster], None],
        happen: Callable[[Event], None],
        tell: LogFunction,
        link_states: LinkStates,
        list_forwarders: Callable[[str], list[str]],
        list_added_endpoints: Callable[[], list[tuple[str, int]]],
        on_failures_changed: Callable[[], None],
        on_groups_changed: Callable[[set[str]], None],
        serve_request: RequestServer | None,
    ) -> None:
        self.loop = loop
        self.pool = pool
        self.cluster = cluster
        self.name = name
        self.key = key
        self.bundles = shelf
        self.types = types
        self.group_runner = execution
        self.ledger = ledger
        self.request_leader = ask
        self.define_units = define_units
        self.submit = happen
        self.log = tell
        self.server = BundleServer(
            loop,
            shelf,
            key,
            Bundle(cluster.source, cluster.files),
            tell,
            lambda: [address for node in self.cluster.nodes.values() for address in node.addresses],
            serve_request,
        )
        self.link_states = link_states
        self.list_forwarders = list_forwarders
        self.history = ConfigHistory(
            os.path.join(os.path.dirname(shelf.directory), "configurations"), self._superseded_by
        )
        self._part_times: dict[tuple[int | None, str], PartTimes] = {}  # by the last version and its digest
        # A manual edit of links or timing is a repair, so the configuration that it replaces must not come back.
        named = ledger().config_digest
        version = ledger().config_version
        is_edited = (
            named not in ("", cluster.digest) and shelf.get(named) and not self.history.is_behind(version, cluster)
        )
        self._replaced_version = version if is_edited else 0
        #: The groups that this node would start with the resources or scripts of a version that it cannot leave.
        self.outdated_groups: tuple[str, ...] = ()
        #: The configuration that `sundog apply` has replaced with this node's files, while the coordinator was stopped.
        self.superseded_digest = ""
        self.awaits_apply = False  # this is the only node, and it is about to apply those files
        self.keeps_own_files = False  # they differ from the active ones in settings that a rollout cannot change
        self._own_change: ConfigDiff | None = None  # from the active configuration to the files of the start
        self._tasks = TaskSet(loop, msg("a new configuration"))
        self._order: FetchConfig | None = None
        self._task: asyncio.Task[None] | None = None
        self._activated = asyncio.Event()
        # Sets up the missing instances of the active configuration.
        self._catch_up_task: asyncio.Task[None] | None = None
        self.on_failures_changed = on_failures_changed
        self.on_groups_changed = on_groups_changed
        self._pauses = ResourcePauser(execution, lambda: self.ledger().maintenance)
        self._cache = ParseCache(loop, types, cluster, name)
        self._proposer = ConfigProposer(shelf, lambda: self.ledger(), ask, self.wait_until_active)
        self._installer = ConfigInstaller(name, key, shelf, self.history)
        self.list_added_endpoints = list_added_endpoints
        self._retrier = RolloutRetrier(loop, _RETRY_S, lambda: self.ledger(), tell, lambda: self.on_failures_changed())
        self._units = UnitSetup(
            loop,
            lambda job: loop.run_in_executor(self.pool, job),
            lambda: self.cluster,
            execution,
            self._retrier,
            tell,
            lambda: self.on_failures_changed(),
        )

    async def open(self) -> None:
        """Serve bundles on this node's addresses."""
        await self.server.open(list(heartbeat_links.lan_endpoints(self.cluster, self.name).values()))

    async def close(self) -> None:
        self._tasks.cancel()
        await self.server.close()
        self._installer.close()

    # ---- units that are not set up yet, or cannot be

    @property
    def layout_errors(self) -> Mapping[str, str]:
        """For each group that cannot start on this node, why its units could not be set up."""
        return self._units.layout_errors

    @property
    def exclusion_reason(self) -> str:
        """Why this node is no longer, or not yet, in the cluster."""
        return self._retrier.exclusion_reason

    @property
    def failures(self) -> dict[str, str]:
        """The layout errors by group, and under the key "" why this node cannot activate the configuration at all."""
        return {**({"": self._retrier.error} if self._retrier.error else {}), **self.layout_errors}

    def catch_up(self, lay_out: Callable[[], None], groups: Iterable[str], refused: Mapping[str, str] = {}) -> None:
        """Set up the instances of the initial configuration in the background. Starts of `groups` wait for that.

        `refused` has the layout errors of an attempt that was already made.
        """
        self._units.pending_groups = tuple(groups)
        self._units.hold_groups()
        if refused:
            self._units.record_layout_errors(refused)
        self._catch_up_task = self._tasks.start_task(self._units.catch_up(lay_out, _MAX_START_DELAY_S))

    async def wait_for_layout(self, version: int) -> dict[str, str]:
        """Wait until this node has processed configuration `version`, and return `failures`.

        Units that were refused are retried first.
        """
        began_at = self.loop.time()
        attempts = self._units.attempts
        self._retrier.is_retry_requested = self._retrier.is_retry_requested or bool(self._retrier.error)
        while self.loop.time() < began_at + host_speed.scale(LAYOUT_TIMEOUT_S):
            waited_s = self.loop.time() - began_at
            if self._retrier.error:
                if waited_s >= retries.ERROR_GRACE_S:
                    return self.failures
            elif self._task is None and (self.version or 0) >= version:
                if self._catch_up_task is None or self._catch_up_task.done() or self._units.attempts > attempts:
                    return self.failures
                self._retrier.is_retry_requested = bool(self.layout_errors)
            elif self._task is None and waited_s >= _COMMIT_TIMEOUT_S:
                return {}  # this node has not received the version, so it is treated like a node that is down
            await asyncio.sleep(host_speed.scale(_POLL_S))
        return {
            "": msg(
                "its {units_noun} were not set up within {seconds:.0f} s",
                units_noun=platforms.current().units_noun,
                seconds=self.loop.time() - began_at,
            )
        }

    # ---- proposing an operator's change

    async def parse_config(self, source: str, files: Mapping[str, str]) -> Cluster:
        return await self._cache.parse_config(source, files)

    def difference(self, old: Cluster, new: Cluster) -> ConfigDiff:
        owners = {name: entry.owner for name, entry in self.ledger().groups.items()}
        return self._cache.difference(old, new).with_owners(owners)

    def visible_change(self, new: Cluster, change: ConfigDiff) -> ConfigDiff:
        """Return the change to report: `change`, unless this node runs `new` already and the ledger does not."""
        is_own = self.version is None and new.digest == self.cluster.digest
        return self._own_change if is_own and self._own_change is not None else change

    @property
    def version(self) -> int | None:
        """The version of `cluster`, or None while the ledger names another configuration."""
        ledger = self.ledger()
        return ledger.config_version if ledger.config_digest == self.cluster.digest else None

    def _superseded_by(self) -> int:
        forced = self.ledger().forced
        return forced.generation if forced is not None and self.name not in forced.survivors else 0

    async def read_part_times(self) -> PartTimes:
        """Return since when the parts of the active configuration have belonged to their zones."""
        key = (self.version, self.cluster.digest)
        if key in self._part_times:
            return self._part_times[key]
        is_stored = False
        with contextlib.suppress(SundogError):
            await self.save_to_history()
            is_stored = key[0] is not None
        times: PartTimes = await in_thread(self.loop, partial(self.history.read_part_times, key[0] or 0))
        if is_stored:
            self._part_times = {key: times}
        return times

    async def save_to_history(self) -> None:
        """Add the active configuration to the history, which lacks the one that the node started with.

        Raises ConfigStoreError.
        """
        if self.version is not None:
            try:
                await in_thread(self.loop, partial(self.history.save, self.version, self.cluster))
            except OSError as error:
                raise store_error(error, msg("the active configuration")) from error

    def live_groups(self, change: ConfigDiff, new: Cluster) -> dict[str, tuple[str, ...]]:
        """Return the groups that stay online while their resources change, for `ApplyConfiguration.live_groups`."""
        return exclusive_resources.live_groups(change, new, self.ledger())

    def check_base_version(self, version: int | None, new: Cluster) -> None:
        change_validation.check_base_version(version, new, self.ledger())

    def validate_change(self, change: ConfigDiff, new: Cluster) -> None:
        change_validation.validate_change(self.name, self.cluster, new, change, self.ledger(), self.link_states)

    async def check_can_send(self, new: Cluster) -> None:
        """Raise SundogError if the other nodes could not fetch `new` from this one."""
        if len(new.nodes) > 1 and not await self.server.can_encrypt():
            raise SundogError(
                msg("{node} cannot encrypt the configuration for the other nodes", node=self.name),
                msg("run the command on another node, and see 'sundog log --advice --code CONFIG-NOT-SENT'"),
            )

    async def prepare(self, new: Cluster) -> Bundle:
        """Pack `new` for `propose`, and save the active configuration in the history. Raises SundogError."""
        await self.check_can_send(new)
        bundle = Bundle(new.source, new.files)
        if bundle.is_large:
            await in_thread(self.loop, bundle.packed)  # on the event loop it would delay heartbeats
        await self.save_to_history()
        return bundle

    async def propose(
        self,
        new: Cluster,
        change: ConfigDiff,
        bundle: Bundle,
        extends: Mapping[str, tuple[str, ...]],
        release: Release | None = None,
    ) -> Answer:
        shown = self.visible_change(new, change)
        return await self._proposer.propose(self.cluster, new, change, bundle, extends, shown, release)

    async def wait_until_active(self, digest: str) -> int:
        """Wait a limited time until the configuration with `digest` is active on this node.

        Return the ledger's version.
        """
        until = self.loop.time() + _COMMIT_TIMEOUT_S
        while self.cluster.digest != digest and self.loop.time() < until:
            self._activated.clear()
            try:
                await asyncio.wait_for(self._activated.wait(), until - self.loop.time())
            except TimeoutError:
                break
        return self.ledger().config_version

    # ---- activating the configuration that the ledger names

    def start_rollout(self, order: FetchConfig) -> None:
        """Start fetching and activating the configuration in `order`. A repeated order has no effect."""
        if self._order == order and self._task is not None:
            return
        self._order = order
        self._retrier.set_error("")
        if self._task is not None:
            self._task.cancel()
        self._task = self._tasks.start_task(self._roll_out(order))

    async def fetch(self, order: FetchConfig) -> Cluster:
        """Return the configuration that `order` names. Raises SundogError."""
        bundle = await self._get_bundle(order)
        return await self.parse_config(bundle.source, bundle.files)

    async def install_for_next_start(self, new: Cluster, version: int) -> None:
        """Install the files of a configuration without activating it. Raises SundogError, OSError."""
        change = self.difference(self.cluster, new)
        bundle = Bundle(new.source, new.files)
        await in_thread(self.loop, partial(self._installer.install_files, self.cluster, bundle, new, version, change))

    def _is_replaced(self, order: FetchConfig) -> bool:
        """Return whether this node was started with other files in place of those that `order` names."""
        return order.version == self._replaced_version or order.digest == self.superseded_digest

    async def _review_own_files(self, order: FetchConfig) -> None:
        """Compare the files of the start with the active ones, and wait if this node is about to apply its own."""
        active = await self.fetch(order)
        self._own_change = self.difference(active, self.cluster)
        with contextlib.suppress(OSError):
            await in_thread(self.loop, partial(self.history.save, order.version, active))  # for a rollback
        self.awaits_apply = concerns_one_node(active, self.cluster)
        try:
            while self.awaits_apply and self.ledger().config_digest == self.superseded_digest:
                await asyncio.sleep(host_speed.scale(_POLL_S))
        finally:
            self.awaits_apply = False

    async def _roll_out(self, order: FetchConfig) -> None:
        if self._is_replaced(order):
            with contextlib.suppress(SundogError):  # the installation reports it
                await self._review_own_files(order)
        while True:
            order, installed = await self._retrier.retry_until_done(
                msg("configuration {version} from {source}", version=order.version, source=order.source),
                partial(self._install_current, order),
            )
            if self._current_order(order) is order:
                break
            # The cluster rolled back during the installation. The changed groups must not start with the instances that
            # the service manager has now.
            change = installed[2]
            self._units.pending_groups = tuple({*self._units.pending_groups, *change.removed, *change.changed})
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

    async def _fetch_and_install(self, order: FetchConfig) -> InstalledConfig:
        """Fetch the configuration in `order`, and install its files and units. Raises SundogError, OSError.

        Return the bundle, the configuration, its difference from the active one, and the layout errors by group.
        """
        bundle = await self._get_bundle(order)
        new = await self.parse_config(bundle.source, bundle.files)
        if self.name not in new.nodes:
            self.bundles.put(bundle)  # the attempt is repeated every second, so avoid another fetch
            error = ConfigProblem(
                msg(
                    "{name} is not among its nodes: this host was removed from the cluster, or has not been added yet",
                    name=self.name,
                ),
                msg(
                    "to add it, run 'sundog node add {name}' on a member; otherwise run here: {stop_command}",
                    name=self.name,
                    stop_command=STOP_COMMAND,
                ),
            )
            self._retrier.exclusion_reason = msg("configuration {version}: {error}", version=order.version, error=error)
            raise error
        change = self.difference(self.cluster, new)
        heartbeats_may_change = self.ledger().timeouts is not None and not self._is_replaced(order)
        fixed = change.fixed if heartbeats_may_change else change.fixed + change.heartbeat_sections
        self.keeps_own_files = bool(fixed)
        if fixed:
            if self.history.has_installed(self.cluster, order.version):  # as in an earlier boot environment
                self._report_failure(order, tuple(new.groups) if "scripts" in change.live else change.changed)
            raise ConfigProblem(
                msg("{fixed}: differs from what this node was started with", fixed=", ".join(fixed)),
                after_drain(
                    msg(
                        "if every node has this node's files, run 'sundog apply /etc/sundog/cluster.yaml' on one of "
                        "them; otherwise copy /etc/sundog from a node with the active configuration, and restart the "
                        "coordinator"
                    )
                ),
            )
        while self._is_stopping_for_release():
            await asyncio.sleep(host_speed.scale(_POLL_S))
        active = set(self.group_runner.active())
        extended = {
            name
            for name in active.intersection(change.changed)
            if exclusive_resources.holds_all(self.ledger(), new.groups[name])
        }
        replaced = [name for name in change.removed + change.changed if name not in extended]
        running = [name for name in replaced if name in active]
        if running:
            # The previous configuration started these groups. With the new one, this node would lose track of their
            # resources.
            raise ConfigProblem(
                msg(
                    "group {running}: its resources change while it is active on this node", running=", ".join(running)
                ),
                msg("run 'sundog group offline {running}', and bring it online afterwards", running=running[0]),
            )
        paused = {name: stops for name in extended if (stops := resources_to_stop(self.cluster, new, name, self.name))}
        await self._pauses.stop(order.version, paused, new)
        if self._catch_up_task is not None:
            self._catch_up_task.cancel()  # the instances of the new configuration are set up instead
        self._units.hold_groups([*replaced, *paused])
        try:
            refused = await self._units.run_layout(partial(self._install, bundle, new, order.version, change))
            if extended & refused.keys():
                # The group runs, and its next stop would wait for instances that do not exist.
                raise make_setup_error(refused)
            await self._pauses.wait_for_stops(paused)
        except BaseException as failure:
            self._units.hold_groups()
            if isinstance(failure, (SundogError, OSError)):
                self._report_failure(order, change.changed)
            raise
        return bundle, new, change, refused

    def _is_stopping_for_release(self) -> bool:
        """Return whether a group of this node is going offline after the change, which needs its present units."""
        ledger = self.ledger()
        pending = ledger.release.pending if ledger.release else {}
        return any(ledger.groups[name].state == STOPPING for name, part in pending.items() if part.node == self.name)

    def _report_failure(self, order: FetchConfig, outdated: tuple[str, ...]) -> None:
        self._set_outdated_groups(outdated)
        if outdated:
            self.submit(RolloutFailed(order.version))

    def _set_outdated_groups(self, groups: tuple[str, ...]) -> None:
        if groups != self.outdated_groups:
            self.outdated_groups = groups
            self.on_failures_changed()

    def _activate(
        self, order: FetchConfig, bundle: Bundle, new: Cluster, change: ConfigDiff, refused: Mapping[str, str]
    ) -> None:
        self.cluster = new
        self._own_change = None
        self._retrier.exclusion_reason = ""
        self.server.current = bundle
        if change.heartbeat_sections:
            self._tasks.start_task(self.open())
        self._proposer.prune_bundles(bundle.digest)
        self.group_runner.reconfigure(new)
        self.log(
            "CONFIGURED",
            "notice",
            msg("configuration {version} is active on this node: {change}", version=order.version, change=change),
        )
        self._units.record_layout_errors(refused)  # before the leader learns that this host has the configuration
        self._catch_up_task = None
        if refused:
            work = self._units.catch_up(partial(self.define_units, new), _MAX_START_DELAY_S)
            self._catch_up_task = self._tasks.start_task(work)
        self._set_outdated_groups(())
        self.submit(Configured(new, order.version))
        self.on_groups_changed(set(change.changed))

    def _install(self, bundle: Bundle, new: Cluster, version: int, change: ConfigDiff) -> None:
        load_incident_modules(new)
        if self._installer.install_files(self.cluster, bundle, new, version, change):
            self.define_units(new)

    async def _get_bundle(self, order: FetchConfig) -> Bundle:
        for config in (self.cluster, self._cache.last_parsed):
            if config.digest == order.digest:
                return Bundle(config.source, config.files)
        return await self._installer.get_bundle(self.cluster, order, self.list_added_endpoints(), self.list_forwarders)
