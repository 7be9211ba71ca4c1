"""A bad result of a zone's monitor names the services in maintenance, whatever the zone prints."""

import pytest

from sundog.errors import SundogError
from sundog.monitord import probe
from sundog.monitord.check_order import CheckOrder, parse_spec
from sundog.monitord.command_cache import CommandCache
from sundog.monitord.health_state import BAD, GOOD, PROBE, UNKNOWN, ProbeResult
from sundog.system import _untrusted
from sundog.system.run import CommandResult

SPEC = {"type": "tcp", "params": {}, "every_s": 5, "within_s": 5, "needs": [], "start_wait_s": 30}
SERVICES = "online         svc:/network/ssh:default\nmaintenance    svc:/site/erp:default   \n"
NAMED = "refused; in maintenance in zone erp: svc:/site/erp:default"


@pytest.fixture
def check(monkeypatch):
    def check(reply, state=BAD, zone="erp", times=1, becomes=""):
        def run(argv, *, timeout_s, input):
            assert timeout_s <= 2 and _untrusted.find_limits(argv) is _untrusted.Reply
            check.commands.append(argv)
            rc, out = reply(argv) if callable(reply) else (0, reply)
            return CommandResult(argv, rc, out, "", False, 0.0)

        monkeypatch.setattr(probe, "_run_monitor", lambda order, reserve: ProbeResult(state, "refused"))
        cache = CommandCache(run, lambda: 100.0)
        order = CheckOrder("erp", "page", parse_spec({**SPEC, "service_zone": zone}), PROBE, 100.0, 100.0, False)
        results = [probe.run_check(cache, order).result for _ in range(times)]
        assert {one.state for one in results} == {becomes or state}
        return results[-1].text

    check.commands = []
    return check


def test_results_that_follow_each_other_share_one_query(check):
    assert check(SERVICES, times=3) == NAMED
    assert len(check.commands) == 1


def test_solaris_is_asked_through_zlogin(check):
    assert check(lambda argv: (2, "") if "-z" in argv else (0, SERVICES)) == NAMED


@pytest.mark.parametrize(("state", "zone"), [(GOOD, "erp"), (BAD, "")])
def test_other_results_cost_no_command(check, state, zone):
    assert (check(SERVICES, state, zone), check.commands) == ("refused", [])


@pytest.mark.parametrize("name", ["a\x1b[2J", "a; run 'rm x'", "$(reboot)", "<b>", "a" * 5000, "\u202ea"])
def test_only_a_short_fmri_is_quoted(check, name):
    assert check(f"maintenance svc:/{name}\n") == "refused"


def test_many_failed_services_stay_a_short_text(check):
    assert check("".join(f"maintenance svc:/site/s{number}:default\n" for number in range(3000))).count("svc:/") == 3


def test_a_query_that_fails_leaves_the_result(check):
    def fail(argv):
        raise SundogError("cannot fork")

    assert check(fail) == "refused"


@pytest.mark.parametrize(
    ("milestone", "state"),
    [("svc:/milestone/single-user:default", UNKNOWN), ("milestone/single-user:default", UNKNOWN), ("none", BAD)],
)
def test_only_single_user_mode_excuses_a_bad_result(check, milestone, state):
    listing = "disabled       svc:/milestone/multi-user:default\n"
    check(lambda argv: (0, listing if "state,fmri" in argv else milestone), becomes=state)
