"""sundogd: opens a node's configuration and stored state, and runs its coordinator until it is stopped or refused.

svc.startd reads the exit status. 0 means that the coordinator ended on request. 96 means that the configuration is
wrong or that the cluster refuses this node; this needs an operator, so the service manager gives it up. After any
other status, the service manager starts the coordinator again.
"""

import asyncio
import contextlib
import functools
import os
import signal
import sys
import traceback
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from sundog import platforms, resource, runtime
from sundog.alert.syslog import Syslog
from sundog.atomic_files import write_atomically
from sundog.config.install import restrict_permissions
from sundog.config.lease_doubts import UNIDENTIFIED
from sundog.config.model import Cluster
from sundog.config.share_access import require_access_lists
from sundog.config.shared_pools import has_own_pool
from sundog.core.ledger import incarnation
from sundog.core.member.join import is_member
from sundog.core.messages.events import Boot
from sundog.core.node import Node
from sundog.daemon._assembly import DaemonPaths as DaemonPaths
from sundog.daemon._assembly import attach_components
from sundog.daemon._history.abandoned_records import set_aside_abandoned_records
from sundog.daemon._readiness.standby_readiness import Readiness
from sundog.daemon._vote_file.boot_identity import load_boot_id, load_stored_state, set_aside_cloned_vote_file
from sundog.daemon._vote_file.vote_store import VoteStore
from sundog.daemon.components import Daemon
from sundog.daemon.config import _heartbeat_settings, key_history, manual_edits
from sundog.daemon.config.bundle_store_and_transfer import Bundle, BundleStore, ConfigStoreError
from sundog.daemon.config.installation import load_incident_modules
from sundog.daemon.config.node_name_and_key import NodeIdentity
from sundog.daemon.config_changes import preflight
from sundog.daemon.config_changes.startup_reconciliation import ConfigReplaced, StartupReconciler
from sundog.daemon.effect_handlers import SplitBrainLost, VoteRestored
from sundog.daemon.groups.host_operations import HostOperations, LocalHostOperations
from sundog.daemon.host_traits import list_traits
from sundog.daemon.monitors import monitord_connection
from sundog.daemon.protection.deadline_clock import DeadlineClockLoop
from sundog.daemon.protection.reset_reason import ResetReasonRecorder
from sundog.daemon.quorum._leader_contacts_file import ContactsFile, load_contacts
from sundog.daemon.quorum.device_locations_file import QuorumDeviceRegistry
from sundog.daemon.shutdown import Shutdown
from sundog.daemon.tasks import is_abandoned_error
from sundog.directories import PRIVATE
from sundog.errors import ConfigProblem, SundogError
from sundog.journal.audit_journal import AuditedJournal
from sundog.messages import msg, strerror
from sundog.net.codec import measure_ledger
from sundog.net.tcp.connection_limits import is_accept_failure, raise_descriptor_limit
from sundog.platforms.service_manager import UnitSetupFailed
from sundog.resource._callers.platform_limits import require_cluster_mode
from sundog.solaris.global_zone_check import require_global_zone
from sundog.solaris.storage._state_file_system import StateMove
from sundog.system import host_speed, spawner
from sundog.system.lock import SingleInstanceLock
from sundog.system.log import log
from sundog.system.realtime import enter_realtime_class, leave_realtime_class
from sundog.system.run import run as run_command
from sundog.units import STOPPED, WAITING

OK = 0
RETRY = 1
USAGE = 2
MISCONFIGURED = 96
_MANAGER_THREADS = 4
_ACCEPT_LOG_INTERVAL_S = 60.0
_FIRST_STRAY_CHECK_TIMEOUT_S = 2.0


def log_line(text: str) -> None:
    """Write a line to the service's log."""
    log(f"sundogd: {text}")


def reset_host(how: str) -> None:
    """Reset this host. `DaemonRun` has loaded the platform's part, because the disk may be gone by now."""
    platforms.current().host_control.reset(how)


class DaemonRun:
    """One run of the coordinator on `host`. `types` are the resource types that the configuration may use."""

    signals: tuple[int, ...] = (signal.SIGTERM, signal.SIGINT)

    def __init__(
        self, paths: DaemonPaths, host: HostOperations, types: Mapping[str, type], name: str | None = None
    ) -> None:
        paths.create_directories()
        self.paths = paths
        self.host = host
        self.types = types
        self._layout_digest_path = os.path.join(paths.run, "laid_out")
        self._fingerprint_path = os.path.join(paths.run, "layout_fingerprint")
        platforms.current().load_parts()
        commands = platforms.current().commands
        self._lock = SingleInstanceLock(
            os.path.join(paths.run, PRIVATE, "lock"),
            msg("another sundogd runs on this host"),
            commands.show_processes(commands.daemon_name("coordinator")),
        )
        StateMove(run_command, paths.var, paths.run).finish_move()
        host.manager.open(paths.var)
        self.bundle_store = BundleStore(os.path.join(paths.var, "bundles"), paths.etc)
        self.cluster, self._edited_path = manual_edits.load_active_config(
            self.bundle_store, self._read_layout_digest(), types, self._has_active_units
        )
        if not self.cluster.single:
            require_cluster_mode()
        elif host_speed.is_slow():
            leave_realtime_class()  # no lease depends on the coordinator, and the methods need the processor
        restrict_permissions(paths.etc, self.cluster.files)
        is_first_start = not os.path.exists(os.path.join(paths.run, "incarnation"))  # in this boot
        key_history.keep_current(self.cluster.key_file, paths.var, is_first_start)
        self.identity = NodeIdentity(paths.run, self.cluster, self._has_active_units, name)
        self.name, self.key = self.identity.name, self.identity.key
        self._cloned_vote_file = (
            set_aside_cloned_vote_file(paths.var, host.file_system_id(paths.var)) if is_first_start else ""
        )
        self.store = VoteStore(os.path.join(paths.var, "ledger"))
        stored = load_stored_state(
            self.store, *(os.path.join(directory, "incarnation") for directory in (paths.var, paths.run))
        )
        if not stored.ledger.config_digest and self.bundle_store.get(self.cluster.digest) is None:
            require_access_lists(self.cluster)  # no cluster has run this file, so the migration must not complete it
        set_aside_abandoned_records(paths.var, stored)
        active = _heartbeat_settings.find_replacement(
            self.cluster,
            stored.ledger,
            paths.var,
            self.bundle_store,
            types,
            self._has_active_units,
            self._read_layout_digest(),
        )
        self._has_replaced_files = False
        if active is not None and self.name in active.nodes:
            _heartbeat_settings.replace_files(self.cluster, active, self.bundle_store)
            self.cluster = active
            self._has_replaced_files = True
        load_incident_modules(self.cluster)
        boot_id = load_boot_id(os.path.join(paths.run, "boot_id"))
        traits = () if self.cluster.single else list_traits(UNIDENTIFIED)
        self.boot = Boot(boot_id, stored.incarnation, host.hostid(), traits=traits)
        self.device_registry = QuorumDeviceRegistry(os.path.join(paths.var, "holders"))
        self.cluster = replace(self.cluster.at_node(self.name), retired=self.device_registry.devices)
        self.node = Node(self.cluster, self.name, self.boot, stored, measure_ledger)
        contacts_path = os.path.join(paths.run, "leader-contacts")
        self.node.voting.inherit_contacts(load_contacts(contacts_path))
        self._contacts_file = ContactsFile(contacts_path)
        self.journal = AuditedJournal(os.path.join(paths.var, "journal"), log_line)
        self.manager_pool = runtime.current().create_pool(_MANAGER_THREADS, "manager")
        self.slow_pool = runtime.current().create_pool(1, "slow")
        self.exit_reason: SundogError | None = None
        self.crash: BaseException | None = None
        self._accept_logged_at = float("-inf")

    async def serve(self, keeps_reserve: bool = False) -> int:
        """Run the coordinator until it ends, and return the exit status."""
        self.loop = asyncio.get_running_loop()
        self.ended = asyncio.Event()
        self.begun = asyncio.Event()
        self.loop.set_exception_handler(self._handle_loop_exception)
        self.daemon = self._build_daemon()
        for number in self.signals:
            self.loop.add_signal_handler(number, self._handle_signal)
        try:
            await self._start()
        except Exception:
            self.ended.set()
            await self.shutdown.clear_deadline()
            raise
        self.begun.set()
        if keeps_reserve:
            self.daemon.start_task(self.store.reserve.keep_filled())
        await self.ended.wait()
        await self.shutdown.clear_deadline()
        await self.daemon.close()
        self.host.cancel_checks()
        if self.crash is not None:
            log_line("".join(traceback.format_exception(type(self.crash), self.crash, self.crash.__traceback__)))
            return RETRY
        if isinstance(self.exit_reason, (SplitBrainLost, VoteRestored, ConfigReplaced)):
            return RETRY
        return OK if self.exit_reason is None else MISCONFIGURED

    async def _start(self) -> None:
        needs_layout = not await self.loop.run_in_executor(self.manager_pool, self._is_laid_out)
        refused: Mapping[str, str] = {}
        if needs_layout and not await self.loop.run_in_executor(self.manager_pool, self._has_active_units):
            try:
                await self.loop.run_in_executor(self.slow_pool, self._lay_out)
                needs_layout = False
            except UnitSetupFailed as failure:
                refused = failure.causes
            except (SundogError, OSError) as error:
                log_line(f"the configuration could not be set up, and will be retried: {error}")
        self.daemon.suspensions.follow()
        adopted = await self.daemon.group_runner.adopt(
            {**await self._find_started_at_boot(), **self.daemon.node.assigned}
        )
        if not adopted and not is_member(self.name, self.boot.boot_id, self.node.ledger):
            # The first heartbeat of a boot reports the strays. A node whose lease or vote is in use must not wait for
            # that.
            await self.daemon.stray_scanner.check(
                self.daemon.stray_scanner.targets(self.cluster.groups), _FIRST_STRAY_CHECK_TIMEOUT_S
            )
        await self.daemon.control.open()
        await self.daemon.rollout.open()
        log_line(
            f"node {self.name} of cluster {self.cluster.name}, start {incarnation.total_starts(self.boot.incarnation)}"
            + (f", adopts {', '.join(f'{group} ({state})' for group, state in adopted.items())}" if adopted else "")
        )
        if self._cloned_vote_file:
            self.daemon.log(
                "VOTE-COPIED",
                "warning",
                msg(
                    "the vote file was copied with its file system, as happens with a boot environment; it is "
                    "set aside as {cloned_vote_file}, and this node starts with a new store ID",
                    cloned_vote_file=self._cloned_vote_file,
                ),
            )
        if self._has_replaced_files:
            text = msg("cluster.yaml had other heartbeat settings than the cluster; this node uses its latest version")
            self.daemon.log("CONFIGURED", "notice", text)
        if self._edited_path and not manual_edits.has_digest(
            self._edited_path, self.node.ledger.config_digest, self.types
        ):
            self.daemon.log(
                "CONFIG-EDITED",
                "error",
                msg(
                    "cluster.yaml was edited by hand while groups run on this node, and they continue with the "
                    "previous configuration; to activate the new one, run 'sundog apply {edited_path}'",
                    edited_path=self._edited_path,
                ),
            )
        if needs_layout:
            # Do this while heartbeats run: the groups here have a lease, and defining units may outlast it.
            self.daemon.rollout.catch_up(self._lay_out, set(self.cluster.groups) - set(adopted), refused)
        reconciler = StartupReconciler(self.daemon, self.paths.var, bool(self._cloned_vote_file))
        self.daemon.start(adopted)
        self.daemon.start_task(reconciler.run())
        self.daemon.start_task(self.daemon.stray_scanner.run())
        self.daemon.start_task(self.daemon.owed_stops.run())
        self.daemon.start_task(self.daemon.host_shutdown.start_cluster_after_boot())
        self.daemon.start_task(self.shutdown.follow_host_shutdown())
        enable_monitor = functools.partial(self.host.manager.enable_daemon_once, "monitor")
        self.daemon.start_task(monitord_connection.enable_monitord(self.loop, enable_monitor))
        self.daemon.start_task(self.daemon.pool_device_recorder.watch())
        self.daemon.replication.start(self._handle_replica_change)
        self.daemon.start_task(self.daemon.drills.run())
        self.daemon.failfast_settings.poll()
        self._record_reset_reasons()
        self.daemon.host_health.start()
        self.readiness.start()
        self.daemon.network_watch.start()
        self.daemon.start_task(preflight.run_nightly(self.daemon))
        self.daemon.start_task(self.daemon.secret_replicator.run())
        self.daemon.start_task(self.daemon.cluster_rights.run())
        self.daemon.start_task(self.daemon.history_sync.run())
        self.daemon.start_task(self.daemon.health_exchange.run())

    def _record_reset_reasons(self) -> None:
        daemon = self.daemon
        recorder = ResetReasonRecorder(daemon.journal, daemon.deadline, daemon.boot.boot_id, lambda: daemon.cluster)
        daemon.reset_reason_recorder = recorder
        daemon.start_task(recorder.run(daemon.log, lambda: daemon.failfast_settings.shutdown_deadline))

    async def _find_started_at_boot(self) -> dict[str, str]:
        """Return the groups that the host has started by itself, in the form of `Node.assigned`.

        If this boot has been admitted to the cluster, those groups were already stopped.
        """
        if is_member(self.name, self.boot.boot_id, self.node.ledger):
            return {}
        cluster = self.cluster
        groups = {name: group for name, group in cluster.groups.items() if not has_own_pool(cluster, group, self.name)}
        return dict.fromkeys(
            await self.loop.run_in_executor(self.slow_pool, self.host.came_up, replace(cluster, groups=groups)),
            "partial",
        )

    def _lay_out(self) -> None:
        """Write the configuration's files and units. This is done once per boot for each configuration."""
        with contextlib.suppress(ConfigStoreError):
            self.bundle_store.put(Bundle(self.cluster.source, self.cluster.files))  # for daemon/config/manual_edits.py
        self.bundle_store.write_resource_files(self.cluster.files)
        self._write_units(self.cluster)

    def _is_laid_out(self) -> bool:
        """Return whether all units were written in this boot, from this configuration and as this release writes
        them.
        """
        if self._read_layout_digest() != self.cluster.digest:
            return False
        with contextlib.suppress(FileNotFoundError), open(self._fingerprint_path, encoding="ascii") as file:
            return file.read() == self.host.manager.fingerprint(self.cluster)
        return False

    def _read_layout_digest(self) -> str:
        """Return the digest of the configuration from which the units were written in this boot, or ""."""
        with contextlib.suppress(FileNotFoundError), open(self._layout_digest_path, encoding="ascii") as file:
            return file.read()
        return ""

    def _has_active_units(self) -> bool:
        try:
            return any(
                status.in_transition or status.state not in (STOPPED, WAITING)
                for status in self.host.manager.states().values()
            )
        except SundogError:
            return True  # if the states are unknown, assume that something runs and change nothing

    def _write_units(self, cluster: Cluster) -> None:
        """Write the units of `cluster`, and record that this is done.

        The previous configuration stays on record until each running group has the units of its new resources. A
        coordinator that restarts meanwhile continues with that configuration (daemon/config/manual_edits.py), and does
        not stop the group as incomplete.
        """
        rollout = self.daemon.rollout
        extended = set(rollout.difference(rollout.cluster, cluster).changed) & set(self.daemon.group_runner.active())
        for path in (self._fingerprint_path,) if extended else (self._fingerprint_path, self._layout_digest_path):
            if os.path.exists(path):
                os.unlink(path)
        try:
            self.host.manager.define_units(cluster)
        except UnitSetupFailed as failure:
            if extended.isdisjoint(failure.causes):
                write_atomically(
                    self._layout_digest_path, cluster.digest.encode()
                )  # the other groups use the new configuration
            raise
        write_atomically(self._layout_digest_path, cluster.digest.encode())
        write_atomically(self._fingerprint_path, self.host.manager.fingerprint(cluster).encode())

    def _handle_replica_change(self) -> None:
        self.readiness.recheck_groups(set(self.daemon.replication.statuses()))
        self.daemon.control.notify_watchers()

    def _build_daemon(self) -> Daemon:
        daemon = Daemon(
            self.loop,
            self.node,
            self.cluster,
            self.name,
            self.boot,
            self.store,
            self.journal,
            self._terminate,
            before_effects=lambda: self._contacts_file.save(self.node.voting.list_contacts()),
        )
        self.readiness = Readiness(daemon, self.host, self.identity, self.slow_pool)
        daemon.readiness = self.readiness
        self.shutdown = Shutdown(daemon, self.host, self.readiness, self.manager_pool, self.begun)
        attach_components(self, daemon, self._write_units, reset_host)
        return daemon

    # ---- shutdown

    def _terminate(self, reason: SundogError | None) -> None:
        self.exit_reason = reason
        self.ended.set()

    def _handle_loop_exception(self, loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        """End the daemon after an unexpected error, so that it does not continue half working.

        The service manager then starts a new daemon, which adopts the running groups.
        """
        error = context.get("exception")
        if is_accept_failure(context):
            self._log_accept_failure(error)
            return
        if is_abandoned_error(context):
            log_line(
                f"a task whose result is no longer needed failed with {type(error).__name__}; the coordinator continues"
            )
            return
        self.crash = self.crash or error or SundogError(str(context.get("message")))
        self.ended.set()

    def _log_accept_failure(self, error: Any) -> None:
        """Log that connections cannot be accepted, at most once a minute.

        Clients retry, and the event loop retries every second.
        """
        if self.loop.time() >= self._accept_logged_at + _ACCEPT_LOG_INTERVAL_S:
            self._accept_logged_at = self.loop.time()
            commands = platforms.current().commands
            self.daemon.log(
                "ACCEPT-FAILED",
                "error",
                msg(
                    "cannot accept connections: {error}; check open files with '{command}', and memory "
                    "with '{memory_command}'",
                    error=strerror(error),
                    command=commands.show_open_files(os.getpid()),
                    memory_command=commands.show_memory(),
                ),
            )

    def _handle_signal(self) -> None:
        """Handle SIGTERM: stop the groups if the coordinator is disabled, and leave them running if it is restarted."""
        if not self.ended.is_set():
            self.shutdown.begin()


def main(arguments: list[str] | None = None) -> int:
    if arguments or len(sys.argv) > 1:
        log_line("takes no arguments: all settings are in /etc/sundog/cluster.yaml; see 'sundogd --help'")
        return USAGE
    # A normal exit would wait for threads whose commands may hang, and no new coordinator would start meanwhile.
    os._exit(run_coordinator())


def run_coordinator() -> int:
    """Run this host's coordinator, and return its exit status."""
    raise_descriptor_limit()
    realtime_error = enter_realtime_class()
    if realtime_error:
        log_line(
            f"warning: cannot enter the real-time class, so a busy host may delay the coordinator: {realtime_error}"
        )
    slowness = host_speed.calibrate()
    if slowness > 1:
        log_line(f"this host is slow, so poll intervals and the time limits of SMF are {slowness} times as long")
    spawner.enable()  # after be_urgent, so that the spawner inherits the real-time class
    try:
        require_global_zone()
        run = DaemonRun(DaemonPaths(), LocalHostOperations(), resource.parameters())
        run.journal.follow(Syslog().take)
        return asyncio.run(run.serve(keeps_reserve=True), loop_factory=DeadlineClockLoop)
    except ConfigProblem as error:
        log_line(str(error))
        return MISCONFIGURED
    except (SundogError, OSError) as error:
        log_line(str(error))
        return RETRY


if __name__ == "__main__":
    sys.exit(main())
