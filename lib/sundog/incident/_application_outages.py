"""Adds up the outages of each application, with the reader that does so for groups (_metered_outages.py). Pure.

Each application has a reader, which gets the ledger's changes of the group and the application's own records.
"""

from collections.abc import Iterator, Mapping, Sequence

from sundog.incident._application_records import APPLICATION_RECORD, list_meter_records, name_subject
from sundog.incident._group_outages import RUNNING_CODES, GroupOutages, Outage, Step
from sundog.incident._metered_outages import MeteredOutages
from sundog.incident._service_records import ServiceRecord
from sundog.incident.owner_losses import OwnerLosses
from sundog.incident.quorum_losses import QuorumLoss


class _Reader(MeteredOutages):
    def read(self, step: Step) -> None:
        self._has_seen_start |= ServiceRecord(*step.entry["meter"]).serial == 1
        self._upcoming.append(step)
        self._read_record(step)

    def retire(self, step: Step) -> None:
        self._end(step, "")

    def _on_online(self, step: Step) -> None:
        """The group may be online without this application, so only the owner's record ends an outage."""
        self._silence = None
        if self.open is not None and self.open.is_only_silent:
            self.open = None


class ApplicationOutages:
    """`groups` has the readers of whole groups, which must have read each step before."""

    def __init__(
        self, losses: OwnerLosses, groups: Mapping[str, GroupOutages], quorum_losses: Sequence[QuorumLoss]
    ) -> None:
        self._losses = losses
        self._groups = groups
        self._quorum_losses = quorum_losses
        self._readers: dict[str, dict[str, _Reader]] = {}
        self._last_changes: dict[str, Step] = {}
        self._of_retired: list[Outage] = []

    def list_subjects(self, group: str) -> list[str]:
        return [name_subject(group, name) for name in self._readers.get(group, ())]

    def advance(self, group: str, step: Step, doubt_s: float) -> None:
        entry = step.entry
        if entry["code"] == APPLICATION_RECORD:
            self._read_meters(group, step)
        elif "meter" in entry and not entry.get("has_applications"):
            self._keep_only(group, (), step)
        elif entry["code"] == "NODE-LEAVES":
            for reader in self._readers.get(group, {}).values():
                reader.advance(step, doubt_s)
        elif not entry.get("own"):
            self._follow_ledger(group, step, doubt_s)

    def _follow_ledger(self, group: str, step: Step, doubt_s: float) -> None:
        if step.entry["code"] in RUNNING_CODES:
            step = step._replace(entry={**step.entry, "code": "GROUP-ONLINE"})
            last = self._last_changes.get(group)
            if last and all(last.entry.get(key) == step.entry.get(key) for key in ("code", "epoch", "generation")):
                return
        self._last_changes[group] = step
        for name, reader in self._readers.get(group, {}).items():
            reader.advance(_select_proof(step, name), doubt_s)

    def _read_meters(self, group: str, step: Step) -> None:
        entry = step.entry
        for record in list_meter_records(entry):
            at = step.at - record.age_s
            own = {"code": record.code, "silent_s": record.silent_s, "meter": record.meter, "fields": record.fields}
            own_step = Step(step.position, at, {**entry, **own, "time": step.timestamp(at)})
            self._find_reader(group, record.application).read(own_step)
        if "applications" in entry:
            self._keep_only(group, entry["applications"], step)
            for name in entry["applications"]:
                self._find_reader(group, name)

    def _find_reader(self, group: str, application: str) -> _Reader:
        readers = self._readers.setdefault(group, {})
        if application not in readers:
            readers[application] = _Reader(GroupOutages(group, self._losses, self._groups), (), self._quorum_losses)
            if group in self._last_changes:
                readers[application].advance(_select_proof(self._last_changes[group], application), 0.0)
        return readers[application]

    def _keep_only(self, group: str, applications: Sequence[str], step: Step) -> None:
        """End the outages of the other applications, which have been removed or are off on request."""
        readers = self._readers.get(group, {})
        for name in sorted(readers.keys() - set(applications)):
            readers[name].retire(step)
            self._of_retired += _label(readers.pop(name).closed, name)

    def outages(self, now_at: float, end: int) -> Iterator[Outage]:
        yield from self._of_retired
        for readers in self._readers.values():
            for name, reader in readers.items():
                yield from _label(reader.outages(now_at, end), name)


def _label(outages: Sequence[Outage], application: str) -> Iterator[Outage]:
    return (outage._replace(group=name_subject(outage.group, application)) for outage in outages)


def _select_proof(step: Step, application: str) -> Step:
    """Return the loss of an owner with the application's last proof of service, in place of the group's."""
    if "heard_s" not in step.entry:
        return step
    served = step.entry.get("applications_served", {}).get(application, (0, 0.0, False))
    return step._replace(entry={**step.entry, "served": served})
