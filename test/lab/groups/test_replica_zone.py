"""A zone on a replicated dataset boots on the standby, also after an update that clones and promotes its root."""

import pytest

from lab.replica_site import replica_lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900)]

NET = 142
GROUPS = """  shop:
    nodes: [n1, n2]
    resources:
      data: {type: zfs-replica, dataset: tank/web, max_loss: 5m}
      zone: {type: zone, zone: web, config: web.cfg, needs: [data]}
"""
ZONE = "create -t sparse\nset zonepath=/tank/web\n"
ROOTS = "tank/web/ROOT"
#: What beadm does to a zone's root when it creates and activates a boot environment.
UPDATE = f"""set -e
zfs snapshot {ROOTS}/zbe@update
zfs clone -o canmount=noauto -o mountpoint=legacy {ROOTS}/zbe@update {ROOTS}/zbe-1
for name in parentbe active; do
    zfs set org.opensolaris.libbe:$name=$(zfs get -H -o value org.opensolaris.libbe:$name {ROOTS}/zbe) {ROOTS}/zbe-1
done
zfs set org.opensolaris.libbe:active=off {ROOTS}/zbe
zfs promote {ROOTS}/zbe-1
"""


def test_updated_zone_boots_after_a_takeover_and_moves_back(tmp_path):
    with replica_lab(tmp_path, "rpz", NET, GROUPS, files={"/etc/sundog/web.cfg": ZONE}) as site:
        site.sh(
            "n1",
            "zonecfg -z web -f /etc/sundog/web.cfg && zoneadm -z web install && zoneadm -z web detach && "
            "zonecfg -z web delete -F",
        )
        site.start()
        site.until_in_step("n1")
        site.sh("n1", "zlogin web 'echo old > /etc/release-note'")
        site.sh("n1", UPDATE)
        site.sh("n1", "zoneadm -z web reboot")
        site.until("the zone has rebooted", lambda: root_of_zone(site, "n1") == f"{ROOTS}/zbe-1")
        site.until(
            "the update is written", lambda: site.sh("n1", "zlogin web 'echo new | tee /etc/release-note'", False)
        )
        site.sync("n1")
        site.until_in_step("n1")

        site.lab.kill("n1")
        site.until_owner("n2", "n2")
        assert root_of_zone(site, "n2") == f"{ROOTS}/zbe-1"
        assert site.sh("n2", "zlogin web cat /etc/release-note") == "new\n"
        assert site.sh("n2", f"zfs get -H -o value origin {ROOTS}/zbe").strip() == f"{ROOTS}/zbe-1@update"

        site.sh("n2", "zlogin web 'echo newer > /etc/release-note'")
        site.boot("n1")
        site.move("n2")
        assert site.sh("n1", "zlogin web cat /etc/release-note") == "newer\n"
        assert site.mounts("n2", "tank/web") == []


def root_of_zone(site, node):
    rows = (line.split() for line in site.sh(node, "mount -p").splitlines())
    return next((row[0] for row in rows if row[2] == "/tank/web/root"), "")
