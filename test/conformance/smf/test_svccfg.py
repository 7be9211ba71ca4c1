"""svccfg: its language, properties, snapshots, import and export (svccfg(8), cmd/svc/svccfg)."""

import pytest

from conformance.rows import both, illumos, row, solaris
from conformance.target import PREFIX, QUIET, Make, Target, change, daemon, depends, fmri, folder, group, method, value

# ---- the language


@both
@row("SVCCFG-USAGE-01", "svccfg_main.c, usage")
def test_an_unknown_option_is_a_usage_error(host: Target) -> None:
    assert host.fails("svccfg -q list", 2).startswith("svccfg: illegal option -- q\nUsage:")


@both
@row("SVCCFG-LANG-01", "svccfg_main.c, vmessage")
def test_error_in_operands_has_no_line_number(host: Target) -> None:
    assert (
        host.fails(f"svccfg select {PREFIX}ghost")
        == f"svccfg: Pattern '{PREFIX}ghost' doesn't match any instances or services\n"
    )


@both
@row("SVCCFG-LANG-02", "svccfg_main.c, vmessage")
def test_an_error_in_a_file_has_its_line_and_ends_the_run(host: Target, service: Make) -> None:
    name = service(QUIET)
    path = folder("lang2")
    host.put(str(path), f"# comment\nselect {fmri(name)}\nsetprop ghost/x = astring: y\naddpg never application\n")
    assert host.fails(f"svccfg -f {path}") == f'svccfg ({path}, line 3): No such property group "ghost".\n'
    host.fails(f"svcprop -q -c -p never {fmri(name)}")
    host.do(f"rm {path}")


@row("SVCCFG-LANG-03", "svccfg_engine.c, engine_source")
def test_an_error_on_standard_input_names_it(host: Target) -> None:
    assert (
        host.fails("printf 'list\\naddpg a b\\n' | svccfg >/dev/null")
        == "svccfg (<stdin>, line 2): An entity is not selected.\n"
    )


@row("SVCCFG-LANG-04", "svccfg_engine.c, engine_source")
def test_missing_command_file_is_reported(host: Target) -> None:
    assert (
        host.fails("svccfg -f /var/tmp/conf-ghost")
        == "svccfg: Could not open /var/tmp/conf-ghost: No such file or directory.\n"
    )


@row("SVCCFG-LANG-05", "svccfg.y, unknown_cmd and errors")
@pytest.mark.parametrize(
    ("command", "expected"),
    [
        ("frobnicate", 'Unknown command "frobnicate".'),
        ("addpg one", "Syntax error."),
        ("select", "Syntax error."),
        ("setprop a/b", "Syntax error."),
        ("setprop a/b = astring: x y", "Syntax error."),
    ],
)
def test_invalid_command_is_reported(host: Target, command: str, expected: str) -> None:
    assert host.fails(f"svccfg {command}") == f"svccfg: {expected}\n"


@row("SVCCFG-LANG-06", "svccfg.y, multi-line value lists")
def test_a_value_list_may_span_lines(host: Target, service: Make) -> None:
    name = service(QUIET)
    host.do(change(name, "addpg config application", 'setprop config/many = astring: ("one"', '"two words"', ")"))
    assert value(host, name, "config/many") == "one two\\ words"


@row("SVCCFG-LANG-07", "svccfg(8), -s and end")
def test_s_selects_and_end_ends(host: Target, service: Make) -> None:
    name = service(QUIET)
    assert "running" in host.do(f"svccfg -s {fmri(name)} listsnap").split()
    assert host.do("printf 'end\\nfrobnicate\\n' | svccfg") == ""


# ---- groups and properties


@both
@row("SVCCFG-PROP-01", "lscf_setprop")
def test_a_new_property_needs_a_type_and_an_existing_group(host: Target, service: Make) -> None:
    name = service(QUIET)
    assert (
        host.fails(f"svccfg -s {fmri(name)} setprop config/x = astring: y")
        == 'svccfg: No such property group "config".\n'
    )
    host.do(f"svccfg -s {fmri(name)} addpg config application")
    assert host.fails(f"svccfg -s {fmri(name)} setprop config/x = y") == "svccfg: Type required for new properties.\n"
    host.do(f"svccfg -s {fmri(name)} setprop config/x = astring: y")
    host.do(f"svccfg -s {fmri(name)} setprop config/x = z")
    assert value(host, name, "config/x") == "z"


@row("SVCCFG-PROP-02", "lscf_setprop")
@pytest.mark.parametrize(
    ("command", "expected"),
    [
        ("setprop x = astring: y", "Property names must contain a `/'."),
        ("setprop config/x = string: y", 'Unknown type "string:".'),
        ("setprop config/x = integer: many", 'Invalid "integer" value "many".'),
        ("setprop config/x = boolean: perhaps", 'Invalid "boolean" value "perhaps".'),
        (
            "setprop config/x = astring: \\(a b\\)",
            "Multiple string values or string values with spaces must be quoted with '\"'.",
        ),
        ("delprop config/ghost", "No such property config/ghost."),
        ("delpg ghost", 'No such property group "ghost".'),
        ("delpg config/x", 'Invalid property group name "config/x".'),
        ("addpg config application", "Property group already exists."),
        ("addpropvalue config/new y", "Type required for new properties."),
        ("addpropvalue config/word count: 1", 'Property "word" is not of type "count:".'),
        ("delpropvalue config/ghost y", "No such property config/ghost."),
    ],
)
def test_each_property_error_has_its_message(host: Target, service: Make, command: str, expected: str) -> None:
    name = service(QUIET)
    host.do(change(name, "addpg config application", "setprop config/word = astring: a"))
    assert host.fails(f"svccfg -s {fmri(name)} {command}") == f"svccfg: {expected}\n"


@row("SVCCFG-PROP-03", "lscf_setprop, type of an existing property")
def test_another_type_for_an_existing_property_is_refused(host: Target, service: Make) -> None:
    name = service(QUIET)
    host.do(change(name, "addpg config application", "setprop config/word = astring: a"))
    host.fails(f"svccfg -s {fmri(name)} addpropvalue config/word integer: 5")
    assert value(host, name, "config/word") == "a"


@both
@row("SVCCFG-PROP-04", "lscf_setpropvalue")
def test_values_are_added_and_deleted_by_pattern(host: Target, service: Make) -> None:
    name = service(QUIET)
    host.do(
        change(
            name,
            "addpg config application",
            "addpropvalue config/many astring: one",
            "addpropvalue config/many two",
            "addpropvalue config/many three",
        )
    )
    assert value(host, name, "config/many") == "one two three"
    host.do(f"svccfg -s {fmri(name)} delpropvalue config/many 't*'")
    assert value(host, name, "config/many") == "one"


@row("SVCCFG-PROP-05", "lscf_delprop")
def test_delprop_deletes_a_property_and_delpg_the_group(host: Target, service: Make) -> None:
    name = service(QUIET)
    host.do(
        change(
            name,
            "addpg config application",
            "setprop config/a = astring: x",
            "setprop config/b = count: 1",
            "delprop config/a",
        )
    )
    host.fails(f"svcprop -q -c -p config/a {fmri(name)}")
    host.do(f"svccfg -s {fmri(name)} delpg config")
    host.fails(f"svcprop -q -c -p config {fmri(name)}")


@both
@row("SVCCFG-LIST-01", "listprop, list_prop_info")
def test_listprop_aligns_columns_and_quotes_values(host: Target, service: Make) -> None:
    name = service(QUIET)
    host.do(
        change(
            name,
            "addpg config application",
            'setprop config/longest = astring: "two words"',
            "setprop config/n = count: 7",
            'setprop config/two = astring: ("a" "b")',
        )
    )
    assert host.do(f"svccfg -s {fmri(name)} listprop config") == (
        "config          application\n"
        'config/longest  astring  "two words"\n'
        "config/n        count    7\n"
        'config/two      astring  "a" "b"\n'
    )
    assert host.do(f"svccfg -s {fmri(name)} listprop config/n") == "config/n  count    7\n"


@row("SVCCFG-LIST-02", "list_pg_info")
def test_listpg_marks_groups_that_do_not_persist(host: Target, service: Make) -> None:
    name = service(QUIET)
    host.do(f"svccfg -s {fmri(name)} addpg volatile application P")
    assert host.do(f"svccfg -s {fmri(name)} listpg volatile") == "volatile  application\tNONPERSISTENT\n"


@row("SVCCFG-LIST-03", "lscf_list")
def test_list_shows_properties_and_instances_of_a_service(host: Target, service: Make) -> None:
    name = service(QUIET)
    assert host.do(f"svccfg -s {PREFIX}{name} list") == ":properties\ndefault\n"
    assert f"{PREFIX}{name}\n" in host.do("svccfg list")


@row("SVCCFG-ENV-01", "lscf_setenv")
def test_setenv_changes_the_start_methods_environment(host: Target, service: Make) -> None:
    name = service(QUIET)
    host.do(f"svccfg -s {PREFIX}{name} setenv COLOUR blue")
    host.do(f"svccfg -s {PREFIX}{name} setenv COLOUR red")
    assert value(host, name, "start/environment") == "COLOUR=red"
    host.do(f"svccfg -s {PREFIX}{name} unsetenv COLOUR")
    assert value(host, name, "start/environment") in ("", '""')


@row("SVCCFG-ENV-02", "lscf_setenv, -i and -m")
def test_setenv_of_an_instance_is_in_its_method_context(host: Target, service: Make) -> None:
    name = service(QUIET)
    host.do(f"svccfg -s {fmri(name)} setenv -i COLOUR blue")
    assert value(host, name, "method_context/environment") == "COLOUR=blue"
    assert host.fails(f"svccfg -s {fmri(name)} setenv -m ghost A b") == 'svccfg: Couldn\'t find the method "ghost".\n'


# ---- entities


@both
@row("SVCCFG-ADD-01", "lscf_add")
def test_a_service_can_be_made_by_hand(host: Target, service: Make) -> None:
    name = service(QUIET)
    host.do(f"svccfg -s {PREFIX}{name} add other")
    host.do(f"svccfg -s svc:/{PREFIX}{name}:other 'addpg general framework' || true")  # Solaris may have made it
    host.do(f"svccfg -s svc:/{PREFIX}{name}:other setprop general/complete = astring: yes")
    host.do(f"svccfg -s svc:/{PREFIX}{name}:other setprop general/enabled = boolean: true")
    host.until(f'[ "`svcs -Ho state svc:/{PREFIX}{name}:other`" = online ]')


@both
@row("SVCCFG-ADD-02", "libuutil, uu_ident.c; configd, rc_node.c")
def test_an_instance_name_may_have_one_comma(host: Target, service: Make) -> None:
    name = service(QUIET)
    for good in ("web,ip", "my_web-1,ip_2-b", "com.example,ip"):
        host.do(f"svccfg -s {PREFIX}{name} add {good}")
    for bad in ("web,ip,more", "web,", ",ip", "web,1ip", "1web,ip", "web/ip"):
        host.fails(f"svccfg -s {PREFIX}{name} add {bad}")


@illumos
@row("SVCCFG-ADD-03", "libuutil, uu_ident.c; configd, rc_node.c")
def test_illumos_refuses_a_dot_that_no_comma_follows(host: Target, service: Make) -> None:
    name = service(QUIET)
    for bad in ("web.ip", "web,ip.more"):
        assert host.fails(f"svccfg -s {PREFIX}{name} add {bad}") == "svccfg: Invalid name.\n"


@solaris
@row("SVCCFG-ADD-04", "smf(5) of Solaris 11.2, Service Identifiers")
def test_solaris_accepts_a_dot_in_an_instance_name(host: Target, service: Make) -> None:
    host.do(f"svccfg -s {PREFIX}{service(QUIET)} add web.ip")


@both
@row("SVCCFG-DELETE-01", "lscf_instance_delete")
def test_running_instance_is_not_deleted_without_f(host: Target, service: Make) -> None:
    name = service(daemon())
    host.reaches(name, "online")
    assert (
        host.fails(f"svccfg delete {fmri(name)}")
        == f"svccfg: Instance {fmri(name)} may be running.  Use delete -f if it is not.\n"
    )
    assert (
        host.fails(f"svccfg delete {PREFIX}{name}")
        == f"svccfg: Instance {fmri(name)} may be running.  Use delete -f if it is not.\n"
    )
    assert host.state(name) == "online"


@both
@row("SVCCFG-DELETE-02", "lscf_service_delete")
def test_a_disabled_service_is_deleted_with_its_instances(host: Target, service: Make) -> None:
    name = service(QUIET)
    host.do(f"svcadm disable -s {fmri(name)}")
    host.do(f"svccfg delete {PREFIX}{name}")
    host.fails(f"svcs -H {PREFIX}{name}")


@row("SVCCFG-DELETE-03", "lscf_instance_delete, external dependencies")
def test_dependencies_put_in_by_others_survive_a_delete(host: Target, service: Make) -> None:
    target = service(QUIET)
    dependent = (
        f"<dependent name='conf-tie' grouping='require_all' restart_on='none'>"
        f"<service_fmri value='{fmri(target)}'/></dependent>"
    )
    service(dependent + QUIET)
    host.do(f"svccfg delete -f {fmri(target)}")
    assert "conf-tie" in host.do(f"svccfg -s {fmri(target)} listpg")
    assert "start" not in host.do(f"svccfg -s {fmri(target)} listpg")


# ---- snapshots


def change_after_a_refresh(host: Target, name: str) -> None:
    """Set config/word to "old" in the running snapshot, and then to "new". svc.startd takes the snapshot
    asynchronously, so wait for it.
    """
    host.reaches(name, "online")
    host.do(change(name, "addpg config application", "setprop config/word = astring: old", "refresh"))
    host.until(f'[ "`svcprop -p config/word {fmri(name)}`" = old ]')
    host.do(change(name, "setprop config/word = new"))


@both
@row("SVCCFG-SNAP-01", "lscf_revert")
def test_revert_restores_the_values_of_the_snapshot(host: Target, service: Make) -> None:
    name = service(QUIET)
    change_after_a_refresh(host, name)
    assert value(host, name, "config/word") == "new"
    host.do(f"svccfg -s {fmri(name)} revert running")
    assert value(host, name, "config/word") == "old"
    assert "previous" in host.do(f"svccfg -s {fmri(name)} listsnap").split()


@row("SVCCFG-SNAP-02", "lscf_selectsnap")
def test_snapshot_can_be_read_but_not_changed(host: Target, service: Make) -> None:
    name = service(QUIET)
    change_after_a_refresh(host, name)
    assert "old" in host.do(change(name, "selectsnap running", "listprop config/word"))
    assert "Cannot modify snapshots." in host.fails(change(name, "selectsnap running", "setprop config/word = x"))
    assert 'No such snapshot "ghost".' in host.fails(change(name, "selectsnap ghost"))


@row("SVCCFG-SNAP-03", "lscf_refresh")
def test_refresh_applies_changes_and_requires_an_instance(host: Target, service: Make) -> None:
    name = service(daemon())
    host.reaches(name, "online")
    host.do(change(name, "addpg config application", "setprop config/word = astring: here", "refresh"))
    assert value(host, name, "config/word", "") == "here"
    assert host.fails(f"svccfg -s {PREFIX}{name} refresh") == "svccfg: Instance not selected.\n"


# ---- export and profiles


@both
@row("SVCCFG-EXPORT-01", "svccfg(8), export; service_bundle.dtd.1")
def test_exported_manifest_recreates_the_same_service(host: Target, service: Make) -> None:
    context = (
        "<method_context working_directory='/var/tmp'><method_credential user='root' group='root'/>"
        "<method_environment><envvar name='A' value='b c'/></method_environment></method_context>"
    )
    body = (
        depends("net", "svc:/milestone/network:default", restart_on="refresh")
        + method("start", "sleep 100000 &", inside=context)
        + method("stop", ":kill")
        + group("config", word="a <b> & 'c'")
    )
    name = service(body)
    path = folder("export")
    host.do(f"svccfg export {PREFIX}{name} > {path}")
    assert host.do(f"svccfg validate {path}") == ""
    before = host.do(f"svcprop -C svc:/{PREFIX}{name} | grep -v manifestfiles | sort")
    host.unload(name)
    host.do(f"svccfg import {path}; rm {path}")
    assert host.do(f"svcprop -C svc:/{PREFIX}{name} | grep -v manifestfiles | sort") == before


@row("SVCCFG-EXPORT-02", "lscf_service_export")
def test_an_instance_in_exports_operand_is_ignored_with_a_warning(host: Target, service: Make) -> None:
    name = service(QUIET)
    # svcadm writes this property, and an instance that has properties is exported in the long form.
    host.run(f"svccfg -s {fmri(name)} delprop general/comment")
    result = host.run(f"svccfg export {fmri(name)}")
    assert (result.status, result.err) == (
        0,
        "svccfg: Only services may be exported; ignoring instance portion of argument.\n",
    )
    assert "<create_default_instance enabled=" in result.out


@row("SVCCFG-EXPORT-03", "lscf_service_export, > file")
def test_export_writes_to_the_file_that_its_command_names(host: Target, service: Make) -> None:
    name = service(QUIET)
    path = folder("export3")
    assert host.do(f"svccfg 'export {PREFIX}{name} > {path}'") == ""
    assert "<service_bundle" in host.do(f"cat {path}; rm {path}")


@row("SVCCFG-ARCHIVE-01", "lscf_archive")
def test_an_archive_has_all_services(host: Target, service: Make) -> None:
    name = service(QUIET)
    out = host.do("svccfg archive")
    assert "archive" in out and f"'{PREFIX}{name}'" in out and "system/svc/restarter" in out


@both
@row("SVCCFG-PROFILE-01", "lscf_profile_extract, svccfg apply")
def test_profile_can_be_extracted_and_applied(host: Target, service: Make) -> None:
    name = service(QUIET + group("config", word="one"))
    host.reaches(name, "online")
    out = host.do("svccfg extract")
    assert f'<service name="{PREFIX}{name}"' in out.replace("'", '"')
    path = folder("profile")
    host.put(
        str(path),
        "<?xml version='1.0'?>"
        "<!DOCTYPE service_bundle SYSTEM '/usr/share/lib/xml/dtd/service_bundle.dtd.1'>"
        f"<service_bundle type='profile' name='conf'><service name='{PREFIX}{name}' version='1' type='service'>"
        + group("config", word="two")
        + "<instance name='default' enabled='false'/></service></service_bundle>",
    )
    host.do(f"svccfg apply {path}; rm {path}")
    host.reaches(name, "disabled")
    assert value(host, name, "config/word") == "two"


# ---- differences between the platforms


@solaris
@row("SVCCFG-LAYER-01", "Solaris 11.4 svccfg(8), listprop -l, delcust")
def test_solaris_lists_layers_and_deletes_customizations(host: Target, service: Make) -> None:
    name = service(QUIET + group("config", word="shipped"))
    host.do(f"svccfg -s {PREFIX}{name} setprop config/word = mine")
    out = host.do(f"svccfg -s {PREFIX}{name} listprop -l all config/word")
    assert [line.split() for line in out.splitlines()] == [
        ["config/word", "astring", "manifest", "shipped"],
        ["config/word", "astring", "admin", "mine"],
    ]
    host.do(f"svccfg -s {PREFIX}{name} delcust config")
    assert value(host, name, "config/word") == "shipped"


@illumos
@row("SVCCFG-LAYER-02", "illumos svccfg(8)")
def test_illumos_has_no_layers(host: Target, service: Make) -> None:
    name = service(QUIET)
    host.fails(f"svccfg -s {fmri(name)} listprop -l all")
    host.fails(f"svccfg -s {fmri(name)} delcust")
