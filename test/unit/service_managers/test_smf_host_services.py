"""Sundog waits for a service of the host exactly if svc.startd would, and names what holds that service up."""

import pytest

from sundog.config.model import Group, Resource
from sundog.errors import ConfigProblem
from sundog.resource import service, zpool
from sundog.service_managers.smf import SmfServiceManager
from sundog.solaris.host import Host
from sundog.system.run import CommandResult
from sundog.units import SERVICE_BLOCKED, SERVICE_DISABLED, SERVICE_FAILED, SERVICE_PENDING

INITIATOR = "svc:/network/iscsi/initiator:default"
APP = "svc:/site/app:default"
#: A disabled instance of inetd, which stays uninitialized while inetd does not run.
UNCLAIMED = "svc:/network/rpc/gss:default"
#: Each instance has its state, followed by its dependencies as svcs prints them.
OTHERS = {
    "svc:/slow:default": ["offline*"],
    "svc:/late:default": ["offline", "require_all/none svc:/slow (offline)"],
    "svc:/never:default": ["offline", "require_all/none svc:/broken (maintenance)"],
    "svc:/two:off": ["disabled"],
    "svc:/two:on": ["offline*"],
    UNCLAIMED: ["uninitialized"],
    "svc:/system/fcoe_initiator:default": ["disabled"],
}


def make_run(instances, managed=APP):
    def describe(fmri, state, *dependencies):
        next_state = "online" if "*" in state else "none"
        lines = [f"fmri         {fmri}", f"state        {state.rstrip('*')}", f"next_state   {next_state}"]
        lines.insert(1, "enabled      " + ("false" if state == "disabled" or fmri == UNCLAIMED else "true"))
        return "\n".join([*lines, "contract_id  ", *(f"dependency   {one}" for one in dependencies), ""])

    def run(argv, **options):
        found = {
            fmri: rest for fmri, rest in {**OTHERS, **instances}.items() if {fmri, fmri.rpartition(":")[0]} & {*argv}
        }
        if "-l" in argv:
            out = "\n".join(describe(fmri, *rest) for fmri, rest in found.items())
        elif "sundog/fmri" in argv:
            out = f"svc:/system/sundog/resource/service:web,other/:properties/sundog/fmri astring {managed}"
        else:
            out = "\n".join(f"{rest[0]} - {fmri}" for fmri, rest in found.items())
        return CommandResult(tuple(argv), 0, out, "", False, 0.0)

    return run


def find_problems(type_name, params, instances):
    group = Group("web", ("n1",), (Resource("it", type_name, (), params),))
    problems = SmfServiceManager(make_run(instances)).find_host_service_problems([group])
    return [(one.code, one.blocker) for one in problems.values()]


@pytest.mark.parametrize(
    ("state", "code"),
    [
        ("offline*", SERVICE_PENDING),
        ("uninitialized", SERVICE_PENDING),
        ("disabled", SERVICE_DISABLED),
        ("maintenance", SERVICE_FAILED),
    ],
)
def test_state_of_the_service_gives_the_code(state, code):
    assert find_problems("zpool", zpool.Params("tank"), {INITIATOR: [state]}) == [(code, INITIATOR)]


@pytest.mark.parametrize("instances", [{}, {INITIATOR: ["online"]}, {INITIATOR: ["degraded"]}])
def test_absent_or_running_service_is_no_problem(instances):
    assert find_problems("zpool", zpool.Params("tank"), instances) == []


@pytest.mark.parametrize(
    ("dependency", "code", "blocker"),
    [
        ("require_all/none svc:/up (online) svc:/late (offline)", SERVICE_PENDING, "svc:/slow:default"),
        ("require_all/none svc:/late (offline) svc:/never (offline)", SERVICE_BLOCKED, "svc:/broken"),
        ("require_any/error svc:/never (offline) svc:/late (offline)", SERVICE_PENDING, "svc:/slow:default"),
        ("optional_all/none svc:/never (offline) svc:/late (offline)", SERVICE_PENDING, "svc:/slow:default"),
        ("require_all/none svc:/two (multiple)", SERVICE_PENDING, "svc:/two:on"),
        ("require_all/none file://localhost/etc/x (absent)", SERVICE_BLOCKED, "file://localhost/etc/x"),
        ("exclude_all/none svc:/up (online)", SERVICE_BLOCKED, "svc:/up"),
    ],
)
def test_offline_service_is_pending_unless_it_needs_an_operator(dependency, code, blocker):
    assert find_problems("zpool", zpool.Params("tank"), {INITIATOR: ["offline", dependency]}) == [(code, blocker)]


def test_service_resource_waits_for_the_dependencies_of_its_disabled_service():
    late = {APP: ["disabled", "require_all/none svc:/late (offline)"]}
    assert find_problems("service", service.Params(APP), late) == [(SERVICE_PENDING, "svc:/slow:default")]
    assert find_problems("service", service.Params(APP), {APP: ["disabled"]}) == []


def test_disabled_instance_is_not_awaited_although_its_restarter_has_never_run():
    instances = {APP: ["disabled", "optional_all/none svc:/network/rpc/gss (uninitialized)"]}
    assert find_problems("service", service.Params(APP), instances) == []


def test_service_resource_fails_early_unless_another_resource_starts_its_dependency(monkeypatch):
    monkeypatch.setattr(service, "DEPENDENCY_CHECK_S", 0.0)
    instances = {APP: ["offline", "require_all/none svc:/site/db (disabled)"]}
    with pytest.raises(ConfigProblem, match="svc:/site/db"):
        service.wait_for_state(Host(make_run(instances)), service.Params(APP), "online")
    monkeypatch.setattr(service, "TRANSITION_TIMEOUT_S", 0.05)
    with pytest.raises(service.ServiceFailed):
        service.wait_for_state(Host(make_run(instances, "svc:/site/db:default")), service.Params(APP), "online")
