"""Zone files as editors save them, templates, the zonepath's parent, on-demand VNICs, and hosts without svcs -z."""

from pathlib import Path
from typing import Any

import pytest

from sundog.config.fields import ZoneName
from sundog.config.load import validate
from sundog.config.validation_errors import ERROR, RISK, WARNING
from sundog.errors import ConfigProblem
from sundog.kinds import Condition, Permit
from sundog.resource import parameters, vnic, zone
from sundog.resource.parts._zone import host_config, zone_address, zone_file
from sundog.resource.parts._zone.zone_attach import SHORT_PKG_TIMEOUTS
from sundog.resource.parts._zone.zone_file import ZoneFile
from sundog.solaris.zone import zones
from unit.scripted import host
from unit.two_nodes import TWO

ZONE = zone.Params(ZoneName("web1"), ZoneFile("web1.cfg"))
PERMIT = Permit(4, False, "first start")
NOTHING = (0, "", "")
USAGE = (2, "", "svcs: illegal option -- z\nUsage: svcs [-aHpv]\n")
OMNIOS = (0, "omnios-r151054-1a\n", "")
SOLARIS = (0, "11.4.42.111.0\n", "")
ROOT = "rpool/ROOT/be - / zfs - no rw\n"
ON_DEMAND = "create -t sparse\nadd net; set physical=web0; set global-nic=net0; end\n"


@pytest.fixture
def file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setattr(host_config, "CARRIED", str(tmp_path))
    monkeypatch.setattr(zone, "LOCK_DIR", str(tmp_path))
    monkeypatch.setattr(host_config, "CONFIG_COPIES_DIR", str(tmp_path / "configured"))
    for name in ("ATTACH_LOGS", "CONFIGURATIONS", "DOORS"):
        monkeypatch.setattr(zones, name, str(tmp_path))
    (tmp_path / "web1/root").mkdir(parents=True)
    (tmp_path / "web1.cfg").write_text("create -b\n")
    return tmp_path / "web1.cfg"


def host_with_zone(state: str, path: object, brand: str = "sparse", **answers: Any) -> Any:
    return host(
        **{
            "zoneadm_list": (
                0,
                f"{3 if state == 'running' else '-'}:web1:{state}:{path}:u:{brand}:shared\n" if state else "",
                "",
            ),
            "zoneadm": NOTHING,
            "zonecfg": NOTHING,
            "zfs": (1, "", "not a ZFS filesystem\n"),
            "uname": OMNIOS,
            **answers,
        }
    )


def severities(resource: str, text: str = "", in_force: bool = False) -> "list[str]":
    found = validate(
        f"{TWO}groups:\n  g: {{nodes: [n1, n2], resources: {{r: {{{resource}}}}}}}\n",
        name="c.yaml",
        types=parameters(),
        fetch=lambda name: text,
        in_force=in_force,
    )
    line = TWO.count("\n") + 2
    return [one.severity for one in found.problems if one.severity != RISK and one.mark.line == line]


# ---- the zone's file


@pytest.mark.parametrize(
    "saved",
    [
        b"create -b\nset hostid=1",
        b"\xef\xbb\xbfcreate -b\r\nset hostid=1",
        b"create -b\rset hostid=1\r",
        b"create -b\r\nset hostid=1\r\n\x1a",
    ],
)
def test_zonecfg_gets_plain_lines_that_all_end_with_a_newline(file: Path, saved: bytes) -> None:
    file.write_bytes(saved)
    here, script = host_with_zone("configured", file.parent / "web1")
    zone.configure_zone(here, ZONE, None)
    assert Path(script.asked[-1].partition(" -f ")[2]).read_bytes() == b"create -b\nset hostid=1\n"
    assert not zone.has_config_changed(ZONE)


def test_zone_configured_without_its_last_line_is_reconfigured(file: Path) -> None:
    Path(host_config.CONFIG_COPIES_DIR).mkdir()
    for path in (file, Path(host_config.CONFIG_COPIES_DIR, "web1")):
        path.write_text("create -b\nset ip-type=exclusive")
    here, script = host_with_zone("configured", file.parent / "web1")
    zone.start(here, ZONE, PERMIT)
    assert [line.split()[3] for line in script.asked if line.startswith("zonecfg")] == ["delete", "-f"]


def test_an_invisible_character_is_named_unless_it_is_quoted_or_in_a_comment() -> None:
    text = '# a\u00a0b\u2028set autoboot=true\nset bootargs="a\u00a0b"\nset\u00a0hostid=1\r\n'
    assert list(zone_file.invisible_characters(text)) == [(3, "\u00a0")]
    assert not zone_file.sets_autoboot(text)
    assert severities("type: zone, zone: web1, config: web1.cfg", text) == [WARNING, ERROR]


@pytest.mark.parametrize(
    "text",
    [
        "",
        "# to be written\n\n",
        "set zonepath=/tank/web1\n",
        "create -b\nset autoboot=true\n",
        'create -b; set autoboot="true"',
        "<zone name='web1'/>\n",
        "create -b\nadd net\nset physical=net0\n",
    ],
)
def test_check_and_start_refuse_the_same_files_and_a_stored_one_still_loads(file: Path, text: str) -> None:
    resource = "type: zone, zone: web1, config: web1.cfg"
    assert (severities(resource, text), severities(resource, text, in_force=True)) == ([ERROR], [WARNING])
    file.write_text(text)
    here, script = host_with_zone("", "")
    with pytest.raises(ConfigProblem):
        zone.start(here, ZONE, PERMIT)
    assert not any(line.startswith("zonecfg") for line in script.asked)


@pytest.mark.parametrize(
    ("text", "kind"),
    [
        ("create -t sparse", "exclusive"),
        ("create -F -t OMNIlipkg", "exclusive"),
        ('create -t "lx"', "exclusive"),
        ("create -t sparse; set ip-type=shared", "shared"),
        ("create -b; set brand=sparse", "shared"),
        ("create -t site", "exclusive"),
        ("create", "exclusive"),
    ],
)
def test_a_standby_takes_the_ip_type_from_the_template(file: Path, text: str, kind: str) -> None:
    for name in ("site", "SUNWdefault"):
        (file.parent / f"{name}.xml").write_text('<zone name="default" brand="ipkg"\n    ip-type="exclusive">\n</zone>')
    file.write_text(f"{text}\n")
    assert zone.list_provided_objects(host_with_zone("", "")[0], ZONE) == {zone_address.ip_type_key("web1"): kind}


# ---- attach


@pytest.mark.parametrize("brand", ["ipkg", "lipkg", "sparse", "pkgsrc"])
def test_only_an_attach_that_updates_waits_long_for_the_package_servers(file: Path, brand: str) -> None:
    here, script = host_with_zone("configured", file.parent / "web1", brand)
    script.answers["zoneadm -z web1 attach"] = [(1, "", ""), NOTHING]
    zone.start(here, ZONE, PERMIT)
    assert "zoneadm -z web1 attach -u" in script.asked
    assert script.environments == {"zoneadm -z web1 attach": list(SHORT_PKG_TIMEOUTS)}


@pytest.mark.parametrize(
    ("text", "new", "stored"),
    [
        ("create -t sparse; set zonepath=/web1/", [ERROR], [WARNING]),
        ("create -b; set zonepath=/web1", [WARNING], [WARNING]),
        ("create -b; set brand=solaris; set zonepath=/web1", [], []),
        ("create -t sparse; set zonepath=/tank/web1", [], []),
    ],
)
def test_check_refuses_a_zonepath_in_the_root_directory(text: str, new: "list[str]", stored: "list[str]") -> None:
    resource = "type: zone, zone: web1, config: web1.cfg"
    assert (severities(resource, text), severities(resource, text, in_force=True)) == (new, stored)


@pytest.mark.parametrize(
    ("owner_has", "standby_has", "fit"),
    [
        ("rpool/zones", "rpool/zones", True),
        ("rpool/zones", "", False),
        ("local/zones", "", False),
        ("", "", False),
        ("rpool/zones", "rpool/ROOT/be/zones", False),
        ("web", "", True),
        ("moving", "", True),
    ],
)
def test_standby_needs_the_parent_dataset_unless_a_pool_provides_it(
    file: Path, owner_has: str, standby_has: str, fit: bool
) -> None:
    def mounts(parent: str, more: str = "") -> Any:
        return 0, ROOT + (f"{parent} - /zones zfs - no rw\n" if parent else "") + more, ""

    file.write_text("create -b\nset zonepath=/zones/%{zonename}\n")
    owner, _ = host_with_zone(
        "running",
        "/zones/web1",
        "ipkg",
        mount=mounts(owner_has, "web/z - /zones/web1 zfs - no rw\n"),
        svcprop=(0, "svc:/x:y/:properties/sundog/pool astring moving\n", ""),
    )
    standby, _ = host_with_zone("", "", mount=mounts(standby_has))
    assert (zone.preflight(standby, ZONE, zone.read_identities(owner, ZONE)) == []) is fit


def test_solaris_accepts_a_zonepath_in_the_root_directory(file: Path) -> None:
    file.write_text("create -b\nset zonepath=/web1\n")
    assert zone.preflight(host_with_zone("", "", uname=SOLARIS)[0], ZONE) == []
    assert len(zone.preflight(host_with_zone("", "")[0], ZONE)) == 1


# ---- VNICs


@pytest.mark.parametrize("hook", [zone.recover_after_boot, zone.stop, zone.clean_up_standby])
@pytest.mark.parametrize("state", ["", "configured", "installed"])
def test_the_vnic_of_a_zone_that_is_not_up_is_deleted(file: Path, hook: Any, state: str) -> None:
    file.write_text(ON_DEMAND + "add net; set physical=own0; end\n")
    here, script = host_with_zone(state, "/tank/web1", dladm=(0, "web0\nown0\n", ""))
    hook(here, ZONE)
    assert [line for line in script.asked if "delete-vnic" in line] == ["dladm delete-vnic web0"]


@pytest.mark.parametrize("hook", [zone.recover_after_boot, zone.clean_up_standby])
def test_the_vnic_of_a_running_zone_stays(file: Path, hook: Any) -> None:
    file.write_text(ON_DEMAND)
    here, script = host_with_zone("running", "/tank/web1", dladm=(0, "web0\n", ""))
    hook(here, ZONE)
    assert not [line for line in script.asked if "delete-vnic" in line]


def test_a_vnic_that_only_the_hosts_own_configuration_names_is_deleted_too(file: Path) -> None:
    (file.parent / "web1.xml").write_text('<network physical="web0" global-nic="net0"/>')
    here, script = host_with_zone("configured", "/tank/web1", dladm=(0, "web0\n", ""), zonecfg=(0, ON_DEMAND, ""))
    zone.recover_after_boot(here, ZONE)
    assert script.asked[-1] == "dladm delete-vnic web0"


def test_undeletable_vnic_does_not_fail_the_stop_but_fails_preflight(file: Path) -> None:
    file.write_text(ON_DEMAND)
    here, script = host_with_zone("configured", "/tank/web1", dladm=(0, "web0\nnet0\n", ""), ipadm=NOTHING)
    script.answers["dladm delete-vnic"] = (1, "", "dladm: vnic deletion failed: link busy\n")
    zone.stop(here, ZONE)
    assert [one.remedy for one in zone.preflight(here, ZONE)] == ["dladm delete-vnic web0"]


@pytest.mark.parametrize(
    ("create", "interfaces", "fit"),
    [
        ("create -t sparse", "net1:ok", False),
        ("create -t sparse", "net1:down", False),
        ("create -t sparse", "net1:disabled", True),
        ("create -t sparse", "net0:ok", True),
        ("create -b", "net1:ok", True),
    ],
)
def test_standby_that_uses_the_link_of_an_exclusive_ip_zone_is_not_ready(
    file: Path, create: str, interfaces: str, fit: bool
) -> None:
    file.write_text(f"{create}\nadd net; set physical=net1; end\n")
    here, _ = host_with_zone("", "", dladm=(0, "net0\nnet1\n", ""), ipadm=(0, f"{interfaces}\n", ""))
    assert (zone.preflight(here, ZONE) == []) is fit


@pytest.mark.parametrize(("state", "down"), [("up", []), ("down", ["net1"])])
def test_links_down_reports_only_the_zones_links(file: Path, state: str, down: Any) -> None:
    file.write_text("create -b\nadd anet; set lower-link=net1; end\n")
    here, _ = host(dladm=(0, f"net0:phys:down:\nnet1:phys:{state}:\n", ""))
    assert zone.list_down_links(here, ZONE) == down


@pytest.mark.parametrize(("second", "code"), [("up", None), ("down", "no-connection")])
def test_zone_without_any_link_is_unavailable(file: Path, monkeypatch, second: str, code: Any) -> None:
    monkeypatch.setattr(zone, "read_lowered_milestone", lambda *_: "")
    file.write_text("create -b\nadd anet; set lower-link=net0; end\nadd anet; set lower-link=net1; end\n")
    here, script = host_with_zone("running", "/tank/web1", dladm=(0, f"net0:phys:down:\nnet1:phys:{second}:\n", ""))
    state = zone.probe(here, ZONE)
    assert (state.condition, state.unavailable and state.unavailable.code) == (Condition.ONLINE, code)
    script.answers["dladm"] = (1, "", "dladm: out of memory\n")
    assert zone.probe(here, ZONE).condition is Condition.ONLINE


def test_persistent_vnic_is_down_with_the_link_below_it(file: Path) -> None:
    file.write_text("create -b\nset ip-type=exclusive\nadd net; set physical=mail0; end\n")
    here, _ = host(dladm=(0, "net0:phys:down:\nmail0:vnic:up:net0\nwiki0:vnic:up:net0\n", ""))
    assert zone.list_down_links(here, ZONE) == ["mail0"]


@pytest.mark.parametrize(
    "text",
    ["create -b\nadd anet; set lower-link=auto; end", "create -b\nadd anet; end", "create -t SYSdefault", "create"],
)
@pytest.mark.parametrize(
    ("links", "down"),
    [
        ("net0:phys:down: net1:phys:up: net2:phys:down:", ["net0"]),
        ("net0:phys:up: net1:phys:up: net2:phys:down:", []),  # a spare port without a cable
        ("net2:phys:down: net3:phys:unknown: stub0:etherstub:up:", ["net2"]),
        (f"net0:phys:down: net1:phys:up: {ZONE.zone}/net0:vnic:up:net1", []),  # the zone runs on the other link
    ],
)
def test_automatic_lower_link_may_be_any_link_in_use(file: Path, monkeypatch, text: str, links: str, down: Any) -> None:
    monkeypatch.setattr(zone, "is_solaris", lambda _: True)
    file.write_text(text)
    here, _ = host(dladm=(0, links.replace(" ", "\n"), ""), ipadm=(0, "net0:ok\nnet1:ok\nnet2:disabled\n", ""))
    assert zone.list_down_links(here, ZONE) == down


@pytest.mark.parametrize(
    ("text", "is_solaris"),
    [("create", False), ("create -b", True), ("create\nselect anet linkname=net0; set lower-link=net1; end", True)],
)
def test_zone_without_an_automatic_link_ignores_others(file: Path, monkeypatch, text: str, is_solaris: bool) -> None:
    monkeypatch.setattr(zone, "is_solaris", lambda _: is_solaris)
    file.write_text(text)
    here, _ = host(dladm=(0, "net0:phys:down:\nnet1:phys:up:\n", ""), ipadm=(0, "net0:failed\n", ""))
    assert zone.list_down_links(here, ZONE) == []


@pytest.mark.parametrize(("name", "valid"), [("shop01", False), ("shop00", False), ("shop0", True), ("s01p10", True)])
def test_vnic_number_with_leading_zero_is_refused_unless_the_configuration_is_active(name: str, valid: bool) -> None:
    resource = f"type: vnic, vnic: {name}, over: net0"
    assert severities(resource) == ([] if valid else [ERROR])
    assert severities(resource, in_force=True) == ([] if valid else [WARNING])


@pytest.mark.parametrize(("kind", "fit"), [("phys", True), ("aggr", True), ("vnic", False), ("vlan", False)])
def test_vnic_cannot_be_created_over_a_vnic_or_vlan(kind: str, fit: bool) -> None:
    here, _ = host(dladm=(0, f"net0:{kind}:up:\n", ""))
    assert (vnic.preflight(here, vnic.Params(vnic.VnicName("shop0"), vnic.InterfaceName("net0"))) == []) is fit


# ---- Solaris


@pytest.mark.parametrize(
    ("inside", "condition"),
    [
        ((0, "online\n", ""), Condition.ONLINE),
        ((1, "", "svcs: Could not bind\n"), Condition.FAILED),
        ((-9, "", ""), Condition.FAILED),
        (USAGE, Condition.UNKNOWN),
        ((127, "", "not found\n"), Condition.UNKNOWN),
        (NOTHING, Condition.UNKNOWN),
    ],
)
def test_without_svcs_z_the_zone_is_queried_by_zlogin_and_a_usage_error_is_unknown(
    file: Path, inside: Any, condition: Condition
) -> None:
    assert zone.run_secondary_check(host(svcs=USAGE, zlogin=inside)[0], ZONE).condition is condition


def test_without_svcs_z_single_user_mode_is_detected(file: Path) -> None:
    here, script = host_with_zone(
        "running",
        "/tank/web1",
        "solaris",
        svcs=USAGE,
        svcprop=USAGE,
        zlogin=[(0, "disabled\n", ""), (0, "none\n", ""), USAGE],
    )
    assert zone.probe(here, ZONE).condition is Condition.FAILED
    assert zone.probe(here, ZONE).condition is Condition.ONLINE


def test_name_with_a_template_token_of_solaris_is_not_looked_for_on_the_host() -> None:
    text = "".join(
        f"add {kind}\nset {setting}\nend\n"
        for kind, setting in (
            ("net", "physical=net%{id}"),
            ("net", "physical=vnic0"),
            ("device", "match=/dev/lofi/%{id}"),
            ("device", "match=/dev/term/a"),
        )
    )
    assert (zone_file.links(text), zone_file.host_paths(text)) == (["vnic0"], ["/dev/term/a"])
