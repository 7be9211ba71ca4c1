"""The key `zone` of `exec` and `service` resources: its validation, and the states of the zone."""

import os
from types import SimpleNamespace

import pytest

from sundog._interfaces.resource_type import load_type_or_defaults
from sundog.config.load import validate
from sundog.console.builder.field_help import build_form_schema
from sundog.drill import zone_copy
from sundog.kinds import Condition, Permit
from sundog.resource import exec as exec_type
from sundog.resource import parameters, platform_problems, service
from sundog.resource.parts import exec_environment
from sundog.resource.parts.application.shell import ServerAccount, ServerShell
from sundog.resource.parts.exec_in_zone import ZoneCommands
from sundog.solaris import process_contracts
from sundog.solaris.host import Host
from sundog.solaris.zone import service_control
from sundog.system.run import CommandFailed
from unit.scripted import contract, host

TEXT = """cluster: shop
mode: single
scripts: [scripts/app/enter, scripts/app/plain]
groups:
  web:
    resources:
      one: {type: zone, zone: web1, config: native.cfg}
      two: {type: zone, zone: web2, config: BRAND.cfg}
"""
FILES = {
    "native.cfg": "create -b\n",
    "lx.cfg": "create -b\nset brand=lx\n",
    "scripts/app/enter": "#!/bin/sh\nzlogin web1 /opt/app\n",
    "scripts/app/plain": "#!/bin/sh\n# needs no zlogin here\n/opt/app\n",
}
FMRI = "svc:/site/shop:default"
SERVICE = f"type: service, fmri: '{FMRI}'"
COMMAND = "type: exec, start: /opt/app"
INSTANCE = "svc:/system/sundog/resource/exec:web,app"
IN_ZONE = service.Params(FMRI, zone="web1")
NOTHING = (0, "", "")
RUNNING = (0, "4:web1:running:/tank/web1:u:sparse:shared\n", "")
HALTED = (0, "-:web1:installed:/tank/web1:u:sparse:shared\n", "")


def check(*resources, brand="native"):
    lines = "".join(f"      r{number}: {{{keys}}}\n" for number, keys in enumerate(resources))
    return validate(TEXT.replace("BRAND", brand) + lines, name="test", types=parameters(), fetch=FILES.__getitem__)


def states(*names):
    return [(0, f"{name} - {FMRI}\n", "") for name in names]


@pytest.mark.parametrize("keys", [SERVICE, COMMAND])
def test_resource_needs_its_zone_and_solaris(keys):
    cluster = check(f"{keys}, zone: web2").cluster
    added = cluster.groups["web"].resources[-1]
    assert added.needs == ("two",)
    assert any("key zone" in problem.what for problem in platform_problems(added.type, added.params, "linux"))


def test_each_zone_and_the_host_may_have_a_service_of_the_same_name():
    cluster = check(SERVICE, f"{SERVICE}, zone: web1", f"{SERVICE}, zone: web2").cluster
    assert cluster.groups["web"].holds == (f"service {FMRI}", "zone web1", "zone web2")


@pytest.mark.parametrize(
    ("resources", "said"),
    [
        ([f"{SERVICE}, zone: web1"] * 2, "is already used by web.r0"),
        ([f"{COMMAND}, zone: web3"], "which is not in group web"),
        ([f"{SERVICE}, zone: web2"], "whose brand has no SMF"),
        (["type: service, unit: nginx, zone: web1"], "no systemd"),
        (["type: exec, start: scripts/app/plain, zone: web1"], "cannot see the distributed scripts"),
    ],
)
def test_resource_that_cannot_run_in_the_zone_is_refused(resources, said):
    result = check(*resources, brand="lx")
    assert result.cluster is None and said in str(result.problems)


@pytest.mark.parametrize(
    ("keys", "is_warned"),
    [
        ("start: '/usr/sbin/zlogin web1 /opt/app &'", True),
        ("start: /opt/app, probe: '/bin/true;zlogin web1 true'", True),
        ("start: scripts/app/enter", True),
        ("start: scripts/app/plain", False),
        ("start: /opt/no-zlogin --log /var/zlogin.log", False),
    ],
)
def test_command_with_zlogin_is_pointed_to_the_key(keys, is_warned):
    result = check(f"type: exec, {keys}")
    assert result.cluster is not None and ("set the key zone" in str(result.problems)) == is_warned


@pytest.mark.parametrize(("stop", "is_refused"), [("", True), (", stop: /opt/stop", False)])
def test_server_that_nothing_would_end_is_refused(stop, is_refused):
    server = f"type: exec, start: '/usr/sbin/zlogin local /opt/app'{stop}"
    group = f"  app: {{resources: {{app: {{{server}}}}}}}\n"
    text = TEXT.replace("BRAND", "native") + group
    for in_force in (False, True):
        result = validate(text, name="test", types=parameters(), fetch=FILES.__getitem__, in_force=in_force)
        assert (result.cluster is None) == (is_refused and not in_force)


def test_path_in_a_zone_is_not_on_the_hosts_pool_of_that_name():
    assert "does not need it" in str(check("type: zpool, pool: opt", COMMAND).problems)
    assert "does not need it" not in str(check("type: zpool, pool: opt", f"{COMMAND}, zone: web1").problems)


def test_contract_that_a_command_creates_in_the_zone_belongs_to_its_resource(tmp_path, monkeypatch):
    assert process_contracts._EXEC_DIRECTORY == exec_environment.DIRECTORY
    monkeypatch.setattr(exec_environment, "DIRECTORY", str(tmp_path))
    monkeypatch.setattr(process_contracts, "_EXEC_DIRECTORY", str(tmp_path))
    in_zone = (contract(8, INSTANCE, 80) + contract(9, FMRI, 90)).replace("0       process", "4       process")
    _, run = host(ctstat=(0, contract(7, INSTANCE, 70) + in_zone, ""))
    # The root of any zone can give a contract the name of the resource.
    assert process_contracts.list_members(run, INSTANCE) == [70]
    exec_environment.save_zone_id(INSTANCE, 5)
    assert process_contracts.list_members(run, INSTANCE) == [70]
    exec_environment.save_zone_id(INSTANCE, 4)
    assert process_contracts.list_members(run, INSTANCE) == [70, 80]
    assert [process_contracts.list_members(run, FMRI, zone_id) for zone_id in (0, 4, 5)] == [[], [90], []]


def test_command_has_ended_with_the_earlier_boot_of_its_zone(tmp_path, monkeypatch):
    monkeypatch.setattr(exec_environment, "DIRECTORY", str(tmp_path))
    monkeypatch.setattr(exec_type, "own_unit", lambda: INSTANCE)
    exec_environment.save_zone_id(INSTANCE, 3)
    params = exec_type.Params("/opt/up", stop="/opt/down", oneshot="true", zone="web1")
    here, script = host(zoneadm=RUNNING, ctstat=NOTHING)
    here.fmri = INSTANCE
    assert exec_type.probe(here, params).condition is Condition.OFFLINE
    exec_type.stop(here, params)
    assert not any("zlogin" in line for line in script.asked)
    # SMF would not kill what is left in a zone.
    script.answers["ctstat"] = (1, "", "ctstat: failed")
    with pytest.raises(CommandFailed):
        exec_type.stop(here, params)


def test_service_counts_as_stopped_if_its_zone_halts_during_the_stop():
    here, _ = host(zoneadm=[RUNNING, HALTED], svcs=(1, "", "svcs: invalid zone 'web1'"))
    service.stop(here, IN_ZONE)
    assert service.probe(here, IN_ZONE).condition is Condition.UNKNOWN


def test_service_whose_zone_stays_silent_fails_its_stop_and_leaves_the_zone_running(monkeypatch):
    monkeypatch.setattr(service_control, "BOOT_TIMEOUT_S", 0)
    here, script = host(zoneadm_list=RUNNING, zoneadm=NOTHING, svcs=(1, "", "svcs: Could not bind to repository"))
    with pytest.raises(CommandFailed):
        service.stop(here, IN_ZONE)
    assert "zoneadm -z web1 halt" not in script.asked


def test_zone_whose_smf_responds_again_is_not_halted():
    here, script = host(
        zoneadm=RUNNING, svcs=[(1, "", "svcs: Could not bind to repository"), *states("disabled")], ctstat=NOTHING
    )
    service.stop(here, IN_ZONE)
    assert "zoneadm -z web1 halt" not in script.asked


def test_service_that_failed_at_the_zones_boot_is_started_again_and_reported(monkeypatch):
    monkeypatch.setattr(service_control, "wait_for_boot", lambda *_: None)
    here, script = host(
        zoneadm=RUNNING,
        svcs=states("maintenance", "disabled", "online"),
        svcprop=(0, "true\n", ""),
        ctstat=NOTHING,
        zlogin=NOTHING,
    )
    service.start(here, IN_ZONE, Permit(1, False, ""))
    assert [line.split()[4] for line in script.asked if "svcadm" in line] == ["disable", "enable"]
    assert f"zlogin web1 svcadm disable {FMRI}" in service.probe(here, IN_ZONE).warning


def test_the_zones_boot_takes_no_time_from_the_start_of_its_service():
    assert (
        load_type_or_defaults("service").METHOD_TIMEOUTS_S[0]
        > service_control.BOOT_TIMEOUT_S + service.TRANSITION_TIMEOUT_S
    )


def find_forms(schema, key):
    """Yield the fields of each part of the builder's form that has this key."""
    if isinstance(schema, dict) and {key, "needs"} <= set(schema):
        yield schema
    elif isinstance(schema, (dict, list)):
        for child in schema.values() if isinstance(schema, dict) else schema:
            yield from find_forms(child, key)


@pytest.mark.parametrize("key", ["fmri", "pidfile"])
def test_builder_offers_the_key_except_on_linux(key):
    for platform in ("solaris", "linux"):
        field = next(find_forms(build_form_schema(platform), key))["zone"]
        assert field["title"] == "Zone" and bool(field.get("unused")) == (platform == "linux")


def test_scripts_for_a_zone_reach_the_bourne_shell_of_solaris_10_only_as_arguments(tmp_path):
    (tmp_path / "pid").write_text("42\n")
    commands = ZoneCommands(Host(), "web1", None, INSTANCE)
    scripts = []

    def run_script(text, *arguments):
        scripts.append(text)
        return ServerShell(Host()).script(text, *arguments)

    commands._shell = SimpleNamespace(script=run_script)
    commands._log = f"{tmp_path}/log"
    commands._account = ServerAccount("app", os.getuid(), os.getgid(), "", "")
    commands.is_member = lambda pid: False
    assert commands.read_pidfile(f"{tmp_path}/pid").pid == 42
    assert commands._create_log() == f"{tmp_path}/log"
    (tmp_path / "pid").write_text("2147483647\n")
    commands.remove_stale_pidfile(f"{tmp_path}/pid")
    assert os.listdir(tmp_path) == ["log"]
    assert not [text for text in scripts if "$(" in text or "[ -e" in text]


def test_another_zone_cannot_fail_the_drill_of_a_zone(monkeypatch):
    name = zone_copy.copy_name("web1")
    here, script = host(zoneadm=(0, f"3:{name}:running:/drill/web1::ipkg:excl\n", ""))
    script.answers["svcs -Z"] = (0, f"{name} offline\n{name} online\n", "")
    script.answers[f"svcs -z {name}"] = (0, "online\n", "")
    monkeypatch.setattr(service_control, "wait_for_boot", lambda *_: None)
    assert zone_copy.check_copy(here, "web1")


@pytest.mark.parametrize(("delegated", "is_warned"), [("tank/disks/web", True), ("tank", True), ("tank/disks2", False)])
def test_a_zone_that_can_add_disks_to_an_iscsi_target_is_reported(delegated, is_warned, monkeypatch):
    monkeypatch.setitem(FILES, "native.cfg", f"create -b\nadd dataset\nset name={delegated}\nend\n")
    result = check("type: iscsi-target, target: 'iqn.2010-08.org.example:a', volumes_below: tank/disks, access: all")
    assert result.cluster is not None and ("volumes_below overlaps" in str(result.problems)) == is_warned
