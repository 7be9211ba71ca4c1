"""SMF runs no stop method for a service in maintenance, so the resource's stop does. That method really runs."""

import os
import re

import pytest

from sundog.resource import service
from sundog.solaris import _stop_method, smf
from unit.resource.test_types import HTTP, NOTHING, SERVICE, host, svcs

DISABLE = f"svcadm disable -t {HTTP}"


@pytest.fixture
def properties(monkeypatch):
    """The service's properties, each with a list of values."""
    values = {"startd/duration": ["transient"], "stop/timeout_seconds": ["18446744073709551615"]}

    def read_property(run, fmri, name, current=False):
        return " ".join(re.sub(r"""[;&()|^<> \\"'`]""", r"\\\g<0>", value) for value in values.get(name, ()))

    monkeypatch.setattr(smf, "read_property", read_property)
    monkeypatch.setattr(_stop_method, "SHELL", "/bin/sh")
    monkeypatch.setattr(service, "POLL_INTERVALS_S", (0.0,))
    return values


def make_host(*earlier_states):
    return host(svcs=[*earlier_states, svcs("maintenance"), svcs("disabled")], svcadm=NOTHING, ctstat=NOTHING)


def test_stop_waits_for_a_start_and_runs_the_stop_method_if_that_start_fails(properties, tmp_path):
    properties["stop/exec"] = ["/bin/echo %m %s %i %{config/links,} %{label} 5%% $MODE $SMF_FMRI > said"]
    properties["config/links"] = ["net0", "net1"]
    properties["application/label"] = ["a;$(b)"]
    properties["method_context/environment"] = ["MODE=very fast"]
    properties["stop/working_directory"] = [str(tmp_path)]
    here, script = make_host(svcs("offline*", "online"))
    service.stop(here, SERVICE)
    assert (tmp_path / "said").read_text() == f"stop network/http apache24 net0,net1 a;$(b) 5% very fast {HTTP}\n"
    assert DISABLE in script.asked


def test_transient_service_whose_stop_method_fails_stays_in_maintenance(properties):
    properties["stop/exec"] = ["/bin/false"]
    here, script = make_host()
    with pytest.raises(service.ServiceFailed):
        service.stop(here, SERVICE)
    assert DISABLE not in script.asked, "it would clear the failure without any stop method"


@pytest.mark.parametrize(("key", "value"), [("privileges", "basic"), ("use_profile", "true"), ("user", "nosuchuser")])
def test_stop_method_never_runs_with_more_privileges_than_smf_gives_it(properties, tmp_path, key, value):
    properties["stop/exec"] = [f"/bin/touch {tmp_path}/ran"]
    properties[f"method_context/{key}"] = [value]
    with pytest.raises(service.ServiceFailed):
        service.stop(make_host()[0], SERVICE)
    assert not os.listdir(tmp_path)


@pytest.mark.parametrize(("duration", "method"), [("contract", "/bin/false"), ("transient", ":true")])
def test_service_that_consists_of_processes_is_stopped_by_their_kill(properties, monkeypatch, duration, method):
    properties.update({"startd/duration": [duration], "stop/exec": [method]})
    here, script = make_host()
    monkeypatch.setattr(service, "_kill_members", lambda host, params: script.asked.append("kill"))
    service.stop(here, SERVICE)
    assert script.asked.index("kill") < script.asked.index(DISABLE)


def test_start_of_a_transient_service_is_not_killed(properties):
    assert not service.can_kill_start(make_host()[0], SERVICE)
    del properties["startd/duration"]
    assert service.can_kill_start(make_host()[0], SERVICE)
