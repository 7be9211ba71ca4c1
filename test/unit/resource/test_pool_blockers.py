"""Conditions that keep a pool from moving: served volumes, a shared spare, and a newer pool version."""

import re

import pytest

from sundog.config.fields import PoolName
from sundog.resource import zpool
from sundog.resource.parts import stop_blockers
from sundog.solaris.storage import comstar
from sundog.solaris.storage.zpool import PoolBusy, parse_pools
from unit.scripted import host

POOL = zpool.Params(PoolName("tank"))
#: The format of show_import in zpool_main.c.
LISTED = """   pool: {}
     id: {}
  state: ONLINE
 action: The pool can be imported using its name or numeric identifier.
 config:

\t{}        ONLINE
\t  c0t1d0    ONLINE
\tspares
\t  c0t9d0
"""


def test_pool_that_shares_a_spare_fails_preflight() -> None:
    text = LISTED.format("tank", 1, "tank") + LISTED.format("db", 2, "db")
    assert [(one.disks, one.spares) for one in parse_pools(text)] == [(("c0t1d0",), ("c0t9d0",))] * 2
    assert "disk c0t9d0 is a spare of pool tank and of pool db" in str(
        zpool.listing_problems(POOL, parse_pools(text), "")[0]
    )
    assert zpool.listing_problems(POOL, parse_pools(text)[:1], "") == []
    behind = parse_pools(text + "\tlogs\t\n\t  c0t3d0    ONLINE\n")[1]
    assert (behind.disks, behind.spares) == (("c0t1d0", "c0t3d0"), ("c0t9d0",))


@pytest.mark.parametrize(
    "status",
    [
        "status: The pool uses the following feature(s) not supported on this "
        "system:\n\tcom.delphix:log_spacemap (Log)\n",
        "status: The pool can only be accessed in read-only mode on this system. It\n\tcannot be accessed in "
        "read-write\n",
        " status: The pool is formatted using an incompatible version.\n",
    ],
)
def test_upgraded_pool_fails_preflight_on_older_hosts(status: str) -> None:
    text = LISTED.format("tank", 1, "tank").replace("  state: ONLINE\n", f"  state: UNAVAIL\n{status}")
    assert "upgraded, and the ZFS of this host is too old" in str(
        zpool.listing_problems(POOL, parse_pools(text), "")[0]
    )


def test_served_volume_is_listed_with_the_command_that_releases_it(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(comstar, "STMFADM", "/bin/sh")
    said = "".join(
        f"LU Name: 600144F0{number}\n    Operational Status: Online\n"
        f"    Alias             : /dev/zvol/rdsk/{volume}\n    Data File         : /dev/zvol/rdsk/{volume}\n"
        for number, volume in enumerate(("tank/a", "tanker/b"))
    )
    here, script = host()
    script.answers = {"sh list-lu -v": (0, said, "")}
    assert stop_blockers.blocking_volumes(here, "tank", everybody=True) == [
        "tank/a is served as logical unit 600144F00 (to disconnect its initiators: stmfadm delete-lu -k 600144F00)"
    ]


def test_export_has_a_long_timeout_and_explains_a_shared_spare() -> None:
    said = (
        "cannot export 'tank': one or more vdevs are in use\nuse '-f' to override the following errors:\n"
        "'tank' has an active shared spare which could be used by other pools once 'tank' is exported.\n"
    )
    here, script = host(zpool_export=(1, "", said))
    with pytest.raises(PoolBusy, match=re.escape("uses a spare that another pool has too")):
        zpool.zpool.export_pool(here.run, "tank", timeout_s=1)
    assert zpool.EXPORT_TIMEOUT_S > 500
