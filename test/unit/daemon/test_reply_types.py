"""Sends real coordinators the requests that no other unit test sends them. unit/replies.py checks the replies."""

import pytest

from virtual.three_nodes import run_on_three_nodes

pytestmark = pytest.mark.slow

REQUESTS = (
    {"op": "secrets"},
    {"op": "secret-offer", "versions": "{}"},
    {"op": "backup-written", "file": "/backup"},
    {"op": "quorum-survivor"},
    {"op": "alert-receipts"},
    {"op": "alert-report", "report": '{"channels": {}}'},
    {"op": "accept-loss", "group": "web", "dry_run": True},
    {"op": "stale-devices", "group": "web"},
    {"op": "layout-report", "node": "n2", "run": "0"},
    {"op": "check-activity", "group": "web", "resource": "ip"},
    {"op": "probe-facts", "group": "web", "probe": "none"},
    {"op": "fence-test"},
    {"op": "release-finish"},
    {"op": "released", "group": "web", "resource": "ip"},
    {"op": "network-contacts"},
)


def test_replies_of_rarely_used_operations_match_their_types(tmp_path):
    async def scene(cluster):
        await cluster.until(lambda: cluster.entry("n1").state == "online")
        for request in REQUESTS:
            assert (await cluster["n1"].ask(**request))["ok"], request

    run_on_three_nodes(tmp_path, scene)
