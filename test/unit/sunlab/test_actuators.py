"""The lab's pkg suspends a service in the same states as pkg5 (client/actuator.py: exec_pre_actuators)."""

import pytest

from sunlab.ips import actuators
from sunlab.ips.installation import Difference
from sunlab.ips.manifest import Manifest

FMRI = "svc:/thing:default"


@pytest.mark.parametrize(
    ("state", "ending", "expected"),
    [
        ("permanently", "run_after", ["disable -s -t", "enable"]),
        ("temporarily", "run_after", ["disable -s -t", "enable -t"]),
        ("temporarily", "run_after_failure", ["disable -s -t", "mark maintenance"]),
        ("", "run_after", []),
    ],
)
def test_suspended_service_gets_its_former_state(monkeypatch, state, ending, expected):
    calls = []
    monkeypatch.setattr(actuators, "_read_enabled_state", lambda fmri: state)
    monkeypatch.setattr(actuators, "_svcadm", lambda subcommand, fmris: calls.extend(subcommand for _ in fmris))
    manifest = Manifest.parse(f"set name=pkg.fmri value=pkg:/thing@1.0\nlink path=a target=b suspend_fmri={FMRI}\n")
    link = manifest.actions[-1]
    change = actuators.Actuators(Difference([], [], [(link, link)]))
    change.run_before()
    getattr(change, ending)()
    assert calls == expected
