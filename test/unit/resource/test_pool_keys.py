"""Encrypted datasets are mounted after a switchover, although an import loads no key and silently skips them."""

from pathlib import Path
from typing import Any

import pytest

from sundog.config.fields import PoolName
from sundog.kinds import Permit
from sundog.resource import zpool
from sundog.resource.parts._pool import pool_keys, pool_mounting
from sundog.system.run import CommandFailed
from unit.scripted import host

POOL = zpool.Params(PoolName("tank"))
PERMIT = Permit(4, False, "first start")
NOTHING = (0, "", "")
#: As in zfs_main.c and zfs_prop.c, a child uses the key of its encryption root.
LOCKED = "tank\tnone\tnone\ntank/db\tunavailable\t{}\ntank/db/log\tunavailable\tnone\ntank/mine\tunavailable\tprompt\n"


def host_with_encrypted_pool(**answers: Any) -> Any:
    return host(
        **{
            "zpool_import": NOTHING,
            "zpool_get": (0, "active\n", ""),
            "zfs_load-key": NOTHING,
            "zpool_list": (0, "no pools available\n", ""),
            "zfs_list -H -r -t filesystem,volume": (0, LOCKED.format("file:///etc/tank.key"), ""),
            "zfs_list": (0, "tank/db\tno\ton\toff\t/sundog-none/db\ntank/mine\tno\ton\toff\t/sundog-none/mine\n", ""),
            "mount": NOTHING,
            "zfs_mount": [NOTHING, (1, "", "cannot mount 'tank/mine': encryption key not loaded\n")],
            **answers,
        }
    )


def test_start_loads_key_files_and_mounts_the_unlocked_datasets(capfd: pytest.CaptureFixture[str]) -> None:
    here, script = host_with_encrypted_pool()
    zpool.start(here, POOL, PERMIT)
    assert [line for line in script.asked if line.startswith(("zfs load", "zfs mount"))] == [
        "zfs load-key tank/db",
        "zfs mount tank/db",
        "zfs mount tank/mine",
    ]
    assert "tank/mine stays locked because its key needs a prompt" in capfd.readouterr().err


def test_a_start_fails_without_a_key_that_it_needs() -> None:
    said = "Key load error: Failed to open key material file: No such file or directory\n"
    here, _ = host_with_encrypted_pool(**{"zfs_load-key": (255, "", said)})
    with pytest.raises(CommandFailed) as failed:
        zpool.start(here, POOL, PERMIT)
    assert "this host needs the key of tank/db, too: file:///etc/tank.key" in str(failed.value)


def test_partly_received_dataset_does_not_fail_the_start() -> None:
    here, _ = host(
        zfs_list=(0, "tank/copy\tno\ton\toff\t/sundog-none/copy\n", ""),
        mount=NOTHING,
        zfs_mount=(
            1,
            "",
            "cannot mount 'tank/copy': Contains partially-completed state from \"zfs receive "
            '-s", which can be resumed with "zfs send -t"\n',
        ),
    )
    pool_mounting.mount_missing(here.run, "tank", ())


def test_preflight_reports_a_missing_key_file(tmp_path: Path) -> None:
    key = tmp_path / "tank.key"
    here, _ = host_with_encrypted_pool(
        **{
            "zfs_list -H -r -t filesystem,volume": (0, LOCKED.format(f"file://{key}"), ""),
            "mount": (0, "rpool/ROOT/be - / zfs - no rw\n", ""),
        }
    )
    known = pool_keys.key_file_identities(here, "tank")
    assert [one.what for one in pool_keys.key_file_problems("tank", known)] == [
        f"this host has no {key}, an encryption key of pool tank"
    ]
    key.write_bytes(bytes(32))
    assert not list(pool_keys.key_file_problems("tank", known))
    assert pool_keys.key_file_identities(host()[0], "tank") == {}


def test_a_standby_with_an_outdated_key_file_is_only_the_last_resort(tmp_path: Path) -> None:
    key = tmp_path / "tank.key"
    here, _ = host_with_encrypted_pool(
        **{
            "zfs_list -H -r -t filesystem,volume": (0, LOCKED.format(f"file://{key}"), ""),
            "mount": (0, "rpool/ROOT/be - / zfs - no rw\n", ""),
        }
    )
    key.write_text("the old passphrase")
    pool_keys.key_file_identities(here, "tank")
    assert not zpool.has_outdated_identities(here, POOL)
    key.write_text("a new passphrase")
    assert zpool.has_outdated_identities(here, POOL)
    known = pool_keys.key_file_identities(here, "tank")
    assert not zpool.has_outdated_identities(here, POOL)

    key.write_text("the old passphrase")
    (problem,) = pool_keys.key_file_problems("tank", known)
    assert (problem.code, problem.is_doubtful) == ("key-unusable", True)
    key.write_text("a new passphrase\n")
    assert not list(pool_keys.key_file_problems("tank", known))
