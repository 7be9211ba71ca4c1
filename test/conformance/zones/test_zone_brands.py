"""The behaviour of a zone's brand scripts at attach, halt and detach."""

import re
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from conformance import features
from conformance.rows import illumos, row, solaris
from conformance.target import Target, duration, manifest, method
from conformance.zone import Zone, silent_publisher

ZBE = "org.opensolaris.libbe:parentbe"


class ZoneOnPool(Zone):
    """A zone on a pool of its own, which a second host may see too."""

    def __init__(self, host: Target, name: str) -> None:
        super().__init__(host, name)
        self.path = f"/conf-zp/{name}"

    @property
    def other(self) -> Target:
        second = self.host.second()
        if second is None:
            pytest.skip("there is no second host with the same disks")
        return second

    def on(self, host: Target) -> "ZoneOnPool":
        """Detach the zone, import its pool on the other host, and configure the zone there."""
        self.host.do("zpool export conf-zp")
        host.do("zpool import -o cachefile=none conf-zp")
        there = ZoneOnPool(host, self.name)
        if host.run(f"zoneadm -z {self.name} list").status:
            there.configure()
        return there

    def environments(self) -> int:
        return len(re.findall(r"ROOT/[^/\n]+$", self.host.do("zfs list -H -r -o name conf-zp"), re.M))

    def note(self, text: str) -> None:
        self.host.do(f"echo {text} >> {self.path}/root/root/notes")

    def notes(self) -> "list[str]":
        return self.host.do(f"cat {self.path}/root/root/notes").split()


@contextmanager
def exclusive_net(zone: Zone, properties: str) -> Iterator[None]:
    """Temporarily make the zone exclusive-IP, with one `net`."""
    zone.host.do(f"zonecfg -z {zone.name} 'set ip-type=exclusive; add net; {properties}; end'")
    try:
        yield
    finally:
        zone.rest()
        zone.host.do(f"zonecfg -z {zone.name} 'remove -F net; set ip-type=shared'")


@pytest.fixture
def pooled(host: Target) -> Iterator[ZoneOnPool]:
    if host.spare_disk is None:
        pytest.skip("no disk here may be overwritten (set CONF_DISK to one)")
    zone = ZoneOnPool(host, "conf-pooled")
    host.do(f"zpool create -f -o cachefile=none conf-zp {host.spare_disk}")
    zone.configure()
    zone.adm("install")
    yield zone
    for one in filter(None, (host, host.second())):
        # A halt of a halted zone would leave a zoneadmd behind.
        one.run("zoneadm list | grep conf-pooled && zoneadm -z conf-pooled halt")
        one.run("zoneadm -z conf-pooled detach")
        one.run("zonecfg -z conf-pooled delete -F")
        one.run("zpool destroy -f conf-zp")


@solaris
@row("ZONE-SOLARIS-ATTACH-01", "Creating and Using Oracle Solaris Zones, About Orphaned Zone Boot Environments")
def test_each_host_keeps_its_own_boot_environment_with_stale_data(pooled: ZoneOnPool) -> None:
    pooled.adm("boot")
    pooled.note("first")
    pooled.adm("halt")
    pooled.adm("detach")
    there = pooled.on(pooled.other)
    there.adm("attach")
    there.adm("boot")
    there.note("second")
    there.adm("halt")
    there.adm("detach")
    back = there.on(pooled.host)
    back.adm("attach")
    assert back.notes() == ["first"] and back.environments() == 2


@solaris
@row("ZONE-SOLARIS-ATTACH-02", "the same, attach-last-booted-zbe and deny-zbe-clone")
def test_last_booted_boot_environment_is_attached_unchanged(pooled: ZoneOnPool) -> None:
    zone = pooled
    for number in range(3):
        zone.adm("boot")
        zone.note(str(number))
        zone.adm("halt")
        zone.adm("detach")
        zone = zone.on(zone.other)
        zone.adm("attach -x attach-last-booted-zbe -x deny-zbe-clone")
        assert zone.notes() == [str(n) for n in range(number + 1)] and zone.environments() == 1


@solaris
@row("ZONE-KZ-ATTACH-01", "Creating and Using Oracle Solaris Kernel Zones, Storage Information From Host Data")
def test_kernel_zone_in_use_by_another_host_attaches_only_by_force(host: Target, zone_name: str) -> None:
    other = host.second()
    if other is None or host.spare_disk is None:
        pytest.skip("there is no second host with the same disks")
    host.do(
        f"zonecfg -z {zone_name} 'create -b; set brand=solaris-kz; set zonepath={host.zones}/{zone_name}; "
        f"add device; set storage=dev:{host.spare_disk}; set bootpri=0; end; add keysource; set raw=k1; end'"
    )
    host.do(f"mkdir -p {host.zones}; zoneadm -z {zone_name} install && zoneadm -z {zone_name} boot")
    other.do(f"mkdir -p {host.zones}; chmod 700 {host.zones}")
    other.do(f"zonecfg -z {zone_name} -f -", host.do(f"zonecfg -z {zone_name} export"))
    try:
        assert f"zone {zone_name} is in use by host" in other.fails(f"zoneadm -z {zone_name} attach")
        assert other.do(f"zoneadm -z {zone_name} list -p").split(":")[2] == "unavailable"
        other.do(f"zoneadm -z {zone_name} attach -x force-takeover && zoneadm -z {zone_name} boot")
        host.do(f"zoneadm -z {zone_name} halt")
        assert "in use by host" in host.fails(f"zoneadm -z {zone_name} boot")
    finally:
        for one in (host, other):
            one.run(f"zoneadm -z {zone_name} halt; zoneadm -z {zone_name} uninstall -F")
            one.run(f"zonecfg -z {zone_name} delete -F")


@illumos
@row("ZONE-IPKG-ATTACH-01", "omniosorg/pkg5, ipkg/attach and shared/log.ksh")
def test_reason_for_a_failed_attach_is_only_in_the_log_file(host: Target, zone: Zone) -> None:
    features.require(host, features.IPS, features.OTHER_RELEASE)
    zone.adm("detach")
    host.do(f"cp {zone.path}/root/etc/release /var/tmp/release; echo older > {zone.path}/root/etc/release")
    said = host.run(f"zoneadm -z {zone.name} attach")
    assert (said.status, said.err) == (1, "")
    assert "catalog" in said.out and "-u" not in said.out  # pkg prints its progress even without a terminal
    assert "retry with the -u flag" in host.do(f"cat /var/tmp/{zone.name}.attach_log.*; rm /var/tmp/*.attach_log.*")
    zone.adm("attach -u")


@illumos
@row("ZONE-IPKG-ATTACH-02", "omniosorg/pkg5, ipkg/attach: pkg goes to no earlier version")
def test_zone_with_newer_packages_than_the_host_is_not_attached(host: Target, zone: Zone) -> None:
    features.require(host, features.IPS, features.OTHER_RELEASE)
    zone.adm("detach")
    release = f"{zone.path}/root/etc/release"
    host.do(f"cp {release} /var/tmp/release; sed 's/r151/r951/' /var/tmp/release > {release}")
    zone.fails("attach")
    zone.fails("attach -u")
    host.do(f"cp /var/tmp/release {release}; rm -f /var/tmp/*.attach_log.*")
    zone.adm("attach")


@illumos
@row("ZONE-IPKG-ATTACH-03", "omniosorg/pkg5, ipkg/attach: get_zonepath_ds of the parent directory")
def test_zone_whose_parent_directory_is_not_a_dataset_is_not_attached(host: Target, pooled: ZoneOnPool) -> None:
    pooled.adm("detach")
    dataset = f"conf-zp/{pooled.name}"
    path = "/conf-zp/plain/zone"
    host.do(
        f"zfs unmount {dataset}/ROOT/zbe && zfs set mountpoint={path} {dataset} && "
        f"zfs set mountpoint={path}/root {dataset}/ROOT/zbe && zfs mount -a && "
        f"zonecfg -z {pooled.name} set zonepath={path}"
    )
    pooled.fails("attach")
    log = host.do(f"cat /var/tmp/{pooled.name}.attach_log.*; rm /var/tmp/{pooled.name}.attach_log.*")
    assert "The parent directory of the zonepath must be a ZFS dataset" in log


@illumos
@row("ZONE-IPKG-INSTALL-01", "omniosorg/pkg5, ipkg/common.ksh: create_active_ds")
def test_a_zone_is_not_installed_in_a_plain_directory(host: Target, pooled: ZoneOnPool, zone_name: str) -> None:
    host.do(f"mkdir /conf-zp/plain && zonecfg -z {zone_name} 'create -b; set zonepath=/conf-zp/plain/zone'")
    said = host.run(f"zoneadm -z {zone_name} install")
    assert said.status != 0 and "the zonepath must be a ZFS dataset" in said.out + said.err


@illumos
@row("ZONE-IPKG-ATTACH-04", "omniosorg/pkg5, ipkg/attach: copy-publishers-from; pkg(1), PKG_CLIENT_MAX_TIMEOUT")
def test_an_attach_waits_for_a_package_server_that_does_not_answer(
    lone: Target, host: Target, zones_dataset: None
) -> None:
    features.require(host, features.IPS)
    zone = Zone(lone, "conf-refresh")
    zone.configure()
    zone.adm("install")
    try:
        zone.adm("detach")
        with silent_publisher(lone.do) as requests:
            lone.do(f"PKG_CLIENT_MAX_TIMEOUT=2 PKG_CLIENT_LOWSPEED_TIMEOUT=1 zoneadm -z {zone.name} attach")
            lone.until(f"[ `wc -l < {requests}` = 2 ]")
    finally:
        lone.run(f"zoneadm -z {zone.name} uninstall -F; zonecfg -z {zone.name} delete -F")


@illumos
@row("ZONE-VNIC-01", "omniosorg/pkg5, shared/vnic.ksh")
def test_the_brand_makes_the_vnic_of_a_global_nic_and_deletes_it_at_a_halt(host: Target, zone: Zone) -> None:
    features.require(host, features.GLOBAL_NIC)
    over = host.do("dladm show-phys -p -o link | head -1").strip()
    with exclusive_net(zone, f"set physical=confz0; set global-nic={over}"):
        zone.adm("boot")
        assert host.do("dladm show-link -p -o class,over confz0") == f"vnic:{over}\n"
        assert "set mac-addr=2:8:20:" in host.do(f"zonecfg -z {zone.name} export").replace('"', "")
        zone.adm("halt")
        host.fails("dladm show-link confz0")


@illumos
@row("ZONE-LINK-01", "vplat.c, configure_exclusive_network_interfaces and add_datalink")
def test_a_zone_does_not_boot_if_its_link_is_missing_or_has_an_ip_interface(host: Target, zone: Zone) -> None:
    over = host.do("dladm show-phys -p -o link | head -1").strip()
    with exclusive_net(zone, "set physical=confz1"):
        assert "failed to add network device" in zone.fails("boot")
        host.do(f"dladm create-vnic -t -l {over} confz1 && ifconfig confz1 plumb")
        try:
            assert "used in the global zone" in zone.fails("boot") and zone.state() == "installed"
        finally:
            host.do("ifconfig confz1 unplumb; dladm delete-vnic -t confz1")


@solaris
@row("ZONE-KZ-STATE-01", "Creating and Using Oracle Solaris Kernel Zones, Kernel Zone Auxiliary States")
def test_list_has_a_column_for_auxiliary_states(host: Target) -> None:
    rows = [line.split() for line in host.do("zoneadm list -s").splitlines()]
    assert rows[:2] == [["NAME", "STATUS", "AUXILIARY", "STATE"], ["global", "running"]]


@solaris
@row("ZONE-KZ-KEY-01", "Creating and Using Oracle Solaris Kernel Zones, Host Data and Host ID: keysource")
def test_kernel_zone_does_not_attach_with_a_different_key(host: Target, zone_name: str) -> None:
    other = host.second()
    if other is None or host.spare_disk is None:
        pytest.skip("there is no second host with the same disks")
    text = (
        f"create -b; set brand=solaris-kz; set zonepath={host.zones}/{zone_name}; add device; "
        f"set storage=dev:{host.spare_disk}; set bootpri=0; end; add keysource; set raw=k1; end"
    )
    host.do(f"mkdir -p {host.zones}; zonecfg -z {zone_name} '{text}' && zoneadm -z {zone_name} install")
    other.do(f"mkdir -p {host.zones}; chmod 700 {host.zones}; zonecfg -z {zone_name} '{text.replace('k1', 'k2')}'")
    try:
        host.do(f"zoneadm -z {zone_name} detach")
        other.fails(f"zoneadm -z {zone_name} attach")
        other.fails(f"zoneadm -z {zone_name} attach -x force-takeover")
        host.do(f"zoneadm -z {zone_name} attach")
    finally:
        for one in (host, other):
            one.run(f"zoneadm -z {zone_name} uninstall -F; zonecfg -z {zone_name} delete -F")


@illumos
@row("ZONE-IPKG-DETACH-01", "omniosorg/pkg5, ipkg/detach")
def test_detach_removes_the_linked_image_data(host: Target, zone: Zone) -> None:
    features.require(host, features.IPS)
    host.do(f"test -d {zone.path}/root/var/pkg/linked")
    zone.adm("detach")
    host.fails(f"test -e {zone.path}/root/var/pkg/linked")


@illumos
@row("ZONE-SPARSE-ATTACH-02", "omniosorg/pkg5: sparse/common.ksh, sparse/attach, sparse/detach")
def test_a_sparse_zone_attaches_only_if_its_brands_datasets_are_not_zoned(pooled: ZoneOnPool, zone_name: str) -> None:
    host = pooled.host
    features.require(host, features.IPS)
    sparse = ZoneOnPool(host, zone_name)
    root = f"conf-zp/{zone_name}/ROOT/zbe"
    try:
        host.do(f"zonecfg -z {zone_name} 'create -b; set brand=sparse; set zonepath={sparse.path}'")
        sparse.adm("install")
        sparse.adm("detach")
        assert host.do(f"zfs get -H -o source mountpoint {root}/svc {root}/fm").split() == ["local", "local"]
        host.do(f"zfs set zoned=on {root}/svc")
        sparse.fails("attach")
        host.do(f"zfs inherit zoned {root}/svc")
        sparse.adm("attach")
    finally:
        host.run(f"zoneadm -z {zone_name} uninstall -F; zonecfg -z {zone_name} delete -F")
        host.run(f"rm -f /var/tmp/{zone_name}.attach_log.*")


@illumos
@row("ZONE-IPKG-UNINSTALL-01", "omniosorg/pkg5: ipkg/uninstall; shared/uninstall.ksh, destroy_zone_datasets")
def test_uninstall_keeps_the_roots_of_other_boot_environments(pooled: ZoneOnPool) -> None:
    features.require(pooled.host, features.IPS)
    roots = f"conf-zp/{pooled.name}/ROOT"
    pooled.host.do(f"zfs create -o canmount=noauto -o {ZBE}=conf-earlier {roots}/zbe-1")
    pooled.adm("uninstall -F")
    assert pooled.host.do(f"zfs list -H -o name -r {roots}").split() == [roots, f"{roots}/zbe-1"]


@illumos
@row("ZONE-SPARSE-ATTACH-01", "omniosorg/pkg5: sparse/detach; client.py, copy_publishers_from; common.py, pubcheck")
def test_linked_image_data_keeps_a_sparse_zone_with_its_own_publisher_from_attaching(
    host: Target, zone_name: str
) -> None:
    features.require(host, features.IPS)
    sparse = Zone(host, zone_name)
    image = f"{sparse.path}/root"
    add = "set-publisher --no-refresh -g http://127.0.0.1:1/"
    host.do(f"pkg {add} conf-extra")
    try:
        host.do(f"zonecfg -z {zone_name} 'create -b; set brand=sparse; set zonepath={sparse.path}'")
        sparse.adm("install")
        host.do(f"pkg -R {image} {add} conf-own")
        sparse.adm("detach")
        host.do(f"test -d {image}/var/pkg/linked")
        for attach in ("attach", "attach -u"):
            assert "publisher configuration" not in sparse.fails(attach)
            log = host.do(f"cat /var/tmp/{zone_name}.attach_log.*; rm /var/tmp/{zone_name}.attach_log.*")
            assert "Invalid child image publisher configuration" in log
        assert host.do(f"pkg -R {image} publisher -H").splitlines()[1].split()[0] == "conf-own"
        host.do(f"rm -r {image}/var/pkg/linked")
        sparse.adm("attach")
    finally:
        host.run(f"zoneadm -z {zone_name} uninstall -F; zonecfg -z {zone_name} delete -F")
        host.run("pkg unset-publisher conf-extra")


@illumos
@row("ZONE-HALT-LAST-01", "zoneadmd.c, zone_halt and zone_wait_shutdown")
def test_halt_waits_for_the_poststate_script_and_shutdown_does_not(pooled: ZoneOnPool) -> None:
    pooled.adm("boot")
    pooled.wait_for_smf()
    pooled.adm("shutdown")
    assert pooled.state() == "installed"
    pooled.adm("halt")
    pooled.adm("detach")


@illumos
@row("ZONE-SHUTDOWN-TWICE-01", "zoneadmd.c, zone_graceful_shutdown")
def test_second_shutdown_is_refused_while_the_first_is_in_progress(host: Target, zone: Zone) -> None:
    zone.adm("boot")
    host.until(f'[ "`svcs -z {zone.name} -Ho state milestone/multi-user-server`" = online ]')
    mark = "/root/conf-stopping"
    slow = "svc:/site/conf-slow:default"
    stop = method("stop", f"sh -c 'touch {mark}; while test -e {mark}; do sleep 0.1; done'")
    host.put(
        f"{zone.path}/root/root/conf-slow.xml",
        manifest("slow", method("start", ":true") + stop + duration("transient"), enabled=False),
    )
    host.do(f"zlogin {zone.name} 'svccfg import /root/conf-slow.xml && svcadm enable -st {slow}'")
    host.do(f"zoneadm -z {zone.name} shutdown > /dev/null 2>&1 &")
    try:
        host.until(f"test -e {zone.path}/root{mark}")
        assert "shutdown already in progress" in zone.fails("shutdown")
    finally:
        host.run(f"rm {zone.path}/root{mark}")
    host.until(f"zoneadm -z {zone.name} list -p | grep :installed:")


@illumos
@row("ZONE-BHYVE-HALT-01", "omniosorg/pkg5, bhyve/support: it waits 1800 s")
def test_a_halt_waits_for_a_virtual_machine_that_hangs_until_its_process_is_killed(
    host: Target, zone_name: str
) -> None:
    features.require(host, features.brand("bhyve"), features.HANGING_GUEST)
    host.do(f"zonecfg -z {zone_name} 'create -b; set brand=bhyve; set zonepath={host.zones}/{zone_name}'")
    host.do(
        f"zoneadm -z {zone_name} install && touch {host.zones}/{zone_name}/root/etc/hangs && "
        f"zoneadm -z {zone_name} boot"
    )
    try:
        host.do(f"zoneadm -z {zone_name} halt & sleep 1; kill -0 $! && pkill -KILL -z {zone_name} bhyve; wait $!")
        assert host.do(f"zoneadm -z {zone_name} list -p").split(":")[2] == "installed"
    finally:
        host.run(f"pkill -KILL -z {zone_name} bhyve; zoneadm -z {zone_name} uninstall -F")


@illumos
@row("ZONE-SHUTDOWN-TIME-01", "zoneadmd.c, zone_wait_shutdown")
def test_a_shutdown_waits_only_for_the_stop_timeout_of_the_zones_service(lone: Target, host: Target) -> None:
    features.require(host, features.brand("bhyve"), features.HANGING_GUEST)
    zone = Zone(lone, "conf-hangs")
    set_timeout = "svccfg -s system/zones setprop stop/timeout_seconds = {} && svcadm refresh system/zones"
    lone.do(f"zonecfg -z {zone.name} 'create -b; set brand=bhyve; set zonepath={zone.path}'")
    try:
        lone.do(f"zoneadm -z {zone.name} install && touch {zone.path}/root/etc/hangs && {set_timeout.format(1)}")
        zone.adm("boot")
        assert "unable to shutdown zone" in lone.fails(f"timeout 60 zoneadm -z {zone.name} shutdown")
    finally:
        lone.do(set_timeout.format(100))
        lone.run(
            f"pkill -KILL -z {zone.name} bhyve; zoneadm -z {zone.name} halt; zoneadm -z {zone.name} uninstall -F; "
            f"zonecfg -z {zone.name} delete -F"
        )
