"""`sundog fence` against a coordinator that listens on a real socket."""

import json

from unit.cli.test_commands import Sundog, coordinator, sundog
from unit.coordinator import Coordinator

__all__ = ["coordinator", "sundog"]

LEVELS = {
    "n1": [
        {"device": "ipmi 10.9.0.1", "type": "ipmi", "state": "on", "error": "", "tested": "2026-01-01T00:00:00Z"},
        {"device": "manual", "type": "manual", "state": "operator", "error": "", "tested": ""},
    ],
    "n3": [
        {
            "device": "ipmi 10.9.0.3",
            "type": "ipmi",
            "state": "unknown",
            "tested": "2026-01-01T00:00:00Z",
            "error": "ipmi 10.9.0.3 does not answer",
        }
    ],
}


def test_fencing_requires_confirmation(coordinator: Coordinator, sundog: Sundog) -> None:
    code, out, err = sundog("fence", "n1")
    assert code == 1 and "use --yes" in err and not [one for one in coordinator.asked if one["op"] == "fence"]
    code, out, err = sundog("fence", "n1", "--yes")
    assert (code, err) == (0, "") and out.startswith("n1 is being fenced; 'sundog log --follow'")
    sundog("fence", "off", "n1", "--yes", "--force")
    assert [(one["request"], one["node"]) for one in coordinator.asked if one["op"] == "fence"] == [
        ("fence", "n1"),
        ("fence-forced", "n1"),
    ]


def test_fence_confirm_requires_confirmation_and_reports_a_refusal(coordinator: Coordinator, sundog: Sundog) -> None:
    code, out, err = sundog("fence", "confirm", "n1")
    assert code == 1 and "confirmation needs a terminal" in err
    coordinator.on_request = lambda request: {"ok": False, "error": "n1 is heard: it is not off", "remedy": "see to it"}
    code, out, err = sundog("fence", "confirm", "n1", "--yes", "--json")
    assert code == 1 and json.loads(out)["error"] == "n1 is heard: it is not off"
    assert coordinator.asked[-1] == {"op": "fence", "request": "fence-confirm", "node": "n1"}


def test_devices_are_listed_with_their_errors(coordinator: Coordinator, sundog: Sundog) -> None:
    assert sundog("fence", "list")[1] == "no fence devices are configured\n"
    coordinator.status = {**coordinator.status, "fence": LEVELS}
    lines = [" ".join(line.split()) for line in sundog("fence", "list")[1].splitlines()]
    assert lines[1:] == [
        "n1 1 ipmi 10.9.0.1 on 2026-01-01T00:00:00Z -",
        "n1 2 manual operator - -",
        "n3 1 ipmi 10.9.0.3 unknown 2026-01-01T00:00:00Z ipmi 10.9.0.3 does not answer",
    ]
    assert json.loads(sundog("fence", "list", "--json")[1]) == LEVELS


def test_unresponsive_device_gives_exit_status_1(coordinator: Coordinator, sundog: Sundog) -> None:
    coordinator.status = {**coordinator.status, "fence": LEVELS}
    assert sundog("fence", "test")[0] == 1
    code, out, err = sundog("fence", "test", "n1", "--json")
    assert (code, list(json.loads(out))) == (0, ["n1"])


def test_the_verification_of_each_node_is_noted_beside_the_table(coordinator: Coordinator, sundog: Sundog) -> None:
    on = LEVELS["n1"][0]
    levels = {
        "n1": [{**on, "device": "fence_apc", "verified": False}, {**on, "verified": True}],
        "n2": [on],
        "n3": [{**on, "verified": False, "why_unverified": "no driver"}],
    }
    coordinator.status = {**coordinator.status, "fence": levels}
    for command in ("list", "test"):
        code, out, err = sundog("fence", command)
        assert (code, len(out.splitlines())) == (0, 5)
        assert err.splitlines() == [
            "a failover after a power loss of n1 need not wait for its lease: ipmi 10.9.0.1 is verified",
            "a failover after a power loss of n3 will wait for its lease: no driver",
        ]
    assert sundog("fence", "list", "--json")[2] == ""


def test_duration_and_uuid_comparison_leave_the_table_unchanged(coordinator: Coordinator, sundog: Sundog) -> None:
    on = LEVELS["n1"][0]
    coordinator.status = {**coordinator.status, "fence": {"n1": [on]}}
    table = sundog("fence", "test")[1]
    coordinator.status["fence"] = {"n1": [{**on, "took_s": 6.2, "guest": "unknown", "guest_text": "no UUID"}]}
    assert sundog("fence", "test") == (0, table, "n1, level 1: the reading took 6.20 s\nn1, level 1: no UUID\n")
