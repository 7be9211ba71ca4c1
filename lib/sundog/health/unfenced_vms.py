"""Finds shared storage that the pause of a virtual machine could corrupt.

The key `unfenced_vms` makes that a problem (`warn`), a notice that leaves the health as it is (`notice`), or neither
(`accept`). The default is `notice`, and `sundog init` writes `warn`. The configuration alone thus tells a new cluster
from one that an earlier release has made, whose health must not change with an upgrade, an apply or a restore.
"""

from sundog.health.evidence import Evidence
from sundog.health.problem import Problem
from sundog.messages import msg


def find_warnings(evidence: Evidence) -> list[Problem]:
    return _find_risks(evidence) if evidence.cluster.unfenced_vms == "warn" else []


def find_notices(evidence: Evidence) -> list[Problem]:
    return _find_risks(evidence) if evidence.cluster.unfenced_vms in (None, "notice") else []


def _find_risks(evidence: Evidence) -> list[Problem]:
    cluster = evidence.cluster
    is_required = cluster.recovery.fencing == "required"
    nodes = [
        node
        for node in sorted(evidence.virtual_machines)
        if not (is_required and node in cluster.fence) and node in cluster.nodes_with_shared_storage
    ]
    if not nodes:
        return []
    names = ", ".join(nodes)
    if is_required:
        remedy = msg("give each a fence device (docs/virtual-machines.md), or set 'unfenced_vms: accept'")
    else:
        remedy = msg("set 'recovery.fencing: required' with a fence device for each, or set 'unfenced_vms: accept'")
    return [
        Problem(
            "vm-unfenced",
            cluster.name,
            None,
            msg(
                "a pause can corrupt the shared storage of virtual machines without required fencing: {names}",
                names=names,
            ),
            remedy,
        )
    ]
