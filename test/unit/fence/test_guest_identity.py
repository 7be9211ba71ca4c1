"""The comparison of a guest's UUID with those of the nodes."""

import json

import pytest

from sundog.daemon.fence_devices.guest_identity import compare_guest
from sundog.health.evidence import NodeReport
from sundog.health.evidence_codec import read_report

ONE = "4214a3c8-7b1e-4f52-9d06-5c2e8f1a7b30"
SWAPPED = "C8A31442-1E7B-524F-9D06-5C2E8F1A7B30"
TWO = "4214a3c8-7b1e-4f52-9d06-5c2e8f1a7b31"


@pytest.mark.parametrize(
    ("guest", "own", "other", "result"),
    [
        (ONE, ONE, TWO, "match"),
        (SWAPPED, ONE, "", "match"),
        (TWO, ONE, "", "mismatch"),
        (TWO, "", TWO, "mismatch"),
        (ONE, ONE, SWAPPED, "duplicate"),
        (ONE, "", TWO, "unknown"),
        ("", ONE, "", "unknown"),
        ("", "", "", "unknown"),
        ("none", "none", "", "unknown"),
    ],
)
def test_only_a_known_and_unique_uuid_matches(guest, own, other, result):
    assert compare_guest("n1", guest, {"n1": own, "n2": other}).result == result


def test_a_report_carries_the_uuid_and_the_refused_accounts():
    report = NodeReport(system_uuid=ONE, refused_accounts=("a",))
    plain = json.loads(json.dumps(report._asdict()))
    assert read_report(plain) == report
