"""Carries out the core's effects, by passing each one to the responsible component of the coordinator."""

from collections.abc import Callable
from dataclasses import replace
from typing import Any, Protocol

from sundog.core.messages import effects, events
from sundog.core.messages.effects import SetReplicaOrders
from sundog.core.messages.frames import Body
from sundog.daemon._vote_file.vote_store import VoteStore
from sundog.daemon.config.rollout import ConfigRollout
from sundog.daemon.fencing import Fencer
from sundog.daemon.groups._phases import DEACTIVATING, HELD
from sundog.daemon.groups.execution import GroupRunner
from sundog.daemon.methods.permits import Permits
from sundog.daemon.quorum.worker_manager import QuorumDevices
from sundog.daemon.reachability.network_watch import NetworkWatch
from sundog.daemon.reset_announcement import ResetContext, announce_reset
from sundog.daemon.rpc.leader_requests import LeaderClient
from sundog.daemon.strays.start_check import StartCheck, StartCheckContext
from sundog.errors import NotPermitted, SundogError
from sundog.messages import msg
from sundog.net.fragments import FrameTooLarge


class EffectContext(ResetContext, StartCheckContext, Protocol):
    group_runner: GroupRunner
    fencer: Fencer
    is_shutting_down: bool
    network_watch: NetworkWatch
    quorum_devices: QuorumDevices
    rollout: ConfigRollout
    store: VoteStore
    terminate: Callable[[SundogError | None], None]

    def set_replica_orders(self, orders: SetReplicaOrders) -> None: ...


class SplitBrainLost(SundogError):
    """This node has lost a split brain and has set its vote file aside. The next run starts without the file."""


class VoteRestored(SundogError):
    """The vote file holds the vote of an earlier generation again, with which the next run starts."""


class EffectRunner:
    """Maps each class of effect to the method that carries it out."""

    def __init__(self, daemon: EffectContext, permits: Permits, requests: LeaderClient) -> None:
        self._daemon = daemon
        self._start_check = StartCheck(daemon, self._activate)
        self.is_disarmed = False  # the coordinator has stopped all groups, so later leases must not arm failfast
        self._oversized_frames: set[str] = set()
        self.handlers: dict[type, Callable[[Any], None]] = {
            effects.Send: self._send,
            effects.SendEmptyFrame: self._greet,
            effects.Store: self._store,
            effects.WriteDisk: self._write_disk,
            effects.Activate: self._start_check.submit,
            effects.Restart: self._restart,
            effects.Deactivate: self._deactivate,
            effects.Fence: self._fence,
            effects.ReadPower: lambda order: daemon.fencer.read_power(order),
            effects.FindOwnController: lambda _: daemon.fencer.find_own_controller(),
            effects.PingNeighbours: lambda _: daemon.network_watch.ping_neighbours(),
            effects.AnnounceReset: lambda effect: announce_reset(daemon, effect),
            effects.SetDeadline: self._set_deadline,
            effects.AnswerPermit: permits.handle_answer,
            effects.AnswerRestart: lambda answer: permits.restart_gate.handle_answer(answer),
            effects.AnswerRequest: requests.handle_reply,
            effects.FetchConfig: self._fetch_config,
            effects.JournalMessage: self._journal,
            effects.ExitMisconfigured: self._leave,
            effects.RestartCoordinator: lambda effect: daemon.terminate(VoteRestored(effect.reason)),
            effects.DiscardVoteFile: self._forget,
            effects.SetReplicaOrders: lambda orders: daemon.set_replica_orders(orders),
        }

    def _send(self, effect: effects.Send) -> None:
        try:
            self._daemon.heartbeat_links.send(effect.to, effect.body)
        except FrameTooLarge as error:
            self._log_once("FRAME-TOO-LARGE", str(error), effect.body)

    def _log_once(self, code: str, text: str, body: Body) -> None:
        kind = type(body).__name__
        if kind not in self._oversized_frames:
            self._oversized_frames.add(kind)
            self._daemon.log(code, "error", msg("{kind}: {text}", kind=kind, text=text))

    def _greet(self, effect: effects.SendEmptyFrame) -> None:
        self._daemon.heartbeat_links.send_keepalive(effect.to)

    def _store(self, effect: effects.Store) -> None:
        self._daemon.store.save(effect.stored)

    def _write_disk(self, effect: effects.WriteDisk) -> None:
        self._daemon.quorum_devices.write(effect)

    def _activate(self, effect: effects.Activate) -> None:
        # A host that was paused in the middle of a step resumes here, and its lease may have expired (rule 12).
        if not self._daemon.is_shutting_down and not self._daemon.deadline.expire_if_passed(self._daemon.loop.time()):
            self._daemon.group_runner.activate(effect)

    def _restart(self, effect: effects.Restart) -> None:
        if not self._daemon.is_shutting_down:
            self._daemon.group_runner.restart(effect)

    def _deactivate(self, effect: effects.Deactivate) -> None:
        if self._start_check.cancel(effect.group):
            self._daemon.submit(events.Deactivated(effect.group, effect.epoch, True))
        elif not self._daemon.is_shutting_down:
            self._daemon.group_runner.deactivate(effect)
        elif effect.group not in self._daemon.group_runner.active():
            # never started, or already stopped
            self._daemon.submit(events.Deactivated(effect.group, effect.epoch, True))
        elif self._daemon.group_runner.snapshots.latest[effect.group].phase in (DEACTIVATING, HELD):
            # The coordinator's own stop has begun before this order, and the shutdown waits until the ledger has a
            # result with the order's epoch. A graceful stop that fails would start the group again.
            self._daemon.group_runner.deactivate(replace(effect, graceful=False))

    def _fence(self, effect: effects.Fence) -> None:
        if self._daemon.loop.time() >= self._daemon.node.leads_until:
            # The daemon was delayed since the step. Another node may be the leader now, and may have readmitted the
            # node.
            reason = msg("{node} is no longer the leader", node=self._daemon.name)
            self._daemon.submit(events.FenceDone(effect.node, effect.boot_id, False, reason))
            return
        self._daemon.fencer.fence(effect)

    def _set_deadline(self, effect: effects.SetDeadline) -> None:
        if not self.is_disarmed:
            self._daemon.deadline.set(effect.at)
        elif self._daemon.deadline.enforced_at is not None:
            return  # that deadline may belong to a long lease
        if effect.request_id:
            self._daemon.start_task(self._report_acknowledgement(effect.request_id))

    async def _report_acknowledgement(self, request_id: int) -> None:
        if await self._daemon.deadline.wait_for_acknowledgement(self._daemon.cluster.timing.timeout_s):
            self._daemon.submit(events.DeadlineAcknowledged(request_id))

    def _fetch_config(self, effect: effects.FetchConfig) -> None:
        self._daemon.rollout.start_rollout(effect)

    def _journal(self, effect: effects.JournalMessage) -> None:
        self._daemon.log(effect.code, effect.severity, effect.text, effect.group, effect.node, fields=effect.fields)

    def _leave(self, effect: effects.ExitMisconfigured) -> None:
        self._daemon.log("LEAVING", "error", msg("{reason}; {remedy}", reason=effect.reason, remedy=effect.remedy))
        self._daemon.terminate(NotPermitted(effect.reason, effect.remedy))

    def _forget(self, effect: effects.DiscardVoteFile) -> None:
        saved_path = self._daemon.store.set_aside()
        self._daemon.log(
            "GAVE-WAY",
            "error",
            msg(
                "{reason}; this node restarts without its ledger, which is saved as {saved_path}",
                reason=effect.reason,
                saved_path=saved_path,
            ),
        )
        self._daemon.terminate(SplitBrainLost(effect.reason))
