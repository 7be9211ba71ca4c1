"""Applies the ledger's rights to this host, and withholds a right until it is known not to be revoked.

Rights that predate the ledger's records, or come from a backup, are only on the hosts. A leader records those that all
hosts have, so that a node that joins later gets them too. It never records a right that some host lacks, because that
may be the remains of a revocation.
"""

import asyncio
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Protocol

from sundog import polling
from sundog.control.rights import Denied
from sundog.core.lead import ledger_size
from sundog.core.lead.user_rights import list_subjects
from sundog.core.ledger._features import Feature, supports
from sundog.core.ledger.right_records import RightRecord
from sundog.core.messages.requests import ChangeRights
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.host_rights import HostRights, Right, RightsResult, list_revoked_authorisations
from sundog.daemon.tasks import Alarm, in_thread
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.net.codec import measure_ledger
from sundog.peer_requests import PeerClient
from sundog.system import host_speed

_CHECK_INTERVAL_S = 30.0
_POLL_S = 0.1
#: How long a request waits for the leader's ledger, which takes a moment after a restart of the coordinator.
_LEDGER_WAIT_S = 4.0
PEER_TIMEOUT_S = 20.0
_RECORDS_PER_REQUEST = 20


class ClusterRightsContext(Coordinator, Protocol):
    peers: PeerClient


class ClusterRights:
    def __init__(self, daemon: ClusterRightsContext, host: HostRights, on_changed: Callable[[], None]) -> None:
        self._daemon = daemon
        self._host = host
        self._on_changed = on_changed
        self._alarm = Alarm(daemon.loop)
        self._followed: object = None
        self._result: RightsResult | None = None
        self._has_seen_leaders_ledger = False
        self._has_adopted = False
        self._change_lock = asyncio.Lock()  # usermod replaces the whole list of a user

    def follow(self) -> None:
        """Follow a change of the ledger or of the configuration."""
        node = self._daemon.node
        ledger = node.ledger
        state = ledger.rights, ledger.format, ledger.config_digest, self._daemon.cluster.digest, node.leader
        if state != self._followed or not self._has_seen_leaders_ledger:
            self._followed = state
            self._alarm.set(self._daemon.loop.time())

    def _is_ledger_confirmed(self) -> bool:
        """A stored ledger may lack the revocations of the time in which this coordinator did not run."""
        self._has_seen_leaders_ledger |= self._daemon.cluster.single or self._daemon.node.has_newest_ledger
        return self._has_seen_leaders_ledger

    async def run(self) -> None:
        while True:
            with suppress(SundogError):  # a host whose rights cannot be read shows that at each `sundog allow`
                await self._adopt_rights(await self.apply())
            has_rights = bool(self._daemon.node.ledger.rights or self._result and self._result.granted)
            if has_rights:
                pause_s = _CHECK_INTERVAL_S if self._is_ledger_confirmed() else host_speed.scale(10 * _POLL_S)
                self._alarm.set(self._daemon.loop.time() + pause_s)
            await self._alarm.wait()

    async def apply(self, version: int = 0) -> RightsResult:
        """Apply the records, once this node has the ledger with that version. Raises SundogError."""
        daemon = self._daemon
        if version and not await polling.wait_until_async(
            lambda: daemon.node.ledger.version >= version and self._is_ledger_confirmed(),
            host_speed.scale(_LEDGER_WAIT_S),
            _POLL_S,
        ):
            raise SundogError(msg("{node} is not a member of the cluster now", node=daemon.name))
        async with self._change_lock:
            ledger = daemon.node.ledger
            subjects = list_subjects(daemon.cluster)
            result: RightsResult
            if self._is_ledger_confirmed():
                is_current = ledger.config_digest == daemon.cluster.digest
                result = await in_thread(daemon.loop, partial(self._host.apply, ledger.rights, subjects, is_current))
            else:
                result = RightsResult(await in_thread(daemon.loop, partial(self._host.list_granted, subjects)))
            self._log(result)
            self._result = result
            if result.changes:
                self._on_changed()
            return result

    async def record(self, request: ChangeRights) -> None:
        """Have the leader record the change. Raises SundogError. A revocation never fails for lack of room."""
        daemon = self._daemon
        ledger = daemon.node.ledger
        grown = ledger_size.project_ledger(replace(ledger, rights=ledger.rights + request.records), daemon.cluster)
        has_grants = any(record.is_granted for record in request.records)
        if has_grants and measure_ledger(grown) > ledger_size.MAX_CONFIGURED_BYTES:
            raise SundogError(
                msg("the ledger has no room for another right"),
                msg("assign the authorisation in a name service, or grant it with --here on each node"),
            )
        await daemon.request(request)

    async def change_here(self, user: str, rights: Sequence[Right], remove: bool) -> bool:
        """Change the rights on this host alone, without a record. Return whether anything changed."""
        for record in () if remove else self._daemon.node.ledger.rights:
            if record.user == user and not record.is_granted and (record.scope, record.name) in rights:
                raise SundogError(
                    msg("the cluster has revoked that right of {user}, and each node follows", user=user),
                    msg("grant it again without --here"),
                )
        async with self._change_lock:
            changed: bool = await in_thread(self._daemon.loop, partial(self._host.change, user, rights, remove))
        self._alarm.set(self._daemon.loop.time())
        return changed

    def _log(self, result: RightsResult) -> None:
        for record in result.changes:
            template = msg("{user} has got the right to {scope} {name} on this node")
            if not record.is_granted:
                template = msg("{user} has lost the right to {scope} {name} on this node")
            text = template.format(user=record.user, scope=record.scope, name=record.name)
            self._daemon.log("RIGHTS-CHANGED", "notice", text)
        for user, error in result.errors.items():
            if self._result is None or self._result.errors.get(user) != error:
                text = msg("this node cannot change the rights of {user}: {error}", user=user, error=error)
                self._daemon.log("RIGHTS-FAILED", "error", text)

    async def list_missing_accounts(self, users: Sequence[str]) -> list[str]:
        missing: list[str] = await in_thread(
            self._daemon.loop, lambda: [user for user in users if not self._host.has_account(user)]
        )
        return missing

    async def _adopt_rights(self, local: RightsResult) -> None:
        daemon = self._daemon
        ledger = daemon.node.ledger
        if (
            self._has_adopted
            or daemon.node.leader != daemon.name
            or not supports(ledger.format, Feature.CLUSTER_RIGHTS)
        ):
            return
        recorded = {record.key for record in ledger.rights}
        keys = {(user, *right) for user, rights in local.granted.items() for right in rights} - recorded
        if keys:
            request = {"op": "rights-apply", "users": sorted({user for user, _, _ in keys})}
            for reply in (await daemon.peers.ask_all(request, within_s=PEER_TIMEOUT_S)).values():
                if not reply["ok"]:
                    return
                theirs = set(map(tuple, reply["granted"]))
                keys = {key for key in keys if key in theirs or key[0] in reply["missing_users"]}
        records = [RightRecord(*key, True) for key in sorted(keys)]
        for start in range(0, len(records), _RECORDS_PER_REQUEST):
            await self.record(ChangeRights(tuple(records[start : start + _RECORDS_PER_REQUEST]), is_adoption=True))
        self._has_adopted = True

    async def withhold_revoked(self, user: str, held: Sequence[str]) -> list[str]:
        """Return the authorisations without those whose revocation this host has not applied yet.

        Raises Denied while this node cannot know whether the user's rights were revoked.
        """
        is_affected = bool(held) and held != ["solaris.*"] and (self._result is None or user in self._result.granted)
        if is_affected and not await polling.wait_until_async(
            self._is_ledger_confirmed, host_speed.scale(_LEDGER_WAIT_S), _POLL_S
        ):
            raise Denied(
                msg(
                    "{node} has not joined the cluster yet, and cannot know whether {user} still has rights",
                    node=self._daemon.name,
                    user=user,
                ),
                msg("use another node, or run the command as root; see 'sundog quorum status'"),
            )
        applied = self._result.applied if self._result else frozenset()
        revoked = {
            name
            for record in self._daemon.node.ledger.rights
            if record.user == user and not record.is_granted and record not in applied
            for name in list_revoked_authorisations(record.scope, record.name)
        }
        return [name for name in held if name not in revoked]
