"""The failures of resources are translated completely, and no stored key depends on the wording of a message."""

from types import SimpleNamespace

import pytest

from sundog import resource
from sundog.messages import join, msg
from sundog.method_args import build_params
from sundog.resource import oracle, zpool
from sundog.resource.parts import exec_shell, mount_operations, pending_update, pidfile
from sundog.resource.parts._pool import pool_keys
from sundog.resource.parts.application.server_log import explain_from_output
from unit.readiness_checks import run_preflight
from unit.scripted import host
from unit.untranslated import untranslated

POOL = build_params(zpool.Params, {"pool": "tank"})


def test_missing_mount():
    here, _ = host(mount=(0, "", ""))
    assert untranslated(mount_operations.check_mount(here, "/dev/disk", "/data").detail) == "dev disk data"


def test_output_of_df_is_an_argument():
    here, _ = host(mount=(0, "/dev/disk - /data ufs - no rw\n", ""), df=(1, "", "write error\n"))
    detail = mount_operations.check_mount(here, "/dev/disk", "/data").detail
    assert detail.arguments == {"mountpoint": "/data", "output": "write error"}


@pytest.mark.parametrize("status", [1, -9, None])
def test_failed_command(status):
    assert untranslated(exec_shell.make_command_error("start", "/bin/app", status, 60, "").what) == "bin app"


def test_missing_pid_file(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    error = pidfile.not_written_error("app", pidfile.read_pidfile("app"), False, "svcs")
    assert untranslated(str(error)) == "app svcs"


def test_preflight_puts_the_group_into_a_command(monkeypatch):
    monkeypatch.setattr(resource, "platform_problems", lambda *_: [zpool.wrong_guid_error(POOL, "1", "2")])
    group = SimpleNamespace(name="shop", resources=[SimpleNamespace(name="data", type="zpool", params=POOL)])
    [finding] = run_preflight(host()[0], group)
    assert untranslated(finding.advice) == "tank sundog group accept shop"


def test_oracle_translates_its_title_but_not_the_name_of_its_files():
    params = build_params(oracle.Params, {"home": "/u01", "sid": "SHOP", "listener": "FRONT"})
    server = oracle.OracleServer(None, params)
    error = explain_from_output(server, join(" ", (server.title, msg("has failed"))), "ORA-01102: cannot mount", "")
    assert untranslated(str(error)) == "Oracle SHOP FRONT ORA cannot mount"
    assert (type(server.subject), server.subject) == (str, "instance SHOP and listener FRONT")


def test_ledger_keys_are_no_messages():
    keys = [zpool.identity_key(POOL), pool_keys.identity_key("tank"), pool_keys.identity_key("tank/a")]
    assert keys == ["pool tank", "program keys of pool tank", "program keys of dataset tank/a"]
    assert set(map(type, keys)) == {str}


@pytest.fixture
def pending(tmp_path, monkeypatch):
    monkeypatch.setattr(pending_update, "DIRECTORY", str(tmp_path))
    update = pending_update.PendingUpdate("shop")
    update.create(msg("refused: {output}", output="x" * 9000))
    return update


def test_long_reason_of_a_pending_update_is_cut(pending):
    assert pending.read_reason() == "refused: ".ljust(1000, "x")


def test_reason_of_a_pending_update_keeps_its_id(pending):
    pending.set_reason(msg("refused: {output}", output="NOTAUTH"))
    assert untranslated(pending.read_reason()) == "NOTAUTH"
