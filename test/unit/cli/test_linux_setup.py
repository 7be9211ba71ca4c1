"""`sundog init --single`, `--as-witness` and `check` where Linux differs. test/lab/linux/test_install.py runs them."""

import json
import os
import subprocess
import sys
import time
from pathlib import Path
from types import SimpleNamespace

import pytest

from sundog import platforms
from sundog.cli import apply, check, init
from sundog.cli.main import run
from sundog.config.load import validate
from sundog.errors import SundogError
from sundog.joining import host_discovery, witness_init
from sundog.joining.node_paths import NodePaths
from sundog.joining.single_init import TEMPLATE, ensure_single_config
from sundog.linux import (
    addresses,
    installation,
    mounts,
    python_environment,
    service_commands,
    service_units,
    unit_files,
)
from sundog.linux.service_units import COORDINATOR, WITNESS
from sundog.resource import parameters
from sundog.system.run import run as run_command

CLUSTER = """cluster: shop
key_file: /etc/sundog/key
nodes: {n1: {addresses: [10.0.0.1]}, n2: {addresses: [10.0.0.2]}}
links: {lan: {type: lan, network: 10.0.0.0/24}}
fence:
  n1: [{type: ipmi, address: 10.9.0.1, user: sundog, password_file: /etc/sundog/bmc}]
  n2: [{type: ipmi, address: 10.9.0.2, user: sundog, password_file: /etc/sundog/bmc}]
groups:
  db:
    nodes: [n1, n2]
    resources:
      data: {type: zpool, pool: tank}
      logs: {type: zpool, pool: logs}
      server: {type: exec, start: /opt/db/start}
monitors:
  hardware: {type: faults}
"""
NO_COORDINATOR = SimpleNamespace(running=lambda: None)


@pytest.fixture(autouse=True)
def places(tmp_path, monkeypatch):
    found = NodePaths(str(tmp_path / "etc"), str(tmp_path / "var"))
    monkeypatch.setenv(platforms.OVERRIDE_VARIABLE, "linux")
    monkeypatch.setattr(init, "PLACES", found)
    monkeypatch.setattr(installation, "SYSTEMD_RUNS", str(tmp_path / "no-systemd"))
    monkeypatch.setattr(unit_files, "UNIT_DIRECTORY", str(tmp_path))
    return found


@pytest.fixture
def sundog(tmp_path, capsys):
    def call(*words):
        status = run(["--control", str(tmp_path / "control"), *map(str, words), "--json"])
        return status, json.loads(capsys.readouterr().out)

    return call


def test_check_names_each_type_that_linux_lacks_and_keeps_its_exit_status(sundog, tmp_path, monkeypatch):
    file = tmp_path / "cluster.yaml"
    file.write_text(CLUSTER)
    status, answer = sundog("check", file)
    assert status == 0 and [text.split(";")[0] for text in answer["unsupported"]] == [
        "cluster mode needs Solaris or illumos",
        "db.data, db.logs: type zpool is not available on Linux",
        "monitor hardware: monitor type faults needs Solaris or illumos",
        "n1, n2: fence type ipmi is not available on Linux",
    ]
    monkeypatch.setenv(platforms.OVERRIDE_VARIABLE, "solaris")
    assert sundog("check", file)[1]["unsupported"] == []


def test_check_validates_the_settings_of_a_pacemaker_agent(sundog, tmp_path, monkeypatch):
    file = tmp_path / "pacemaker.yaml"
    monkeypatch.setattr(check, "PACEMAKER_FILE", str(file))
    monkeypatch.setattr(check, "ACTIVE_CONFIG", str(tmp_path / "cluster.yaml"))
    file.write_text("cluster: legacy\n")
    assert sundog("check")[0] == sundog("check", file)[0] == 0
    file.write_text("cluster: legacy\nalert: {}\n")
    status, answer = sundog("check")
    assert status == 2 and "alert" in answer["problems"][0]["text"]


def test_apply_installs_nothing_on_the_host_of_a_stopped_pacemaker_agent(sundog, tmp_path, monkeypatch):
    file = tmp_path / "single.yaml"
    file.write_text("cluster: web1\nmode: single\n")
    monkeypatch.setattr(apply, "DIRECTORY", str(tmp_path / "etc"))
    monkeypatch.setattr(apply, "PACEMAKER_FILE", str(file))
    status, answer = sundog("apply", file, "--into", tmp_path / "etc")
    assert status == 1 and "Pacemaker agent" in answer["error"] and not (tmp_path / "etc").exists()


def test_a_pacemaker_node_is_not_told_to_run_in_single_mode(sundog, tmp_path, monkeypatch):
    monkeypatch.setattr(service_commands, "PACEMAKER_CIB", str(tmp_path))
    assert "init --pacemaker" in platforms.current().commands.describe_start(False)


@pytest.mark.parametrize("file_age_s, restarted", [(0, ("sundog-console.service",)), (7200, ())])
def test_the_console_is_restarted_if_its_settings_are_newer(tmp_path, monkeypatch, file_age_s, restarted):
    file = tmp_path / "console.yaml"
    file.touch()
    os.utime(file, (0, time.time() - file_age_s))
    monkeypatch.setattr(installation, "CONSOLE_SETTINGS", str(file))
    monkeypatch.setattr(python_environment, "require_readable_by", lambda user: None)
    monkeypatch.setattr(installation, "install_service", lambda run, unit: installation.ServiceChanges())
    started_us = int((time.monotonic() - 3600) * 1e6)
    monkeypatch.setattr(installation, "run_systemctl", lambda *words, **options: f"{started_us}\n")
    assert installation.install_console(run_command).restarted == restarted


def test_a_damaged_witness_key_is_to_be_fetched_again_and_not_made_up(tmp_path):
    (tmp_path / "key").touch(0o600)
    with pytest.raises(SundogError) as error:
        witness_init.install_key(str(tmp_path / "key"), str(tmp_path / "copy"))
    assert "sundog key witness" in error.value.remedy


def test_a_clusters_file_can_still_be_installed_into_an_image_of_another_host(sundog, tmp_path):
    (tmp_path / "cluster.yaml").write_text(CLUSTER)
    assert sundog("apply", tmp_path / "cluster.yaml", "--into", tmp_path / "image")[0] == 0


@pytest.mark.parametrize("words", ["--single", "--as-witness --name shop --key k"])
def test_a_host_without_systemd_is_refused_before_anything_is_written(sundog, places, words):
    status, answer = sundog("init", *words.split())
    assert (status, answer["code"], answer["changed"]) == (1, "no-service-manager", False)
    assert not Path(places.etc).exists()


@pytest.mark.parametrize(
    "words",
    [
        "--single --as-witness",
        "--single --link 10.0.0.0/24",
        "--single --key k",
        "--name shop --console",
        "--as-witness",
        "--as-witness --name shop",
        "--as-witness --name shop --key k --listen here",
    ],
)
def test_options_of_another_kind_of_host_are_a_usage_error(sundog, words):
    status, answer = sundog("init", *words.split())
    assert (status, answer["code"]) == (2, "usage")


def test_the_first_configuration_is_kept_and_its_examples_are_valid(places):
    assert ensure_single_config("no", places, NO_COORDINATOR).is_new  # YAML would read the name as false
    again = ensure_single_config(None, places, NO_COORDINATOR)
    assert (again.cluster.name, again.is_new) == ("no", False)
    with pytest.raises(SundogError, match="set up as no already"):
        ensure_single_config("other", places, NO_COORDINATOR)
    lines = TEMPLATE.format(name="web1").splitlines()[2:]
    text = "\n".join(line if line[:3].rstrip() != "#" and line.startswith("# ") else line.lstrip("#") for line in lines)
    assert list(validate(text, name="x", types=parameters(), fetch=str).cluster.groups) == ["web"]


def test_a_clusters_configuration_is_not_replaced(places):
    Path(places.etc).mkdir()
    Path(places.file).write_text(CLUSTER)
    with pytest.raises(SundogError, match="cluster mode needs"):
        ensure_single_config(None, places, NO_COORDINATOR)
    assert Path(places.file).read_text() == CLUSTER


def test_an_operators_unit_file_and_a_masked_unit_are_left_alone(tmp_path):
    (tmp_path / WITNESS.name).write_text("[Service]\nUser=sundog\n")
    (tmp_path / COORDINATOR.name).symlink_to("/dev/null")
    for unit, words in ((WITNESS, "was not written by"), (COORDINATOR, "is masked")):
        with pytest.raises(SundogError, match=words):
            unit_files.write_units(None, (service_units.MONITOR, unit))
    assert not (tmp_path / service_units.MONITOR.name).exists()


def test_the_path_of_the_environment_stays_one_word_in_a_unit(monkeypatch):
    monkeypatch.setattr(sys, "prefix", "/opt/my 100%")
    monkeypatch.setattr(sys, "executable", "/opt/my 100%/bin/python")
    lines = service_units.render_unit(COORDINATOR, "f").splitlines()
    assert 'ExecStart="/opt/my 100%%/bin/python" -I -m sundog.daemon.start' in lines
    assert 'RequiresMountsFor="/opt/my 100%%" /var/sundog' in lines


def test_an_installation_that_isolated_python_does_not_find_is_refused(monkeypatch, tmp_path):
    monkeypatch.setattr(python_environment, "PACKAGE", tmp_path / ".local/sundog")
    with pytest.raises(SundogError, match="pip install --user"):
        python_environment.require_usable(run_command)


@pytest.mark.parametrize(
    "own, given, result",
    [
        (["10.0.0.9"], None, "10.0.0.9:3122"),
        (["fd00::9"], None, "[fd00::9]:3122"),
        (["10.0.0.9", "fd00::9"], "[fd00:0::9]:4000", "[fd00:0::9]:4000"),
        (["10.0.0.9"], "0.0.0.0", "0.0.0.0:3122"),
        (["10.0.0.9", "fd00::9"], None, "several addresses"),
        (["10.0.0.9"], "10.0.0.8", "does not have the address 10.0.0.8"),
    ],
)
def test_a_witness_listens_on_an_address_of_its_host(monkeypatch, own, given, result):
    monkeypatch.setattr(host_discovery, "find_all_addresses", lambda run: own)
    try:
        chosen = witness_init.choose_listen(None, given and witness_init.parse_listen(given))
    except SundogError as error:
        chosen = error.what
    assert result in chosen


@pytest.mark.full
def test_netifaces_and_ip_list_the_same_addresses():
    # Other interfaces come and go with the labs of other tests.
    (loopback,) = json.loads(subprocess.check_output(["ip", "-json", "address", "show", "lo"]))
    expected = {("lo", entry["local"], entry["prefixlen"]) for entry in loopback["addr_info"]}
    listed = addresses.LinuxAddresses().list_addresses(run_command)
    assert expected and {tuple(entry) for entry in listed if entry.interface == "lo"} == expected


def test_a_backup_opens_no_file_on_a_file_server(monkeypatch, tmp_path):
    table = "/dev/sda1 / ext4 rw 0 0\n/dev/sda2 /opt xfs rw 0 0\nnas:/a /opt/my\\040nas nfs4 rw 0 0\n"
    (tmp_path / "mounts").write_text(table)
    monkeypatch.setattr(mounts, "MOUNTS", str(tmp_path / "mounts"))
    local = ["/etc/start", "/opt/start", "/opt/my nas2/start"]
    assert mounts.local_paths([*local, "/opt/my nas/start"]) == local
