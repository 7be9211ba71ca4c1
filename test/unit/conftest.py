"""Keeps unit tests from changing their host: state files go to a temporary directory, and no daemon can reset it."""

import itertools
from collections.abc import Iterator

import pytest

from sundog import platforms
from sundog.daemon import main
from sundog.replication.zfs import hidden_properties
from sundog.resource import _start_marker, nfs_share, zone, zpool
from sundog.resource.parts import _file_comparison, smb_server_state
from sundog.solaris import virtual_machine
from sundog.solaris.net import address_conflicts
from sundog.solaris.storage import pool_disk_cache
from sundog.system import _known_secrets
from unit.replies import checked_replies

_test_numbers = itertools.count()


@pytest.fixture(autouse=True)
def notes(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """Redirect state files and disable the reset. The test's own monkeypatch is not used: it would be undone last."""
    folder = tmp_path_factory.getbasetemp() / "notes"
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(pool_disk_cache, "CACHE_DIRECTORY", str(folder / "pools"))
        patch.setattr(hidden_properties, "DIRECTORY", str(folder / "private" / "properties"))
        patch.setattr(smb_server_state, "DIRECTORY", str(folder / "smb"))
        patch.setattr(_start_marker, "DIRECTORY", str(folder / f"starts{next(_test_numbers)}"))
        patch.setattr(_start_marker, "RECORD_DIRECTORY", str(folder / f"records{next(_test_numbers)}"))
        patch.setattr(zpool, "UNCACHED_DIRECTORY", str(folder / f"uncached{next(_test_numbers)}"))
        patch.setattr(nfs_share, "RESTORED_DIR", str(folder / "nfs"))
        patch.setattr(address_conflicts, "CACHE_DIRECTORY", str(folder / "addresses"))
        patch.setattr(zone, "LOCK_DIR", str(folder.parent))
        patch.setattr(_known_secrets, "DIRECTORY", str(folder / "secrets"))
        patch.setattr(_known_secrets, "_files", {})
        patch.setattr(_known_secrets, "_remembered", {})
        patch.setattr(_file_comparison, "KEY_PATH", __file__)  # any text serves as the cluster key
        patch.setattr(main, "reset_host", lambda how: None)
        patch.setattr(virtual_machine, "SMBIOS", str(folder / "smbios"))  # the tests' own host may be virtual
        patch.setattr(virtual_machine, "VIRTINFO", str(folder / "virtinfo"))
        patch.setattr(virtual_machine, "CPUID", str(folder / "cpuid"))
        patch.setenv(platforms.OVERRIDE_VARIABLE, platforms.SOLARIS.name)  # also on a workstation with systemd
        yield


@pytest.fixture(autouse=True)
def typed_replies() -> Iterator[None]:
    """Every reply of a real coordinator must match its type."""
    with checked_replies():
        yield
