"""Decides whether a forced quorum may be given up, so that the side without which it was forced continues (rule 16).

The decision is the last ledger of the forced generation: no group is active in it, and it lists its own generation as
abandoned. Every node that learns of it returns to its former vote (core/vote/former_generation.py). The leader of the
earlier generation then records it too, and stops counting on the copies that the survivors may have written to.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from sundog.core.lead import forgotten_copies
from sundog.core.lead.forced_quorum import Survivor
from sundog.core.lead.operator_requests import RequestOutcome
from sundog.core.ledger.forced_quorum_generations import MAX_ABANDONED, Abandonment
from sundog.core.ledger.ledger import Ledger
from sundog.messages import msg

NOT_FORCED = "not-forced"
RECONNECTED = "reconnected"
SURVIVOR_SILENT = "survivor-silent"
NO_FORMER_VOTE = "no-former-vote"
FORCED_TWICE = "forced-twice"
CONFIG_CHANGED = "config-changed"


class AbandonRefusal(NamedTuple):
    cause: str
    name: str = ""  # the node or quorum device concerned
    config_version: int = 0  # the version of the configuration to which the operator must return


def check_abandon(ledger: Ledger, reports: Sequence[Survivor]) -> AbandonRefusal | None:
    """Return why the ledger's generation may not be abandoned, or None. `reports` are from the nodes that answer."""
    if ledger.forced is None:
        return AbandonRefusal(NOT_FORCED)
    for name in (*ledger.rejoined, *(report.former.contact for report in reports if report.former)):
        if name:
            return AbandonRefusal(RECONNECTED, name)
    by_node = {report.node: report.former for report in reports if report.generation == ledger.generation}
    for node in sorted(ledger.forced.survivors):
        if node not in by_node:
            return AbandonRefusal(SURVIVOR_SILENT, node)
        if by_node[node] is None:
            return AbandonRefusal(NO_FORMER_VOTE, node)
    formers = [former for former in by_node.values() if former is not None]
    if any(former.ledger.written_off and not former.ledger.rejoined for former in formers):
        return AbandonRefusal(FORCED_TWICE)  # the generation before this one would still reset the lost side
    if all(former.config != ledger.config_digest for former in formers):
        # With other nodes, links or timing, the survivors might never reach the other side again.
        return AbandonRefusal(CONFIG_CHANGED, config_version=max(former.ledger.config_version for former in formers))
    return None


def end_generation(generation: int, config_digest: str, ledger: Ledger) -> RequestOutcome:
    """Handle the request of a node that has passed `check_abandon` with this generation and configuration."""
    is_same = ledger.forced is not None and (generation, config_digest) == (ledger.generation, ledger.config_digest)
    if not is_same or ledger.rejoined or ledger.active_owners():
        return RequestOutcome(
            ledger, False, msg("the cluster has changed since the plan was made"), msg("repeat the command")
        )
    return RequestOutcome(replace(ledger, abandoned=(*ledger.abandoned, generation)), True, "")


def record_abandoned(ledger: Ledger, known: Sequence[Abandonment]) -> Ledger:
    """Return the ledger with the abandoned generations that its leader has heard of."""
    news = [takeover for takeover in known if takeover.generation not in ledger.abandoned]
    if not news:
        return ledger
    for abandonment in news:
        ledger = forgotten_copies.with_rejected_copies(ledger, abandonment.survivors)
        if abandonment.generation > ledger.generation:  # a later forced quorum has forgotten all copies already
            ledger = forgotten_copies.after_abandoned_takeover(ledger, abandonment.survivors)
    generations = sorted({*ledger.abandoned, *(takeover.generation for takeover in news)})
    return replace(ledger, abandoned=tuple(generations[-MAX_ABANDONED:]))
