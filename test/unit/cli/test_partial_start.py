"""Every command that waits for a group's start fails if an application has not started."""

import json

import pytest

from unit.cli.test_commands import coordinator, sundog  # noqa: F401  (fixtures)

OFFLINE = {"state": "offline", "wanted": "stopped", "cause": {"code": "cluster-stopped"}}
PARTIAL = {
    "state": "online",
    "wanted": "online",
    "owner": "n2",
    "epoch": 9,
    "cause": {"code": "unhealthy", "resource": "wiki"},
    "ill": True,
    "resources": {"shop": "online", "wiki": "maintenance"},
    "service": {"state": "failed", "label": "unhealthy", "code": "resource-failed", "reason": "wiki: no licence"},
}


@pytest.mark.parametrize(
    "command", ["group online web", "group online w*", "group online web --accept-loss", "cluster start"]
)
def test_start_without_an_application_fails(coordinator, sundog, command):  # noqa: F811
    def start(request):
        coordinator.becomes(**PARTIAL)

    def accept_loss(handler, request):
        start(request)
        handler.say({"ok": True, "node": "n2", "stale": [], "missing_logs": {"tank": ["c1t0d0"]}})

    coordinator.becomes(**OFFLINE)
    coordinator.on_request = start
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(coordinator.RequestHandlerClass, "on_accept_loss", accept_loss, raising=False)
        code, out, _ = sundog(*command.split(), "--json")
    assert code == 1 and json.loads(out)["changed"]
    assert "web runs only in part on n2: wiki: no licence" in out


def test_cluster_start_reports_a_partial_start_once(coordinator, sundog):  # noqa: F811
    coordinator.becomes(**OFFLINE)
    coordinator.on_request = lambda request: coordinator.becomes(**PARTIAL)
    code, out, err = sundog("cluster", "start")
    assert code == 1 and (out + err).count("runs only in part") == 1
