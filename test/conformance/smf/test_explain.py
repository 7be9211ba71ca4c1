"""svcs -x: the reasons, message codes, dependency paths and impact that it prints (svcs(1), cmd/svc/svcs/explain.c)."""

import re

import pytest

from conformance import features
from conformance.rows import both, illumos, row, solaris
from conformance.target import BROKEN, PREFIX, QUIET, Make, Target, daemon, depends, duration, fmri, folder, method


def transient(start: str) -> str:
    return method("start", start) + method("stop", ":true") + duration("transient")


def needs(*names: str, grouping: str = "require_all") -> str:
    return depends("needs", *(fmri(n) for n in names), grouping=grouping)


def read_reason(host: Target, name: str) -> str:
    """Return the text after "Reason: ", followed by the message code."""
    lines = host.do(f"svcs -x {fmri(name)}").splitlines()
    at = next(n for n, line in enumerate(lines) if line.startswith("Reason: "))
    return f"{lines[at][8:]} {lines[at + 1].rsplit('/', 1)[1]}"


def create_disabled_service(host: Target, service: Make) -> str:
    name = service(QUIET)
    host.do(f"svcadm disable {fmri(name)}")
    host.reaches(name, "disabled")
    return name


@both
@row("EXPLAIN-FORM-01", "explain.c, print_service")
def test_explanation_lines_are_in_order(host: Target, service: Make) -> None:
    name = service(transient("sh -c 'exit 96'"))
    host.reaches(name, "maintenance")
    lines = host.do(f"svcs -x {fmri(name)}").splitlines()
    base = "http://illumos.org/msg/" if host.platform == "illumos" else "http://support.oracle.com/msg/"
    assert lines[0] == f"{fmri(name)} (conformance {name})"
    assert lines[1].startswith(" State: maintenance since ")
    assert lines[2:] == [
        "Reason: Start method exited with $SMF_EXIT_ERR_CONFIG.",
        f"   See: {base}SMF-8000-KS",
        f"   See: /var/svc/log/site-conf-{name}:default.log",
        "Impact: This service is not running.",
    ]


@row("EXPLAIN-FORM-02", "explain.c, print_manpage")
def test_manual_pages_are_listed_by_name_and_with_v_as_commands(host: Target, service: Make) -> None:
    assert "   See: svc.startd(8)\n" in host.do("svcs -x svc:/system/svc/restarter:default").replace("(1M)", "(8)")
    assert "   See: man -M /usr/share/man -s 8 svc.startd\n" in host.do(
        "svcs -xv svc:/system/svc/restarter:default"
    ).replace("-s 1M", "-s 8")


@row("EXPLAIN-USAGE-01", "svcs.c, -x")
@pytest.mark.parametrize("options", ["-xH", "-x -o state", "-xp", "-xl", "-xa"])
def test_x_refuses_table_options(host: Target, options: str) -> None:
    host.fails(f"svcs {options}", 2)


# ---- maintenance


@both
@row("EXPLAIN-MAINT-01", "explain.c, print_method_failure")
@pytest.mark.parametrize(
    ("start", "expected"),
    [
        ("exit 95", "Start method exited with $SMF_EXIT_ERR_FATAL. SMF-8000-KS"),
        ("exit 100", "Start method exited with status 100. SMF-8000-KS"),
        ("exit 1", "Start method failed repeatedly, last exited with status 1. SMF-8000-KS"),
        ("kill -9 $$", "Start method failed repeatedly, last died on Killed (9). SMF-8000-KS"),
    ],
)
def test_reason_of_a_failed_start_names_its_status(host: Target, service: Make, start: str, expected: str) -> None:
    name = service(transient(f"sh -c '{start}'"))
    host.reaches(name, "maintenance")
    assert read_reason(host, name) == expected


@row("EXPLAIN-MAINT-02", "explain.c, print_method_failure, other methods")
def test_failed_refresh_is_reported_as_a_failed_method(host: Target, service: Make) -> None:
    for text, expected in (
        ("exit 95", "Method failed. SMF-8000-8Q"),
        ("exit 1", "Method failed repeatedly. SMF-8000-8Q"),
    ):
        name = service(daemon() + method("refresh", f"sh -c '{text}'"))
        host.reaches(name, "online")
        host.do(f"svcadm refresh {fmri(name)}")
        host.reaches(name, "maintenance")
        assert read_reason(host, name) == expected


@both
@row("EXPLAIN-MAINT-03", "explain.c, service_request")
def test_mark_without_a_terminal_is_reported_as_a_service_request(host: Target, service: Make) -> None:
    name = service(QUIET)
    host.reaches(name, "online")
    host.do(f"svcadm mark maintenance {fmri(name)}")
    host.reaches(name, "maintenance")
    # The requester is named if svcadm ran in the contract of a service.
    out = host.do(f"svcs -x {fmri(name)}")
    assert re.search(r'^Reason: Maintenance requested by (another service\.|"svc:/.+")$', out, re.M)
    assert "/SMF-8000-R4\n" in out


@row("EXPLAIN-MAINT-04", "explain.c, restarting_too_quickly")
def test_restarting_too_quickly_is_reported(host: Target, service: Make) -> None:
    name = service(daemon().replace("sleep 100000", "sleep 0.02"))
    host.reaches(name, "maintenance")
    assert read_reason(host, name) == "Restarting too quickly. SMF-8000-L5"


@row("EXPLAIN-MAINT-05", "explain.c, dependency_cycle")
def test_dependency_cycle_is_reported(host: Target, service: Make) -> None:
    two = f"{service(QUIET)}x"
    one = service(needs(two) + QUIET)
    service(needs(one) + QUIET, two)
    host.reaches(two, "maintenance")
    assert read_reason(host, two) == "Completes a dependency cycle. SMF-8000-HP"


# ---- disabled, degraded, starting


@both
@row("EXPLAIN-DISABLED-01", "explain.c, disabled")
def test_persistent_and_temporary_disable_have_different_reasons(host: Target, service: Make) -> None:
    name = create_disabled_service(host, service)
    assert read_reason(host, name) == "Disabled by an administrator. SMF-8000-05"
    host.do(f"svcadm enable {fmri(name)}; svcadm disable -t {fmri(name)}")
    host.reaches(name, "disabled")
    assert read_reason(host, name) == "Temporarily disabled by an administrator. SMF-8000-1S"


@illumos
@row("EXPLAIN-DISABLED-02", "explain.c, disabled with a comment")
def test_the_comment_of_a_temporary_disable_is_shown(host: Target, service: Make) -> None:
    name = service(QUIET)
    host.reaches(name, "online")
    host.do(f"svcadm disable -t -c 'for a test' {fmri(name)}")
    host.reaches(name, "disabled")
    assert read_reason(host, name) == "Temporarily disabled by an administrator: for a test SMF-8000-1S"


@row("EXPLAIN-DEGRADED-01", "explain.c, degraded")
def test_a_degraded_instance_has_a_reason_and_no_impact(host: Target, service: Make) -> None:
    features.require(host, features.DEGRADED)
    name = service(QUIET)
    host.reaches(name, "online")
    host.do(f"svcadm mark degraded {fmri(name)}")
    host.reaches(name, "degraded")
    assert read_reason(host, name) == "Degraded by an administrator. SMF-8000-DX"
    assert "Impact: None.\n" in host.do(f"svcs -x {fmri(name)}")


@row("EXPLAIN-STARTING-01", "explain.c, offline in transition")
def test_running_start_method_is_reported(host: Target, service: Make) -> None:
    name = service(method("start", "sleep 1000") + method("stop", ":true"))
    host.until(f'[ "`svcs -Ho state {fmri(name)}`" = "offline*" ]')
    assert read_reason(host, name) == "Start method is running. SMF-8000-C4"
    host.do(f"kill -9 `svcs -Hp {fmri(name)} | sed 1d | awk '{{ print $2 }}'`")


@both
@row("EXPLAIN-RESTARTER-01", "explain.c, uninitialized")
def test_absent_restarter_is_reported(host: Target, service: Make) -> None:
    name = service(f"<restarter><service_fmri value='svc:/{PREFIX}ghost:default'/></restarter>" + QUIET)
    assert read_reason(host, name) == f'Restarter "svc:/{PREFIX}ghost:default" does not exist. SMF-8000-3P'


# ---- offline


@both
@row("EXPLAIN-OFFLINE-01", "explain.c, baddeps")
def test_an_absent_service_or_file_is_a_missing_dependency(host: Target, service: Make) -> None:
    name = service(needs("ghost") + QUIET)
    host.reaches(name, "offline")
    assert read_reason(host, name) == f"Dependency {fmri('ghost')} is absent. SMF-8000-E2"
    path = folder("ghostfile")
    other = service(depends("file", f"file://localhost{path}", kind="path") + QUIET)
    host.reaches(other, "offline")
    assert read_reason(host, other) == f"Dependency file://localhost{path} is absent. SMF-8000-E2"


@both
@row("EXPLAIN-OFFLINE-02", "explain.c, determine_summary")
def test_the_end_of_the_chain_is_the_reason(host: Target, service: Make) -> None:
    one = create_disabled_service(host, service)
    two = service(needs(one) + QUIET)
    three = service(needs(two) + QUIET)
    host.reaches(three, "offline")
    assert read_reason(host, three) == f"Service {fmri(one)} is disabled. SMF-8000-GE"


@row("EXPLAIN-OFFLINE-03", "explain.c, determine_summary, maintenance")
def test_a_long_summary_has_a_line_of_its_own(host: Target, service: Make) -> None:
    one = service(transient("sh -c 'exit 95'"))
    host.reaches(one, "maintenance")
    two = service(needs(one) + QUIET)
    host.reaches(two, "offline")
    out = host.do(f"svcs -x {fmri(two)}")
    assert f"Reason: Service {fmri(one)}\n        is not running because a method failed.\n" in out


@row("EXPLAIN-OFFLINE-04", "explain.c, exclude_all")
def test_an_excluded_service_that_runs_is_the_reason(host: Target, service: Make) -> None:
    one = service(QUIET)
    host.reaches(one, "online")
    two = service(needs(one, grouping="exclude_all") + QUIET)
    host.reaches(two, "offline")
    assert read_reason(host, two) == f"Service {fmri(one)} is running. SMF-8000-FJ"


@row("EXPLAIN-OFFLINE-05", "explain.c, require_any")
def test_all_members_of_a_require_any_are_reasons(host: Target, service: Make) -> None:
    one = create_disabled_service(host, service)
    two = create_disabled_service(host, service)
    name = service(needs(one, two, grouping="require_any") + QUIET)
    host.reaches(name, "offline")
    out = host.do(f"svcs -x {fmri(name)}")
    assert all(f"Reason: Service {fmri(n)} is disabled." in out for n in (one, two))


@both
@row("EXPLAIN-PATH-01", "explain.c, Path")
def test_v_shows_the_path_to_the_cause(host: Target, service: Make) -> None:
    one = create_disabled_service(host, service)
    two = service(needs(one) + QUIET)
    three = service(needs(two) + QUIET)
    host.reaches(three, "offline")
    assert f"  Path: {fmri(three)}\n          {fmri(two)}\n            {fmri(one)}\n" in host.do(
        f"svcs -xv {fmri(three)}"
    )


# ---- impact and causes


@both
@row("EXPLAIN-IMPACT-01", "explain.c, determine_impact")
def test_impact_counts_all_blocked_dependents_and_v_lists_them(host: Target, service: Make) -> None:
    one = create_disabled_service(host, service)
    two = service(needs(one) + QUIET)
    host.reaches(two, "offline")
    assert "Impact: 1 dependent service is not running.  (Use -v for list.)\n" in host.do(f"svcs -x {fmri(one)}")
    three = service(needs(two) + QUIET)
    host.reaches(three, "offline")
    assert "Impact: 2 dependent services are not running.  (Use -v for list.)\n" in host.do(f"svcs -x {fmri(one)}")
    out = host.do(f"svcs -xv {fmri(one)}")
    assert "Impact: 2 dependent services are not running:\n" in out
    assert f"        {fmri(two)}\n" in out and f"        {fmri(three)}\n" in out


@both
@row("EXPLAIN-CAUSES-01", "explain.c, g_causes")
def test_without_operands_only_root_causes_are_listed(host: Target, service: Make) -> None:
    blocking = create_disabled_service(host, service)
    idle = create_disabled_service(host, service)
    waiting = service(needs(blocking) + QUIET)
    host.reaches(waiting, "offline")
    out = host.do("svcs -x")
    assert f"{fmri(blocking)} (" in out
    assert f"{fmri(waiting)} (" not in out and f"{fmri(idle)} (" not in out


@row("EXPLAIN-CAUSES-02", "explain.c, impact_compar")
def test_cause_with_most_impact_is_listed_first(host: Target, service: Make) -> None:
    small = create_disabled_service(host, service)
    big = create_disabled_service(host, service)
    for on in (small, big, big):
        host.reaches(service(needs(on) + QUIET), "offline")
    out = host.do("svcs -x")
    assert out.index(fmri(big)) < out.index(fmri(small))


@illumos
@row("EXPLAIN-ZONE-01", "explain.c, Zone")
def test_capital_z_prints_the_zone(host: Target, service: Make) -> None:
    name = create_disabled_service(host, service)
    assert f"{fmri(name)} (conformance {name})\n  Zone: global\n" in host.do(f"svcs -xZ {fmri(name)}")


@solaris
@row("EXPLAIN-MESSAGE-01", "Solaris 11.4 messages")
def test_solaris_links_to_oracle_messages(host: Target, service: Make) -> None:
    assert "   See: http://support.oracle.com/msg/SMF-8000-05\n" in host.do(
        f"svcs -x {fmri(create_disabled_service(host, service))}"
    )


@both
@row("SVCS-X-01", "explain.c, reasons")
def test_x_gives_the_reason_of_a_failed_start(host: Target, service: Make) -> None:
    name = service(BROKEN)
    host.reaches(name, "maintenance")
    lines = host.do(f"svcs -x {fmri(name)}").splitlines()
    assert lines[0] == f"{fmri(name)} (conformance {name})"
    assert lines[1].startswith(" State: maintenance since ")
    assert lines[2] == "Reason: Start method exited with $SMF_EXIT_ERR_FATAL."
    base = "http://illumos.org/msg" if host.platform == "illumos" else "http://support.oracle.com/msg"
    assert lines[3] == f"   See: {base}/SMF-8000-KS"
    assert lines[-1] == "Impact: This service is not running."


@row("SVCS-X-02", "explain.c, impact")
def test_x_counts_the_dependents_that_are_not_running(host: Target, service: Make) -> None:
    base = service(BROKEN)
    service(depends("base", fmri(base)) + daemon())
    host.reaches(base, "maintenance")
    host.until(f"svcs -x {fmri(base)} | grep 'Impact: 1 dependent service is not running.  (Use -v for list.)'")


@row("SVCS-X-03", "explain.c, reasons")
def test_x_reports_an_administrative_disable(host: Target, service: Make) -> None:
    name = service(daemon())
    host.do(f"svcadm disable {fmri(name)}")
    host.reaches(name, "disabled")
    assert "Reason: Disabled by an administrator.\n" in host.do(f"svcs -x {fmri(name)}")
    host.do(f"svcadm enable {fmri(name)}; svcadm disable -t {fmri(name)}")
    host.reaches(name, "disabled")
    assert "Reason: Temporarily disabled by an administrator.\n" in host.do(f"svcs -x {fmri(name)}")


@row("SVCS-X-04", "explain.c, impact")
def test_x_of_an_online_instance_shows_no_impact(host: Target, service: Make) -> None:
    name = service(daemon())
    host.reaches(name, "online")
    output = host.do(f"svcs -x {fmri(name)}")
    assert " State: online since " in output and "Impact: None.\n" in output
