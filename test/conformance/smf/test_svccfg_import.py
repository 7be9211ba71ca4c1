"""svccfg import, especially the upgrade of an existing service, and svccfg validate and inventory (svccfg(8))."""

import pytest

from conformance.rows import both, row
from conformance.target import PREFIX, QUIET, Make, Target, change, daemon, fmri, folder, group, manifest, method, value


def reimport(host: Target, name: str, body: str, enabled: bool = True) -> str:
    """Import another manifest for the same service, and return svccfg's stderr."""
    host.put(f"/var/tmp/conf-{name}.xml", manifest(name, body, enabled))
    result = host.run(f"svccfg import /var/tmp/conf-{name}.xml")
    assert result.status == 0, result
    return result.err


def customise(host: Target, name: str, *commands: str) -> None:
    """Change properties of the service, and refresh its instance."""
    host.do(change(name, *commands, level="service"))
    host.do(f"svcadm refresh {fmri(name)}")


@both
@row("SVCCFG-IMPORT-01", "svccfg(8), import")
def test_enabled_is_set_only_by_the_first_import(host: Target, service: Make) -> None:
    name = service(QUIET)
    host.reaches(name, "online")
    reimport(host, name, QUIET, enabled=False)
    assert value(host, name, "general/enabled") == "true"


@both
@row("SVCCFG-IMPORT-02", "svccfg(8), upgrade")
def test_an_unchanged_property_takes_the_manifests_new_value(host: Target, service: Make) -> None:
    name = service(QUIET + group("config", word="one"))
    assert reimport(host, name, QUIET + group("config", word="two")) == ""
    assert value(host, name, "config/word", "") == "two"


@both
@row("SVCCFG-IMPORT-03", "svccfg_libscf.c, add_upgrade_entries")
def test_customised_value_is_kept_and_a_conflict_is_reported(host: Target, service: Make) -> None:
    name = service(QUIET + group("config", word="one"))
    customise(host, name, "setprop config/word = mine")
    assert reimport(host, name, QUIET + group("config", word="one")) == ""
    assert value(host, name, "config/word") == "mine"
    assert (
        reimport(host, name, QUIET + group("config", word="two"))
        == f'svccfg: Conflict upgrading svc:/{PREFIX}{name} (property "config/word" has different values).\n'
    )
    assert value(host, name, "config/word") == "mine"


@row("SVCCFG-IMPORT-09", "svccfg_libscf.c, upgrade_props: the running snapshot is compared")
def test_a_change_that_was_not_refreshed_is_overwritten(host: Target, service: Make) -> None:
    name = service(QUIET + group("config", word="one"))
    host.do(f"svccfg -s {PREFIX}{name} setprop config/word = mine")
    assert reimport(host, name, QUIET + group("config", word="two")) == ""
    assert value(host, name, "config/word") == "two"


@row("SVCCFG-IMPORT-04", "svccfg_libscf.c, add_upgrade_entries, override")
def test_override_forces_the_manifests_value_where_the_manifest_has_changed(host: Target, service: Make) -> None:
    name = service(QUIET + group("config", word="one"))
    customise(host, name, "setprop config/word = mine")
    forced = QUIET + group("config", word="one").replace("value=", "override='true' value=")
    reimport(host, name, forced)
    assert value(host, name, "config/word") == "mine"
    reimport(host, name, forced.replace("'one'", "'two'").replace('"one"', '"two"'))
    assert value(host, name, "config/word") == "two"


@row("SVCCFG-IMPORT-05", "service_bundle.dtd.1, delete; process_old_pg")
def test_a_manifest_may_delete_a_group_even_one_that_was_changed(host: Target, service: Make) -> None:
    name = service(QUIET + group("config", word="one"))
    customise(host, name, "setprop config/word = mine")
    assert reimport(host, name, QUIET + "<property_group name='config' type='application' delete='true'/>") == ""
    host.fails(f"svcprop -q -c -p config {fmri(name)}")


@row("SVCCFG-IMPORT-10", "svccfg_libscf.c, process_old_pg")
def test_group_dropped_from_the_manifest_is_deleted_unless_customised(host: Target, service: Make) -> None:
    name = service(QUIET + group("config", word="one"))
    other = service(QUIET + group("config", word="one"))
    assert reimport(host, name, QUIET) == ""
    host.fails(f"svcprop -q -c -p config {fmri(name)}")
    customise(host, other, "setprop config/word = mine")
    assert (
        reimport(host, other, QUIET)
        == f'svccfg: Conflict upgrading svc:/{PREFIX}{other} (property "config/word" has different values).\n'
    )
    assert value(host, other, "config/word") == "mine"


@row("SVCCFG-IMPORT-11", "svccfg_libscf.c, process_old_pg, report_pg_diffs")
@pytest.mark.parametrize(
    ("commands", "after", "expected"),
    [
        (["delpg config"], {"word": "two"}, "(property group config is missing)"),
        (["delprop config/word"], {"word": "two"}, '(property "config/word" is missing).'),
        (
            ["addpg extra application", "setprop extra/a = astring: mine"],
            {},
            '(new property "extra/a" has different values).',
        ),
        (["setprop config/b = count: 1"], {"word": "one", "b": "x"}, '(new property "config/b" has different type).'),
    ],
)
def test_each_conflict_has_its_message(
    host: Target, service: Make, commands: list[str], after: dict[str, str], expected: str
) -> None:
    name = service(QUIET + group("config", word="one"))
    customise(host, name, *commands)
    body = group("config", **after) if after else group("config", word="one") + group("extra", a="theirs")
    assert reimport(host, name, QUIET + body) == f"svccfg: Conflict upgrading svc:/{PREFIX}{name} {expected}\n"


@both
@row("SVCCFG-IMPORT-12", "smf(7), snapshots")
def test_previous_snapshot_holds_the_values_before_the_import(host: Target, service: Make) -> None:
    name = service(QUIET + group("config", word="one"))
    host.reaches(name, "online")
    reimport(host, name, QUIET + group("config", word="two"))
    assert value(host, name, "config/word", "-s previous") == "one"
    assert value(host, name, "config/word", "-s last-import") == "two"
    assert sorted(host.do(f"svccfg -s {fmri(name)} listsnap").split()) == [
        "initial",
        "last-import",
        "previous",
        "running",
        "start",
    ]


@row("SVCCFG-IMPORT-13", "svccfg_libscf.c, lscf_dependent_import, upgrade_dependents")
def test_dependent_name_collides_until_its_manifest_drops_it(host: Target, service: Make) -> None:
    target = service(QUIET)
    tie = (
        f"<dependent name='conf-tie' grouping='require_all' restart_on='none'>"
        f"<service_fmri value='{fmri(target)}'/></dependent>"
    )
    name = service(tie + QUIET)
    other = service(QUIET)
    host.put(f"/var/tmp/conf-{other}.xml", manifest(other, tie + QUIET))
    assert f'Could not create "conf-tie" dependency in {fmri(target)} (already exists).' in host.fails(
        f"svccfg import /var/tmp/conf-{other}.xml"
    )
    reimport(host, name, QUIET)
    host.fails(f"svcprop -q -c -p conf-tie {fmri(target)}")
    assert reimport(host, other, tie + QUIET) == ""
    assert value(host, target, "conf-tie/entities") == f"svc:/{PREFIX}{other}"


@row("SVCCFG-IMPORT-06", "svccfg_libscf.c, lscf_bundle_import: refresh everything")
def test_the_same_manifest_again_changes_no_property_and_refreshes(host: Target, service: Make) -> None:
    out = folder("import6")
    body = method("refresh", f"sh -c 'echo again >>{out}'") + daemon()
    name = service(body)
    host.reaches(name, "online")
    host.do(f"rm -f {out}")
    before = host.do(f"svcprop -c {fmri(name)} | grep -v ^restarter | sort")
    contract = host.do(f"svcprop -p restarter/contract {fmri(name)}")
    assert reimport(host, name, body) == ""
    host.until(f"grep again {out}")
    host.reaches(name, "online")
    assert host.do(f"svcprop -c {fmri(name)} | grep -v ^restarter | sort; rm {out}") == before
    assert host.do(f"svcprop -p restarter/contract {fmri(name)}") == contract


@row("SVCCFG-IMPORT-14", "svccfg_engine.c, engine_import; mhash_test_file, SVCCFG_CHECKHASH")
def test_directory_import_counts_manifests_and_skips_unchanged_ones(host: Target, service: Make) -> None:
    name = service(QUIET)
    path = folder("import14")
    host.do(f"mkdir -p {path}; cp /var/tmp/conf-{name}.xml {path}/a.xml; : >{path}/note")
    first = host.run(f"SVCCFG_CHECKHASH=1 svccfg import {path}")
    # Older releases have the manual page in section 5.
    assert first._replace(err=first.err.replace("(5)", "(7)")) == (
        0,
        "",
        "svccfg: Loaded 1 smf(7) service descriptions\n",
    )
    assert host.run(f"SVCCFG_CHECKHASH=1 svccfg import {path}") == (0, "", "")
    host.put(f"{path}/b.xml", "<x/>")
    result = host.run(f"svccfg import {path}; rm -r {path}")
    assert result.err.replace("(5)", "(7)").splitlines() == [
        "svccfg: document has no DTD",
        "svccfg: Loaded 2 smf(7) service descriptions",
        "svccfg: 1 smf(7) service descriptions failed to load",
    ]


@both
@row("SVCCFG-IMPORT-15", "svccfg_xml.c, lxml_get_bundle_file")
@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ("</service>", "", "couldn't parse document"),
        ("<!DOCTYPE", "<!-- ", "couldn't parse document"),
        ("service_bundle.dtd.1", "x.dtd", "document DTD unknown; not service bundle?"),
        ("type='manifest'", "type='profile'", "document is not a manifest."),
        (
            "<create_default_instance enabled='true'/>",
            "<single_instance/><create_default_instance enabled='true'/>",
            "Document is not valid.",
        ),
        ("version='1'>", "version='1'><bogus/>", "Document is not valid."),
    ],
)
def test_invalid_manifest_is_reported(host: Target, old: str, new: str, expected: str) -> None:
    path = folder("import15")
    host.put(str(path), manifest("never", QUIET).replace(old, new, 1))
    assert host.fails(f"svccfg import {path}").splitlines()[-1] == f"svccfg: {expected}"
    host.do(f"rm {path}")
    host.fails(f"svcs -H {PREFIX}never")


@both
@row("SVCCFG-IMPORT-07", "svccfg(8), dependents")
def test_a_dependent_becomes_a_dependency_of_the_other_service(host: Target, service: Make) -> None:
    target = service(QUIET)
    name = service(
        f"<dependent name='conf-tie' grouping='require_all' restart_on='none'>"
        f"<service_fmri value='{fmri(target)}'/></dependent>" + QUIET
    )
    assert value(host, target, "conf-tie/entities") == f"svc:/{PREFIX}{name}"
    assert value(host, target, "conf-tie/external") == "true"
    assert value(host, name, "dependents/conf-tie") == fmri(target)


@both
@row("SVCCFG-IMPORT-08", "svccfg(8), import")
def test_a_broken_manifest_changes_nothing(host: Target, service: Make) -> None:
    name = service(QUIET)
    host.put(f"/var/tmp/conf-{name}.xml", manifest(name, QUIET).replace("</service>", ""))
    host.fails(f"svccfg import /var/tmp/conf-{name}.xml")
    assert (
        host.fails("svccfg import /var/tmp/conf-ghost.xml")
        == "svccfg: Unable to stat file /var/tmp/conf-ghost.xml.  No such file or directory\n"
    )
    host.reaches(name, "online")


@both
@row("SVCCFG-VALIDATE-01", "svccfg(8), validate")
def test_validate_is_silent_for_a_valid_manifest_and_fails_for_an_invalid_one(host: Target) -> None:
    path = folder("validate")
    host.put(str(path), manifest("never", QUIET))
    assert host.run(f"svccfg validate {path}") == (0, "", "")
    host.put(str(path), manifest("never", QUIET)[:-20])
    host.fails(f"svccfg validate {path}")
    host.fails(f"svcs -H {PREFIX}never")
    host.do(f"rm {path}")


@row("SVCCFG-INVENTORY-01", "svccfg(8), inventory")
def test_inventory_lists_the_entities_of_a_manifest(host: Target) -> None:
    path = folder("inventory")
    host.put(str(path), manifest("never", QUIET))
    assert host.do(f"svccfg inventory {path}; rm {path}") == f"svc:/{PREFIX}never:default\nsvc:/{PREFIX}never\n"
