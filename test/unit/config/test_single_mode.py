"""Single mode, host monitors, and combined host monitors."""

import jsonschema
import pytest
import yaml

from sundog.config import json_schema, schema
from sundog.config.diff import diff
from sundog.config.load import validate
from sundog.resource import parameters
from unit.two_nodes import TWO

SINGLE = "cluster: shop\nmode: single\n"
GROUP = """groups:
  web:
    resources: {data: {type: zpool, pool: tank}, ip: {type: floating-ip, address: 10.0.0.9/24}}
    monitors: {router: {type: ping, targets: [10.0.0.254]}, swap: {type: swap, warn: 80 %}}
"""


def read(text):
    return validate(text, name="c.yaml", types=parameters(), fetch=lambda name: "")


def test_single_mode_needs_no_cluster_keys_and_cannot_be_changed_by_apply():
    cluster, problems = read(SINGLE + GROUP)
    assert not problems and cluster.groups["web"].nodes == tuple(cluster.nodes) == ("shop",)
    assert [(one.steps.restarts, one.watch.every_s) for one in cluster.groups["web"].monitors] == [(0, 10), (2, 60)]
    assert "mode" in diff(read(TWO).cluster, cluster).fixed
    editor = jsonschema.Draft7Validator(json_schema.schema_document(schema.cluster_shape(parameters()), ""))
    assert editor.is_valid(yaml.safe_load(SINGLE + GROUP)) and not editor.is_valid(yaml.safe_load(TWO + GROUP))


@pytest.mark.parametrize(
    ("text", "said"),
    [
        (TWO + "mode: single\n", "'nodes' has no meaning in single mode"),
        ("mode: single\n", "has no 'cluster'"),
        (TWO + "monitors: {a: {type: swap, recovery: {final: reset-host}}}", "could reset all of them"),
        *(
            (SINGLE + f"monitors: {{a: {{type: swap}}, b: {{type: memory}}, c: {{type: {keys}}}}}", said)
            for keys, said in (
                ("disk", "'write: DIRECTORY' or both are required"),
                ("console", "'zone: NAME' is required"),
                ("ping", "has no 'targets'"),
                ("ping, targets: []", "1 to 16 targets"),
                ("ping, targets: [10.0.0.1], least: 2", "'least' must be"),
                ("swap, warn: 0.9", "not a percentage"),
                ("nic, link: -a", "does not begin with a letter"),
                ("swap, resource: db", "cannot act on a resource"),
                ("any, of: [a, x]", "'x', which is not in the same section"),
                ("all, of: [a, c]", "a combination itself"),
                ("all, of: []", "two or more"),
                ("any, of: [a, b], tries: 3", "runs no check itself"),
            )
        ),
    ],
)
def test_error_is_reported(text, said):
    cluster, problems = read(text)
    assert cluster is None and said in "\n".join(map(str, problems))
