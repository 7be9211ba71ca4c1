"""svcs: the instances that it lists, its columns and its messages (svcs(1), cmd/svc/svcs)."""

import re

import pytest

from conformance import features
from conformance.rows import both, illumos, row, solaris
from conformance.target import (
    BROKEN,
    PREFIX,
    QUIET,
    Make,
    Target,
    daemon,
    depends,
    duration,
    fmri,
    folder,
    group,
    method,
)


@both
@row("SVCS-USAGE-01", "svcs(1), exit status")
def test_an_unknown_option_is_a_usage_error(host: Target) -> None:
    assert host.fails("svcs -Q", 2)


@row("SVCS-COL-01", "svcs.c, columns")
def test_an_unknown_column_is_named(host: Target) -> None:
    assert host.fails("svcs -o ghost") == 'svcs: Unknown column "ghost".\n'


@both
@row("SVCS-MATCH-01", "svcs.c, no match")
def test_no_match_is_exit_1_and_the_header_is_printed(host: Target) -> None:
    result = host.run(f"svcs {PREFIX}ghost")
    assert (result.status, result.out.split()) == (1, ["STATE", "STIME", "FMRI"])
    assert result.err == f"svcs: Pattern '{PREFIX}ghost' doesn't match any instances\n"


@row("SVCS-MATCH-02", "svcs(1), -H")
def test_without_a_header_no_match_prints_nothing(host: Target) -> None:
    assert host.run(f"svcs -H {PREFIX}ghost").out == ""


@both
@row("SVCS-COL-02", "svcs.c, default columns")
def test_default_columns_are_state_stime_fmri(host: Target, service: Make) -> None:
    name = service(daemon())
    host.reaches(name, "online")
    line = host.do(f"svcs -H {fmri(name)}").split()
    assert (line[0], line[2]) == ("online", fmri(name))


@illumos
@row("SVCS-STIME-01", "svcs.c, STIME")
def test_the_time_of_today_is_8_wide(host: Target, service: Make) -> None:
    name = service(daemon())
    host.reaches(name, "online")
    assert re.fullmatch(rf"online         [ \d]\d:\d\d:\d\d {fmri(name)}\n", host.do(f"svcs -H {fmri(name)}"))


@solaris
@row("SVCS-STIME-02", "recorded output of 11.4")
def test_the_time_is_iso_and_19_wide(host: Target, service: Make) -> None:
    name = service(daemon())
    host.reaches(name, "online")
    assert re.fullmatch(rf"online +\d{{4}}-\d\d-\d\dT\d\d:\d\d:\d\d {fmri(name)}\n", host.do(f"svcs -H {fmri(name)}"))


@row("SVCS-COL-03", "svcs.c, columns")
def test_a_line_of_chosen_columns_is_as_wide_as_they_are(host: Target, service: Make) -> None:
    name = service(daemon())
    host.reaches(name, "online")
    assert re.fullmatch(
        rf"online         - {{13}}[ \d]\d:\d\d:\d\d {{1,6}}\d+ {fmri(name)}\n",
        host.do(f"svcs -Ho state,nstate,stime,ctid,fmri {fmri(name)}"),
    )


@row("SVCS-COL-04", "svcs.c, columns")
def test_columns_may_be_written_in_capitals(host: Target, service: Make) -> None:
    name = service(daemon())
    assert host.do(f"svcs -Ho FMRI {fmri(name)}").strip() == fmri(name)


@both
@row("SVCS-COL-05", "svcs.c, INST SVC SCOPE DESC")
def test_parts_of_the_name_and_the_common_name(host: Target, service: Make) -> None:
    name = service(daemon())
    assert host.do(f"svcs -Ho inst,svc {fmri(name)}").split() == ["default", f"{PREFIX}{name}"]
    assert host.do(f"svcs -Ho desc {fmri(name)}").strip() == f"conformance {name}"


@row("SVCS-STA-01", "svcs.c, STA NSTA")
def test_short_states(host: Target, service: Make) -> None:
    on = service(daemon())
    off = service(daemon())
    bad = service(BROKEN)
    host.do(f"svcadm disable {fmri(off)}")
    for name, state in ((on, "online"), (off, "disabled"), (bad, "maintenance")):
        host.reaches(name, state)
    assert [host.do(f"svcs -Ho sta,nsta {fmri(name)}").split() for name in (on, off, bad)] == [
        ["ON", "-"],
        ["DIS", "-"],
        ["MNT", "-"],
    ]


@row("SVCS-CTID-01", "svcs.c, CTID")
def test_a_transient_service_has_no_contract(host: Target, service: Make) -> None:
    name = service(method("start", ":true") + method("stop", ":true") + duration("transient"))
    host.reaches(name, "online")
    assert host.do(f"svcs -Ho ctid {fmri(name)}").strip() == "-"


@row("SVCS-LIST-01", "svcs(1), no operands")
def test_disabled_instance_is_listed_only_with_a(host: Target, service: Make) -> None:
    name = service(daemon())
    host.do(f"svcadm disable {fmri(name)}")
    host.reaches(name, "disabled")
    assert fmri(name) not in host.do("svcs -Ho fmri")
    assert fmri(name) in host.do("svcs -aHo fmri")


@row("SVCS-LIST-02", "svcs(1), no operands")
def test_temporarily_disabled_instance_is_listed(host: Target, service: Make) -> None:
    name = service(daemon())
    host.do(f"svcadm disable -t {fmri(name)}")
    host.reaches(name, "disabled")
    assert fmri(name) in host.do("svcs -Ho fmri")


@row("SVCS-PROC-01", "svcs.c, -p")
def test_p_lists_the_processes_of_the_contract(host: Target, service: Make) -> None:
    name = service(daemon())
    host.reaches(name, "online")
    lines = host.do(f"svcs -Hp {fmri(name)}").splitlines()
    assert len(lines) == 2 and re.fullmatch(r" {15}[ \d]\d:\d\d:\d\d +\d+ sleep", lines[1])


@row("SVCS-LOG-01", "svcs(1), -L")
def test_l_capital_prints_the_path_of_the_log(host: Target, service: Make) -> None:
    name = service(daemon())
    host.reaches(name, "online")
    assert host.do(f"svcs -L {fmri(name)}") == f"/var/svc/log/site-conf-{name}:default.log\n"


@row("SVCS-DEP-01", "svcs(1), -d -D")
def test_dependencies_and_dependents(host: Target, service: Make) -> None:
    base = service(daemon())
    top = service(depends("base", fmri(base)) + daemon())
    host.reaches(top, "online")
    assert host.do(f"svcs -dHo fmri {fmri(top)}").split() == [fmri(base)]
    assert host.do(f"svcs -DHo fmri {fmri(base)}").split() == [fmri(top)]


@row("SVCS-DEP-02", "svcs(1), -d")
def test_d_without_an_operand_is_a_usage_error(host: Target) -> None:
    host.fails("svcs -d", 2)


@row("SVCS-L-01", "svcs.c, -l")
def test_l_shows_everything_in_order(host: Target, service: Make) -> None:
    base = service(daemon())
    name = service(depends("base", fmri(base), restart_on="restart") + daemon())
    host.reaches(name, "online")
    lines = host.do(f"svcs -l {fmri(name)}").splitlines()
    keys = [line.split()[0] for line in lines if line]
    assert keys == [
        "fmri",
        "name",
        "enabled",
        "state",
        "next_state",
        "state_time",
        "logfile",
        "restarter",
        "contract_id",
        "dependency",
    ]
    assert lines[0] == f"fmri         {fmri(name)}"
    assert lines[keys.index("next_state")] == "next_state   none"
    assert lines[-1] == f"dependency   require_all/restart {fmri(base)} (online)"


@row("SVCS-L-02", "svcs.c, -l")
def test_l_marks_a_temporary_enabled_state(host: Target, service: Make) -> None:
    name = service(daemon())
    host.do(f"svcadm disable -t {fmri(name)}")
    assert "enabled      false (temporary)\n" in host.do(f"svcs -l {fmri(name)}")


@row("SVCS-L-03", "svcs.c, -l")
def test_l_refuses_columns(host: Target) -> None:
    host.fails("svcs -l -o state svc:/system/svc/restarter:default", 2)


# ---- more table options


@row("SVCS-USAGE-02", "svcs.c, main")
@pytest.mark.parametrize(
    "options",
    ["-l", "-d", "-D", "-l -H x", "-l -o fmri x", "-d -D x", "-l -d x", "-d -s fmri x", "-d -a x", "-l -R x y", "-z"],
)
def test_conflicting_options_are_a_usage_error(host: Target, options: str) -> None:
    result = host.run(f"svcs {options}")
    assert (result.status, result.out) == (2, "") and result.err


@row("SVCS-A-01", "svcs.c, -a")
def test_a_with_operands_is_ignored_with_a_warning(host: Target, service: Make) -> None:
    name = service(daemon())
    result = host.run(f"svcs -aHo fmri {fmri(name)}")
    assert result == (0, f"{fmri(name)}\n", "svcs: -a ignored when used with arguments.\n")


@row("SVCS-MATCH-03", "svcs(1), abbreviations")
def test_only_valid_abbreviations_match(host: Target, service: Make) -> None:
    name = service(daemon())
    for good in (
        f"conf-{name}",
        f"{PREFIX}{name}",
        f"{PREFIX}{name}:default",
        f"conf-{name}:default",
        f"*{name}*",
        f"svc:/{PREFIX}{name}",
        f"svc://localhost/{PREFIX}{name}:default",
        f"svc:/*{name}:def*",
    ):
        assert host.do(f"svcs -Ho fmri '{good}'") == f"{fmri(name)}\n", good
    for bad in ("site", f"{PREFIX}{name[:-1]}", f"onf-{name}", "site/conf", f"{name}:default"):
        host.fails(f"svcs -H '{bad}'")


@row("SVCS-MATCH-04", "svcs(1), operands")
def test_several_operands_are_listed_once_each_and_one_without_match_is_exit_1(host: Target, service: Make) -> None:
    name = service(daemon())
    result = host.run(f"svcs -Ho fmri {fmri(name)} conf-{name} {PREFIX}ghost")
    assert (result.status, result.out) == (1, f"{fmri(name)}\n")


@both
@row("SVCS-STATE-01", "svcs.c, STATE")
def test_the_asterisk_is_not_shown_beside_a_column_of_the_next_state(host: Target, service: Make) -> None:
    name = service(method("start", "sleep 1000") + method("stop", ":true"))
    host.until(f'[ "`svcs -Ho state {fmri(name)}`" = "offline*" ]')
    assert host.do(f"svcs -Ho state,nstate {fmri(name)}") == "offline        online\n"
    assert host.do(f"svcs -Ho sta,nsta {fmri(name)}") == "OFF  ON\n"
    assert host.do(f"svcs -Ho s,n {fmri(name)}") == "0  1\n"
    assert host.do(f"svcs -Ho sn {fmri(name)}") == "01\n"
    assert host.do(f"svcs -Ho sta,s {fmri(name)}") == "OFF* 0*\n"
    host.do(f"kill -9 `svcs -Hp {fmri(name)} | sed 1d | awk '{{ print $2 }}'`")


@row("SVCS-STA-02", "svcs.c, STA and S of every state")
def test_short_forms_of_maintenance_degraded_and_disabled(host: Target, service: Make) -> None:
    features.require(host, features.DEGRADED)
    name = service(QUIET)
    host.reaches(name, "online")
    for command, state, short, letter in (
        ("mark degraded", "degraded", "DGD", "D"),
        ("clear", "online", "ON", "1"),
        ("mark maintenance", "maintenance", "MNT", "m"),
        ("disable", "disabled", "DIS", "d"),
    ):
        host.do(f"svcadm {command} {fmri(name)}")
        host.reaches(name, state)
        assert host.do(f"svcs -Ho sta,s {fmri(name)}").split() == [short, letter]


@row("SVCS-V-01", "svcs.c, -v")
def test_v_adds_next_state_and_contract(host: Target, service: Make) -> None:
    name = service(daemon())
    host.reaches(name, "online")
    assert host.run("svcs -v").out.splitlines()[0].split() == ["STATE", "NSTATE", "STIME", "CTID", "FMRI"]
    words = host.do(f"svcs -Hv {fmri(name)}").split()
    assert (words[:2], words[3:]) == (
        ["online", "-"],
        [host.do(f"svcprop -p restarter/contract {fmri(name)}").strip(), fmri(name)],
    )


@row("SVCS-V-02", "svcs.c, print_header")
def test_the_header_of_the_contract_is_at_the_left_and_its_number_at_the_right(host: Target, service: Make) -> None:
    name = service(daemon())
    host.reaches(name, "online")
    header, line = host.do(f"svcs -o ctid,inst {fmri(name)}").splitlines()
    number = host.do(f"svcprop -p restarter/contract {fmri(name)}").strip()
    assert (header, line) == ("CTID   INST", f"{number:>6} default")


@row("SVCS-O-01", "svcs.c, main")
def test_last_o_option_takes_precedence(host: Target, service: Make) -> None:
    assert host.do(f"svcs -Ho state -o inst {fmri(service(QUIET))}") == "default\n"


@row("SVCS-O-02", "svcs.c, sprint_instance")
def test_a_long_instance_name_is_cut(host: Target, service: Make) -> None:
    name = service(QUIET)
    long = "an-instance-with-a-long-name"
    host.do(f"svccfg -s {PREFIX}{name} add {long}")
    assert host.do(f"svcs -Ho inst,scope svc:/{PREFIX}{name}:{long}") == f"{long[:21]}localhost\n"


@row("SVCS-R-01", "svcs(1), -R")
def test_r_lists_the_instances_of_a_restarter(host: Target, service: Make) -> None:
    other = service(f"<restarter><service_fmri value='svc:/{PREFIX}keeper:default'/></restarter>" + QUIET)
    listed = host.do(f"svcs -Ho fmri -R svc:/{PREFIX}keeper:default").split()
    assert listed == [fmri(other)]
    assert fmri(other) not in host.do("svcs -Ho fmri -R svc:/system/svc/restarter:default").split()


@row("SVCS-R-02", "svcs.c, add_restarter")
def test_r_requires_a_valid_instance_fmri(host: Target) -> None:
    assert (
        host.fails("svcs -R system/svc/restarter")
        == 'svcs: Restarter FMRI "system/svc/restarter" does not designate an instance.\n'
    )
    assert host.fails("svcs -R 'a b'") == 'svcs: Restarter FMRI "a b" is invalid.\n'


@row("SVCS-DEP-03", "svcs.c, walk_dependencies")
def test_excluded_instance_is_not_listed_as_a_dependency(host: Target, service: Make) -> None:
    one = service(QUIET)
    two = service(QUIET)
    name = service(depends("a", fmri(one)) + depends("b", fmri(two), grouping="exclude_all") + QUIET)
    assert host.do(f"svcs -Hdo fmri {fmri(name)}").split() == [fmri(one)]
    assert host.do(f"svcs -HDo fmri {fmri(two)}") == ""
    assert host.do(f"svcs -HDo fmri {fmri(one)}").split() == [fmri(name)]


@row("SVCS-DEP-04", "svcs.c, list_svc_or_inst_fmri")
def test_d_omits_files_and_absent_services_and_exits_1(host: Target, service: Make) -> None:
    one = service(QUIET)
    name = service(depends("a", fmri(one)) + depends("f", "file://localhost/etc/passwd", kind="path") + QUIET)
    result = host.run(f"svcs -Hdo fmri {fmri(name)}")
    assert (result.status, result.out.split(), result.err) == (1, [fmri(one)], "")
    result = host.run(f"svcs -Hd {fmri(service(depends('a', f'svc:/{PREFIX}ghost') + QUIET))}")
    assert result == (1, "", "")
    result = host.run(f"svcs -Hd {fmri(service(depends('a', fmri('ghost')) + QUIET))}")
    assert result == (0, "", "")


@row("SVCS-HELP-01", "svcs.c, print_help")
def test_a_question_mark_asks_for_help(host: Target) -> None:
    out = host.do("svcs -'?'")
    assert out.startswith("Usage: svcs [-aHpv]") and re.search(r"^\tNSTATE +\S", out, re.M)


@row("SVCS-L-08", "svcs.c, print_application_properties")
def test_lv_shows_application_groups(host: Target, service: Make) -> None:
    name = service(QUIET + group("config", plain="x", text="a b"))
    out = host.do(f"svcs -lv {fmri(name)}")
    assert "\nconfig (application)\n" in out and "\nconfig/plain (astring) = x \n" in out
    assert '\nconfig/text (astring) = "a b"\n' in out


@illumos
@row("SVCS-ZONE-01", "svcs.c, -z")
@pytest.mark.parametrize("command", ["svcs -H", "svcadm refresh", "svcprop"])
def test_a_zone_that_does_not_run_is_invalid(host: Target, command: str) -> None:
    name, *rest = command.split()
    assert (
        host.fails(f"{name} -z conf-ghost {' '.join(rest)} milestone/network") == f"{name}: invalid zone 'conf-ghost'\n"
    )


@illumos
@row("SVCS-Z-01", "svcs(1), -Z")
def test_z_capital_puts_the_zone_first(host: Target, service: Make) -> None:
    name = service(QUIET)
    host.reaches(name, "online")
    out = host.do(f"svcs -Z {fmri(name)}").splitlines()
    assert out[0].split() == ["ZONE", "STATE", "STIME", "FMRI"] and out[0].startswith("ZONE             STATE")
    assert out[1].startswith("global           online") and out[1].endswith(fmri(name))


@row("SVCS-L-04", "svcs.c, -l of several")
def test_l_of_several_has_an_empty_line_between(host: Target, service: Make) -> None:
    one = service(QUIET)
    two = service(QUIET)
    out = host.do(f"svcs -l {fmri(one)} {fmri(two)}")
    assert out.count("\n\nfmri         ") == 1 and out.startswith("fmri         ")


@row("SVCS-L-05", "svcs.c, print_detailed_dependency")
def test_l_shows_the_state_of_each_dependency(host: Target, service: Make) -> None:
    one = service(QUIET)
    host.reaches(one, "online")
    path = folder("here")
    host.do(f"touch {path}")
    name = service(
        depends("a", fmri(one), fmri("ghost"), restart_on="error")
        + depends("f", f"file://localhost{path}", kind="path")
        + QUIET
    )
    out = host.do(f"svcs -l {fmri(name)}; rm {path}")
    assert f"dependency   require_all/error {fmri(one)} (online) {fmri('ghost')} (absent)\n" in out
    assert f"dependency   require_all/none file://localhost{path} (online)\n" in out


@row("SVCS-L-06", "svcs.c, -lp")
def test_lp_lists_processes_with_their_arguments(host: Target, service: Make) -> None:
    name = service(daemon())
    host.reaches(name, "online")
    pid = host.do(f"svcprop -p restarter/start_pid {fmri(name)}").strip()
    assert pid.isdigit() and "sleep 100000\n" in host.do(f"svcs -lp {fmri(name)} | grep ^process")


@both
@row("SVCS-L-07", "svcs.c, print_detailed")
def test_l_has_the_time_in_full_and_none_for_no_next_state(host: Target, service: Make) -> None:
    name = service(QUIET)
    host.reaches(name, "online")
    out = host.do(f"svcs -l {fmri(name)}")
    assert re.search(r"^next_state   none$", out, re.M)
    assert re.search(r"^state_time   [A-Z][a-z]{2} [A-Z][a-z]{2} [ \d]\d \d\d:\d\d:\d\d \d{4}$", out, re.M)
    assert re.search(r"^restarter    svc:/system/svc/restarter:default$", out, re.M)


@row("SVCS-P-02", "svcs.c, ps_list_print")
def test_a_process_line_is_indented_by_15(host: Target, service: Make) -> None:
    name = service(daemon())
    host.reaches(name, "online")
    line = host.do(f"svcs -Hp {fmri(name)}").splitlines()[1]
    assert re.fullmatch(r" {15}[ \d]\S{7}(\S{11})?   [ \d]{6} \S+", line) and line.endswith(" sleep")


@illumos
@row("SVCS-REPOSITORY-01", "libscf_priv.h, SCF_PG_RESTARTER_FLAGS; configd/backend.c, NONPERSIST_DB")
def test_a_change_of_state_modifies_the_nonpersistent_repository(host: Target, service: Make) -> None:
    name = service(daemon())
    host.reaches(name, "online")
    mark = f"{folder(name)}/mark"
    host.do(f"mkdir -p {folder(name)} && touch {mark} && sleep 1 && svcadm disable -t {fmri(name)}")
    host.reaches(name, "disabled")
    assert host.do(f"find /etc/svc/volatile/svc_nonpersist.db -newer {mark}").strip()
