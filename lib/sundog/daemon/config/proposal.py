"""Stores an operator's configuration on this node, and asks the leader to activate it."""

from collections.abc import Awaitable, Callable, Coroutine, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any

from sundog.config.diff import ConfigDiff, diff
from sundog.config.load import parse
from sundog.config.membership_edits import with_node_retired
from sundog.config.model import Cluster
from sundog.core.cause import codes
from sundog.core.group import exclusive_resources
from sundog.core.ledger._features import Feature, supports
from sundog.core.ledger._release import Release
from sundog.core.ledger.ledger import Ledger
from sundog.core.messages.requests import ApplyConfiguration, LeaderRequest, VacateNodes
from sundog.core.vote import voters
from sundog.daemon.config.bundle_store_and_transfer import (
    Bundle,
    BundleStore,
)
from sundog.daemon.config.change_validation import check_size_limits
from sundog.errors import ConfigProblem, NotPermitted
from sundog.json_types import Answer
from sundog.messages import msg

RequestFunction = Callable[[LeaderRequest], Coroutine[Any, Any, Answer]]


class ConfigProposer:
    """`wait_until_active` waits for the configuration with a digest, and returns the ledger's version."""

    def __init__(
        self,
        bundles: BundleStore,
        ledger: Callable[[], Ledger],
        request_leader: RequestFunction,
        wait_until_active: Callable[[str], Awaitable[int]],
    ) -> None:
        self._bundles = bundles
        self._ledger = ledger
        self._request_leader = request_leader
        self._wait_until_active = wait_until_active
        # digests that this coordinator has proposed, and that the leader may still accept
        self._proposed: set[str] = set()

    def prune_bundles(self, active_digest: str) -> None:
        """Remove old bundles, except the active one, those still proposed, and the one with released resources."""
        self._proposed.discard(active_digest)
        release = self._ledger().release
        self._bundles.prune(keep={active_digest, release.base_digest if release else "", *self._proposed})

    async def propose_removal_step(self, active: Cluster, types: Mapping[str, type], leaving: Sequence[str]) -> Answer:
        """Propose the active configuration, with the nodes in `leaving` stripped of their groups and votes."""
        text = active.source
        for name in leaving:
            text = with_node_retired(text, name)
        intermediate = parse(text, name="cluster.yaml", types=types, files=active.files)
        check_size_limits(intermediate, active, self._ledger())
        change = diff(active, intermediate)
        answer = await self.propose(
            active,
            intermediate,
            change,
            Bundle(intermediate.source, intermediate.files),
            exclusive_resources.live_groups(change, intermediate, self._ledger()),
        )
        with suppress(NotPermitted):  # a leader of the first release moves the groups without a request
            await self._request_leader(VacateNodes(tuple(leaving)))
        return answer

    async def propose(
        self,
        active: Cluster,
        new: Cluster,
        change: ConfigDiff,
        bundle: Bundle,
        extends: Mapping[str, tuple[str, ...]],
        shown: ConfigDiff | None = None,
        release: Release | None = None,
    ) -> Answer:
        """Store a validated configuration, and ask the leader to activate it.

        `extends` is from `live_groups`. The reply describes `shown`, or else `change`.
        """
        ledger = self._ledger()
        if bundle.digest == ledger.config_digest:
            return {"ok": True, "text": msg("this configuration is already active"), "version": ledger.config_version}
        self._proposed.add(bundle.digest)
        self._bundles.put(bundle)
        voter_names = voters.configured_names(new)
        request = ApplyConfiguration(
            bundle.digest, change.removed + change.changed, live_groups=extends, release=release
        )
        if change.coming or change.going:
            reply = await self._request_membership_change(
                replace(request, nodes=tuple(new.nodes), voters=voter_names, changes_members=True)
            )
        else:
            reply = await self._request_leader(
                replace(request, voters=voter_names if voter_names != voters.configured_names(active) else ())
            )
        version = await self._wait_until_active(bundle.digest)
        if self._ledger().config_digest != bundle.digest:
            version = ledger.config_version + 1  # do not report the version of a later change
        return {
            "ok": True,
            "text": msg("{text}; {change}", text=reply["text"], change=shown or change),
            "version": version,
        }

    async def _request_membership_change(self, request: ApplyConfiguration) -> Answer:
        try:
            return await self._request_leader(request)
        except NotPermitted as error:
            if supports(self._ledger().format, Feature.MEMBERSHIP_CHANGES) or error.code != codes.UNKNOWN_GROUP:
                raise
            raise ConfigProblem(
                msg("nodes cannot be added or removed while the leader runs an earlier version of Sundog"),
                msg("upgrade the other nodes first"),
            ) from error
