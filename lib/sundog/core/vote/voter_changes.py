"""Changes the ledger's voters to those that the configuration names, one change at a time (rule 1).

A change uses joint consensus and takes two ledger versions. The first names both the old and the new voter set, and
needs a majority of each. Once it is chosen, the second names the new set alone. A change begins only while majorities
of both sets respond. One that adds or removes a voter also waits until every member has the active configuration.

Store IDs come from the voters' own replies. A voter that returns with a new store ID is removed and added again in the
same change.

An even set of voters sets the vote of a silent one aside until it answers, and then survives one more failure
(config/_dispensable_votes.py). That voter keeps its store ID in the ledger, and is left out only of the majorities.
"""

from collections.abc import Container, Mapping
from dataclasses import field, replace

from sundog.config._dispensable_votes import list_dispensable
from sundog.config.model import Cluster
from sundog.core.ledger.ledger import Ledger
from sundog.core.ledger.voter_locations import NO_LOCATIONS, VoterLocations, build_locations
from sundog.core.messages.query_replies import Findings
from sundog.core.vote import voters
from sundog.core.vote.voters import ARBITER, NO_STORE, VoterSet
from sundog.messages import msg
from sundog.records import dataclass

_TOO_FEW_CURRENT_VOTES = msg("{present} of the {total} current votes present, {majority} needed; silent: {silent}")
_TOO_FEW_NEW_VOTES = msg("{present} of the {total} new votes present, {majority} needed; silent: {silent}")


@dataclass(frozen=True)
class VoterPresence:
    """The leader's knowledge of the voters.

    `answering` has the voters that acknowledged the leader recently, with their store IDs. `suspects` has the store IDs
    that turned out to have lost writes that they had acknowledged. `agreed` says whether every member has the active
    configuration.
    """

    answering: VoterSet = field(default_factory=dict)
    suspects: VoterSet = field(default_factory=dict)
    agreed: bool = True
    ages: Mapping[str, float] = field(default_factory=dict)  # voter -> seconds since its last acknowledgement
    waits: str = ""  # the reason why a due change has to wait
    leaving: frozenset[str] = frozenset()  # nodes that shut down (core/lead/vote_handover.py) or are being fenced
    handing_over: frozenset[str] = frozenset()  # those of them whose votes are handed over if necessary
    devices: frozenset[str] = frozenset()  # the quorum devices
    nodes: frozenset[str] = frozenset()  # the nodes in the leader's configuration
    locations: VoterLocations = NO_LOCATIONS  # those that the leader uses
    silent: frozenset[str] = frozenset()  # the voters that have acknowledged nothing for a timeout

    @property
    def findings(self) -> Findings:
        return Findings(
            waits=self.waits,
            holders={name: (age, self.answering.get(name, "")) for name, age in sorted(self.ages.items())},
        )


@dataclass(frozen=True)
class ReconfigurationStep:
    """The ledger after the next step, unchanged if there is none.

    `waits` is the reason why a due change has to wait.
    """

    ledger: Ledger
    waits: str = ""


def next_step(
    ledger: Ledger, wanted: tuple[str, ...], present: VoterPresence, cluster: Cluster | None = None
) -> ReconfigurationStep:
    """Return the next step towards the voters `wanted`. No vote is set aside without the configuration `cluster`."""
    ledger = with_distrusted(ledger, present.suspects)
    if not ledger.voters:
        # The first set has the configuration's size, so its majority is also a majority of the configuration, whichever
        # store IDs are filled in later.
        return ReconfigurationStep(
            replace(ledger, voters={name: present.answering.get(name, NO_STORE) for name in wanted})
        )
    if ledger.next_voters:
        aside = without_voters(ledger.set_aside, ledger.next_voters)
        return ReconfigurationStep(replace(ledger, voters=ledger.next_voters, next_voters={}, set_aside=aside))
    remaining = remaining_voters(voters_to_hand_over(ledger, present.answering), present)
    if remaining:
        return ReconfigurationStep(replace(ledger, next_voters=remaining, set_aside={}))
    admitted = ledger.admitted_voters
    goal = target_voters(ledger, wanted, without_voters(present.answering, {*present.leaving, *ledger.written_off}))
    awaited = [name for name in wanted if name not in goal and name not in ledger.distrusted]
    if awaited:
        # No voter is removed before its replacements have responded.
        goal = {
            **{name: store_id for name, store_id in admitted.items() if ledger.distrusted.get(name) != store_id},
            **goal,
        }
        goal = drop_lone_device(goal, present.devices)
    if ledger.forced is not None and ARBITER not in ledger.voters and len(goal) < len(wanted):
        # Next to a single node, the tie-breaker would be a second required vote.
        goal = without_voters(goal, (ARBITER,))
    waits = msg("no contact yet with {awaited}", awaited=", ".join(awaited)) if awaited else ""
    if _check_arbiter_change(admitted, goal, present.answering):
        # A lost store never responds again, so its voter is readmitted in a change of its own.
        readmitted = {name: goal.get(name, store_id) for name, store_id in admitted.items()}
        if readmitted != admitted:
            goal = readmitted
    aside = {} if cluster is None else _choose_aside(cluster, ledger, goal, present)
    voting = without_voters(goal, aside)
    if (voting, aside) == (ledger.voters, ledger.set_aside):
        return ReconfigurationStep(ledger, waits)
    if goal != admitted and not present.agreed:
        return ReconfigurationStep(
            ledger, msg("not every node has configuration {config_version} yet", config_version=ledger.config_version)
        )
    reason = check_change(ledger.voters, voting, present.answering) or _check_arbiter_change(
        admitted, goal, present.answering
    )
    if reason is not None:
        return ReconfigurationStep(ledger, reason)
    # A voter that comes back stays on record until the change is complete.
    returning = {name: store_id for name, store_id in ledger.set_aside.items() if name in voting}
    return ReconfigurationStep(replace(ledger, next_voters=voting, set_aside={**returning, **aside}))


def _choose_aside(cluster: Cluster, ledger: Ledger, goal: VoterSet, present: VoterPresence) -> VoterSet:
    """Return the voter of `goal` whose vote is set aside, if any. A silent one that already is stays so."""
    absent = [*without_voters(ledger.set_aside, present.answering), *sorted(present.silent)]
    if not absent:
        return {}
    dispensable = list_dispensable(cluster, goal)
    return next(({name: goal[name]} for name in absent if name in dispensable), {})


def with_locations(ledger: Ledger, used: VoterLocations, digest: str) -> Ledger:
    """Return the ledger with the locations of its voters. A leader uses `used`, and has the configuration `digest`.

    Only a leader with the active configuration changes a location that is recorded.
    """
    first, second = (used, ledger.locations) if digest == ledger.config_digest else (ledger.locations, used)
    names = ledger.voter_names
    devices = [device for name, device in {**second.devices, **first.devices}.items() if name in names]
    locations = build_locations(devices, (first.arbiter or second.arbiter) if ARBITER in names else None)
    return ledger if locations == ledger.locations else replace(ledger, locations=locations)


def with_distrusted(ledger: Ledger, suspects: VoterSet) -> Ledger:
    """Return the ledger with these store IDs barred from voting for good."""
    new = {
        name: store_id
        for name, store_id in suspects.items()
        if store_id != NO_STORE and ledger.distrusted.get(name) != store_id
    }
    return replace(ledger, distrusted={**ledger.distrusted, **new}) if new else ledger


def target_voters(ledger: Ledger, wanted: tuple[str, ...], answering: VoterSet) -> VoterSet:
    """Return the voter set to change to. A new voter is left out until it responds; a silent one keeps its store ID."""
    goal = {}
    for name in wanted:
        for store_id in (answering.get(name), ledger.admitted_voters.get(name)):
            if store_id is not None and ledger.distrusted.get(name) != store_id:
                goal[name] = store_id
                break
    return goal


def voters_to_hand_over(ledger: Ledger, answering: VoterSet) -> VoterSet:
    """Return the set of which a shutdown must leave a majority.

    A vote that is set aside counts while that is possible. It would otherwise prevent a handover, after which the
    remaining voters may survive more failures.
    """
    return ledger.admitted_voters if voters.has_quorum((ledger.admitted_voters,), answering) else ledger.voters


def remaining_voters(voting: VoterSet, present: VoterPresence) -> VoterSet:
    """Return the responding voters that stay, if the nodes that shut down would leave them without quorum.

    The result is empty if no handover is needed or possible.
    """
    staying = without_voters(present.answering, present.handing_over)
    if (
        not present.handing_over.intersection(voting)
        or voters.has_quorum((voting,), staying)
        or not voters.has_quorum((voting,), present.answering)
    ):
        return {}
    kept = {name: store_id for name, store_id in voting.items() if staying.get(name) == store_id}
    # The ping tie-breaker stores no ledger, so it could never elect a leader by itself.
    return {} if kept.keys() == {ARBITER} else drop_lone_device(kept, present.devices)


def drop_lone_device(goal: VoterSet, passive: Container[str]) -> VoterSet:
    """Remove the quorum device from a set of one node and one device, because a majority of two would need
    both votes.
    """
    nodes = {name: store_id for name, store_id in goal.items() if name not in passive}
    return nodes if len(nodes) == 1 and len(goal) == 2 else goal


def without_voters(voter_set: VoterSet, nodes: Container[str]) -> VoterSet:
    return {name: store_id for name, store_id in voter_set.items() if name not in nodes}


def check_change(old: VoterSet, goal: VoterSet, answering: VoterSet) -> str | None:
    """Return why the voters may not change from `old` to `goal` now, or None if majorities of both sets respond."""
    return _check_majority(old, _TOO_FEW_CURRENT_VOTES, answering) or _check_majority(
        goal, _TOO_FEW_NEW_VOTES, answering
    )


def _check_arbiter_change(old: VoterSet, goal: VoterSet, answering: VoterSet) -> str | None:
    """Return why the ping tie-breaker may not be added or removed now, or None.

    A node that missed the change would later decide alone from the wrong voter set.
    """
    silent = [name for name, store_id in old.items() if name != ARBITER and answering.get(name) != store_id]
    return (
        msg(
            "the ping tie-breaker can be added or removed only while all voters respond; silent: {silent}",
            silent=", ".join(sorted(silent)),
        )
        if silent and (ARBITER in old) != (ARBITER in goal)
        else None
    )


def _check_majority(voting: VoterSet, template: str, answering: VoterSet) -> str | None:
    if voters.has_quorum((voting,), answering):
        return None
    silent = [name for name, store_id in voting.items() if answering.get(name) != store_id or store_id == NO_STORE]
    return template.format(
        present=len(voting) - len(silent),
        total=len(voting),
        majority=voters.majority(voting),
        silent=", ".join(sorted(silent)),
    )


def check_configuration(ledger: Ledger, wanted: tuple[str, ...], answering: VoterSet) -> str | None:
    """Return why a configuration with these voters is refused, or None.

    It is refused if it would have no quorum even if all of its new voters responded.
    """
    admitted = ledger.admitted_voters
    goal: Mapping[str, str] = {name: admitted.get(name) or "new" for name in wanted}
    assumed = {**answering, **{name: "new" for name, store_id in goal.items() if store_id == "new"}}
    return _check_majority(goal, _TOO_FEW_NEW_VOTES, assumed) if goal.keys() != admitted.keys() else None
