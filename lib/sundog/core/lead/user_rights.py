"""The leader's part of users' rights: it only keeps the records, and each node applies them to its host.

A revocation is a record too, because a node that is away still has the right. A right to a group or a zone is revoked
when that leaves the configuration, so that a later one of the same name does not inherit it.
"""

from dataclasses import replace

from sundog.config.model import Cluster
from sundog.core.lead.operator_requests import RequestOutcome
from sundog.core.ledger._features import Feature, supports
from sundog.core.ledger.ledger import Ledger
from sundog.core.ledger.right_records import GROUP, ZONE, RightRecord
from sundog.core.messages.requests import ChangeRights
from sundog.messages import msg

#: Older revocations are dropped while all nodes are members, and so have had the time to apply them.
_KEPT_REVOCATIONS = 100


def change_rights(request: ChangeRights, cluster: Cluster, ledger: Ledger) -> RequestOutcome:
    """Record the grants and revocations, or refuse."""
    if not supports(ledger.format, Feature.CLUSTER_RIGHTS):
        return RequestOutcome(ledger, False, msg("upgrade the other nodes first"))
    records = {record.key: record for record in _drop_old_revocations(cluster, ledger)}
    for record in request.records:
        if not (request.is_adoption and record.key in records):
            records[record.key] = replace(record, version=ledger.version + 1)
    return RequestOutcome(replace(ledger, rights=tuple(records[key] for key in sorted(records))), True, "")


def _drop_old_revocations(cluster: Cluster, ledger: Ledger) -> list[RightRecord]:
    if any(node not in ledger.members or not ledger.members[node].joined for node in cluster.nodes):
        return list(ledger.rights)
    versions = sorted((record.version for record in ledger.rights if not record.is_granted), reverse=True)
    oldest = min(versions[:_KEPT_REVOCATIONS], default=0)
    return [record for record in ledger.rights if record.is_granted or record.version >= oldest]


def end_obsolete_rights(cluster: Cluster, ledger: Ledger) -> Ledger:
    """Return the ledger without grants for the groups and zones that the active configuration no longer has."""
    if not ledger.rights or ledger.config_digest != cluster.digest:
        return ledger
    subjects = list_subjects(cluster)
    records = tuple(
        replace(record, is_granted=False, version=ledger.version + 1)
        if record.is_granted and record.scope in (GROUP, ZONE) and (record.scope, record.name) not in subjects
        else record
        for record in ledger.rights
    )
    return ledger if records == ledger.rights else replace(ledger, rights=records)


def list_subjects(cluster: Cluster) -> set[tuple[str, str]]:
    """Return the scope and the name of each group and zone."""
    resources = (resource for group in cluster.groups.values() for resource in group.resources)
    zones = (resource.zone_name for resource in resources if resource.recovery_role == "container")
    return {*((GROUP, name) for name in cluster.groups), *((ZONE, name) for name in zones)}
