"""Input that svccfg and svc.configd refuse, and when svc.startd begins to manage a manually created instance."""

import pytest

from conformance.rows import illumos, row, solaris
from conformance.target import PREFIX, QUIET, Make, Target, daemon, fmri, folder, manifest


def batch(host: Target, *lines: str) -> str:
    """Write these lines to a file, and return the command that runs svccfg on it."""
    path = folder("batch")
    host.put(str(path), "".join(line + "\n" for line in lines))
    return f"svccfg -f {path}; status=$?; rm {path}; exit $status"


@illumos
@row("SVCCFG-TOKEN-01", "svccfg.l; lex, YYLMAX")
@pytest.mark.parametrize(
    ("fits", "too_long"),
    [("x" * 1022, "x" * 1023), ("é" * 511, "é" * 511 + "x"), ('\\"' * 511, '\\"' * 511 + "x")],
    ids=["ascii", "utf-8", "escaped"],
)
def test_a_token_of_more_than_1024_bytes_ends_the_batch(host: Target, service: Make, fits: str, too_long: str) -> None:
    name = service(QUIET)
    result = host.run(
        batch(
            host,
            f"select {fmri(name)}",
            "addpg config application",
            f'setprop config/fits = astring: "{fits}"',
            f'setprop config/long = astring: "{too_long}"',
            "addpg never application",
        )
    )
    assert result.status == 1 and "Input string too long, limit 1024" in result.out + result.err
    host.do(f"svcprop -q -c -p config/fits {fmri(name)}")
    for absent in ("config/long", "never"):
        host.fails(f"svcprop -q -c -p {absent} {fmri(name)}")


@illumos
@row("SVCCFG-NAME-01", "configd, rc_check_type_name and rc_check_pgtype_name")
def test_names_of_property_groups_and_properties_follow_the_rule_for_instances(host: Target, service: Make) -> None:
    svccfg = f"svccfg -s {fmri(service(QUIET))}"
    host.do(f"{svccfg} addpg com.example,config application")
    for bad in ("a.b", "1st", "a,b,c", "n" * 121):
        host.fails(f"{svccfg} addpg {bad} application")
        host.fails(f"{svccfg} addpg other {bad}")
        host.fails(f"{svccfg} setprop com.example,config/{bad} = astring: x")


@illumos
@row("SVCCFG-NAME-02", "lscf_instance_import")
def test_a_manifest_with_a_dotted_instance_is_not_imported(host: Target) -> None:
    path = folder("dotted.xml")
    host.put(str(path), manifest("dotted", QUIET + "<instance name='web.ip' enabled='false'/>"))
    try:
        assert "web.ip" in host.fails(f"svccfg import {path}")
        assert "web.ip" not in host.do("svcs -aH -o fmri")
    finally:
        host.run(f"rm {path}; svccfg delete -f svc:/{PREFIX}dotted")


@illumos
@row("SVCCFG-VALUE-09", "libscf, scf_type.c and scf_value_set_from_string")
def test_a_value_outside_its_type_is_refused(host: Target, service: Make) -> None:
    svccfg = f"svccfg -s {fmri(service(QUIET))}"
    host.do(f"{svccfg} addpg config application")
    for kind, good, bad in (
        ("fmri", "svc:/site/a:web,ip", "svc:/site/a:web.ip"),
        ("fmri", "file:///a", "file:a"),
        ("fmri", "svc:/no/name", "svc:/no//name"),
        ("count", 2**64 - 1, 2**64),
        ("integer", 2**63 - 1, 2**63),
        ("net_address_v4", "10.0.0.255/32", "10.0.0.256"),
        ("net_address_v6", "fd00::1", "fd00"),
    ):
        host.do(f"{svccfg} setprop config/{kind} = {kind}: {good}")
        assert (
            host.fails(f"{svccfg} setprop config/{kind} = {kind}: {bad}")
            == f'svccfg: Invalid "{kind}" value "{bad}".\n'
        )


@illumos
@row("SVCS-R-09", "svcs.c, add_restarter; libscf, scf_parse_svc_fmri")
def test_svcs_checks_the_name_of_a_restarter_that_does_not_exist(host: Target) -> None:
    assert host.do(f"svcs -H -R svc:/{PREFIX}ghost:web,ip") == ""
    assert "is invalid" in host.fails(f"svcs -H -R svc:/{PREFIX}ghost:web.ip")


@illumos
@row("STARTD-NEW-01", "graph.c, configure_vertex")
def test_instance_is_managed_once_it_has_general_enabled(host: Target, service: Make) -> None:
    name = service(QUIET)
    new = fmri(name, "new")
    host.do(
        batch(
            host,
            f"select {PREFIX}{name}",
            "add new",
            "select new",
            "addpg general framework",
            "addpg config application",
            "setprop config/when = astring: before",
            "refresh",
        )
    )
    assert host.do(f"svcs -Ho state {new}").strip() in ("-", "uninitialized")
    host.do(f"svccfg -s {new} setprop general/enabled = boolean: false")
    host.until(f'[ "`svcs -Ho state {new}`" = disabled ]')
    host.do(f"svccfg -s {new} setprop config/when = astring: after")
    assert host.do(f"svcprop -p config/when {new}") == "before\n", "its running snapshot was taken then"


@illumos
@row("STARTD-NEW-02", "graph.c, set_dependencies")
def test_new_instance_with_a_partial_dependency_goes_to_maintenance(host: Target, service: Make) -> None:
    name = service(QUIET)
    host.do(
        batch(
            host,
            f"select {PREFIX}{name}",
            "add new",
            "select new",
            "addpg needs dependency",
            "setprop needs/grouping = astring: require_all",
            "addpg general framework",
            "setprop general/enabled = boolean: true",
        )
    )
    host.until(f'[ "`svcs -Ho state {fmri(name, "new")}`" = maintenance ]')


@solaris
@row("STARTD-NEW-03", "svcs(1) of Solaris 11.4, -a")
def test_an_instance_without_general_complete_is_incomplete(host: Target, service: Make) -> None:
    name = service(daemon())
    new = fmri(name, "new")
    host.do(f"svccfg -s {PREFIX}{name} add new")
    if host.run(f"svcprop -q -c -p general/complete {new}").status:  # `add` may set it
        host.do(f"svccfg -s {new} addpg general framework")
        host.do(f"svccfg -s {new} setprop general/enabled = boolean: false")
        assert "incomplete" in host.do(f"svcs -aH -o state,fmri | grep {new}")
        host.fails(f"svcadm enable {new}")
        host.do(f"svccfg -s {new} setprop general/complete = astring: yes")
    host.do(f"svcadm enable {new}")
    host.until(f'[ "`svcs -Ho state {new}`" = online ]')
