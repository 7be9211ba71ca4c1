"""A start or stop ends when SMF shows that it cannot succeed, and does not wait for its timeout."""

import pytest

from sundog.kinds import Permit
from sundog.resource import service
from sundog.solaris.smf_dependencies import DependencyGraph
from sundog.solaris.zone import service_control
from sundog.system.run import CommandResult
from unit.resource.test_types import NOTHING, SERVICE, svcs
from unit.scripted import host

pytestmark = pytest.mark.timeout(20)
MILESTONE = service_control.MULTI_USER


@pytest.mark.parametrize("state, is_enabled", [("disabled", "false"), ("online", "true")])
def test_a_service_whose_request_was_reversed_fails(monkeypatch, state, is_enabled):
    monkeypatch.setattr(service, "DEPENDENCY_CHECK_S", 0.0)
    here, _ = host(svcs=svcs(state), svcadm=NOTHING, ctstat=NOTHING, svcprop=(0, f"{is_enabled}\n", ""))
    with pytest.raises(service.ServiceFailed, match=f"is {state}, not"):
        if state == "disabled":
            service.start(here, SERVICE, Permit(1, False, ""))
        else:
            service.stop(here, SERVICE)


@pytest.mark.parametrize("state, waits", [("maintenance", False), ("disabled", True)])
def test_the_boot_of_a_zone_is_not_awaited_behind_a_service_in_maintenance(monkeypatch, state, waits):
    monkeypatch.setattr(service_control, "_POLL_INTERVAL_S", 0.0)
    listing = f"fmri {MILESTONE}\nstate offline\ndependency require_all/none svc:/system/filesystem/local ({state})\n"
    states = [(0, f"{one} - {MILESTONE}\n", "") for one in ["offline"] * 50 + ["online"]]
    here, script = host(zoneadm_list=(0, "1:web1:running:/web1::ipkg:excl\n", ""))
    script.answers.update({"svcs -z web1 -l": (0, listing, ""), "svcs": states})
    service_control.wait_for_boot(here, "web1")
    assert (len(states) == 1) == waits


@pytest.mark.parametrize("width", [1, 1000])
def test_a_zone_cannot_prolong_the_reading_of_its_dependencies(width):
    calls = []

    def list_further_services(argv, timeout_s):
        calls.append(argv)
        assert len(calls) * width <= 3000
        entities = " ".join(f"svc:/s{len(calls)}-{number}:default (offline)" for number in range(width))
        listing = f"fmri {argv[2]}\nstate offline\ndependency require_all/none {entities}\n"
        return CommandResult(tuple(argv), 0, listing, "", False, 0.0)

    assert DependencyGraph(list_further_services, [MILESTONE]).list_blockers(MILESTONE)
    assert len(calls) < 50
