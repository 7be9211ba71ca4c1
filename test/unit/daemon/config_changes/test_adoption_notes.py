"""The preview of a new group says that a pool imported by hand may stay, although its preflight advises an export."""

from sundog.daemon.config_changes.node_checks import note_adoptions
from sundog.resource.parts.config_change_checks import PrecheckProblem


def test_only_an_adoptable_resource_with_a_warning_gets_the_note():
    findings = [
        PrecheckProblem("web", "data: pool tank is imported outside the cluster", False, is_adoptable=True),
        PrecheckProblem("web", "zone: zone web1 is running outside the cluster", False, is_adoptable=True),
        PrecheckProblem("web", "logs: pool logs is imported read-only", False),
    ]
    (note,) = note_adoptions(findings, ["group web: data: export it", "group web: logs: export it"])
    assert note.startswith("group web: data: pool tank") and note.endswith("the group adopts it")
