"""Asks for the user's word on each risk that a planned group brings (config/risks.py), and writes the answers.

No question has a default. Without an answer, the plan stays valid and safe, and a finding names the line to add.
"""

from collections.abc import Mapping
from typing import Any

from sundog.config import yaml_editor
from sundog.config.install import FILE
from sundog.config.load import parse
from sundog.config.risks import HostFacts, find_unaccepted_risks
from sundog.console.builder.wizards.findings import Findings
from sundog.resource import parameters

#: For each risk that has a question: the value with which Sundog waits for an operator. Its field is named after the
#: key of cluster.yaml.
_WAITING_VALUES = {"vm-unfenced": "wait", "lost-half-unset": "wait", "max-loss-unset": "0s"}


def read_host_facts(inventory: Mapping[str, Any] | None) -> HostFacts:
    """An inventory without `traits` is from a cluster that would refuse the answers, until all nodes are upgraded."""
    if not inventory or "traits" not in inventory:
        return HostFacts()
    pools = (pool for found in inventory["nodes"].values() for pool in found["pools"])
    return HostFacts(
        mirrored_pools=frozenset(pool["name"] for pool in pools if pool.get("can_split")),
        traits={node: tuple(traits) for node, traits in inventory["traits"].items()},
    )


def ask_about_risks(
    plan: dict[str, Any], group: str, given: Mapping[str, str], hosts: HostFacts, findings: Findings
) -> None:
    """Add the questions to a plan that has `files`. `questions` gets the risk of each field that has no answer."""
    files = plan["files"]
    cluster = parse(files[FILE], name=FILE, types=parameters(), files=files)
    for risk in find_unaccepted_risks(cluster, hosts):
        if risk.group not in (None, group):
            continue
        field, _, accepting = risk.line.partition(": ")
        if risk.line and risk.code in _WAITING_VALUES:
            plan["choices"][field] = [_WAITING_VALUES[risk.code], accepting]
            answer = given.get(field, "")
            plan["values"][field] = answer if answer in plan["choices"][field] else ""
            if plan["values"][field]:
                files[FILE] = yaml_editor.with_value(files[FILE], (*risk.section, field), answer)
                if risk.section and risk.section[-1] in plan["group"].get("resources", ()):
                    plan["group"]["resources"][risk.section[-1]][field] = answer
                findings.withdraw(risk.message)
                continue
            plan["questions"].setdefault(field, risk.message)
        findings.add_risk(risk.message, risk.remedy)
