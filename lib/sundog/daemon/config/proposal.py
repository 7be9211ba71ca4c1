"""Stores an operator's configuration on this node, and asks the leader to activate it."""

from collections.abc import Awaitable, Callable, Coroutine, Mapping
from dataclasses import replace
from typing import Any

from sundog.config.diff import ConfigDiff
from sundog.config.model import Cluster
from sundog.core.ledger._release import Release
from sundog.core.ledger.ledger import Ledger
from sundog.core.messages.requests import ApplyConfiguration, LeaderRequest
from sundog.core.vote import voters
from sundog.daemon.config.bundle_store_and_transfer import (
    Bundle,
    BundleStore,
)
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
            reply = await self._request_leader(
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
