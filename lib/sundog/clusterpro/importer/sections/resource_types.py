"""Converts the parameters of each resource type."""

import ipaddress
from collections.abc import Callable, Mapping
from typing import NamedTuple

from sundog.clusterpro.importer.draft import PLACEHOLDER, STEP, TODO, Draft
from sundog.clusterpro.importer.elements import Element, KeyPath
from sundog.clusterpro.importer.scripts import convert_script
from sundog.clusterpro.importer.sections.devices import convert_device
from sundog.clusterpro.importer.sections.groups import ImportedGroup
from sundog.clusterpro.importer.sections.networks import NetworkPlan, parse_address
from sundog.config.fields import ZoneName, quoted
from sundog.messages import msg

DEFAULT_SCRIPT_TIMEOUT_S = 1800
MAX_SCRIPT_TIMEOUT_S = 12 * 3600
CLUSTERPRO = "clusterpro"
_SOLARIS_FILE_SYSTEMS = ("ufs", "pcfs", "hsfs", "udfs", "vxfs")
_REPLICA = (
    msg("Sundog does not mirror a block device"),
    msg(
        "copy the data to a ZFS dataset, and use the type zfs-replica, which replicates asynchronously; or use "
        "a zpool that mirrors two shared disks"
    ),
)
_UNSUPPORTED = {
    "md": _REPLICA,
    "hd": _REPLICA,
    "vip": (
        msg("Sundog does not announce routes by RIP"),
        msg("use a floating-ip, or the type hostname across networks"),
    ),
}


class ResourceJob(NamedTuple):
    """One resource to convert. `path` is its place in cluster.yaml."""

    draft: Draft
    element: Element
    path: KeyPath
    group: ImportedGroup
    plan: NetworkPlan

    def parameter(self, *paths: str) -> Element:
        return self.element.child(*(f"parameters/{path}" for path in paths))

    def key(self, name: str) -> KeyPath:
        return (*self.path, name)

    def set(self, name: str, value: object) -> None:
        self.draft.set(self.key(name), value)

    def leave_to_person(self, text: str, action: str) -> None:
        """Keep the resource with an invalid type, so that its group cannot start without it."""
        self.set("type", PLACEHOLDER)
        self.draft.add_todo("unsupported-resource", self.element, self.path, text, action)

    def mark_unsupported(self, paths: str, text: str, action: str = "") -> None:
        for path in paths.split():
            self.parameter(path).mark_unsupported(text, action)


def convert_parameters(job: ResourceJob) -> None:
    if job.element.tag in _CONVERTERS:
        _CONVERTERS[job.element.tag](job)
    else:
        unknown = (
            msg("Sundog has no resource type for {type}", type=quoted(job.element.tag)),
            msg("use an exec resource, or remove it"),
        )
        job.leave_to_person(*_UNSUPPORTED.get(job.element.tag, unknown))


def _convert_floating_ip(job: ResourceJob) -> None:
    """The address has the form ADDRESS[/PREFIX][%INTERFACE]."""
    element = job.parameter("ip")
    path = job.key("address")
    job.set("type", "floating-ip")
    text, _, interface = element.text.partition("%")
    address = parse_address(text.partition("/")[0])
    try:
        given = ipaddress.ip_interface(text).network if "/" in text else None
    except ValueError:
        address = given = None
    if address is None:
        job.set("address", PLACEHOLDER)
        problem = (
            msg("{value} is not an IP address", value=quoted(element.text))
            if element.text
            else msg("clp.conf gives no address")
        )
        job.draft.add_todo("missing-value", element, path, problem, msg("write the address with its prefix length"))
        return
    network = job.plan.find_network([address])
    job.draft.set(path, f"{address}/{(given or network).prefixlen}", element)
    element.mark_carried(path)
    if given is None:
        job.plan.note_if_assumed(network, element, path)
    job.plan.add_service_network(network, element, job.group.servers)
    if any(PLACEHOLDER in node["addresses"] for node in job.draft.get(("nodes",), {}).values()):
        job.draft.follow_up_errors.append(path)
    if interface:
        job.draft.set(job.key("interface"), interface, element)
    job.mark_unsupported("ping arp ifconfig", msg("the kernel detects duplicates, and announces the address"))
    job.mark_unsupported("monmii", msg("the health check always tests the link"))


def _convert_volume_manager(job: ResourceJob) -> None:
    kind = job.parameter("type")
    is_solaris = job.draft.root.child("all/serveros").text.lower() != "linux"
    if kind.text.lower() not in ("zfspool", "zpool", "zfs") and (kind.text or not is_solaris):
        action = msg("move the data to a ZFS pool and use the type zpool, or import the volumes with an exec resource")
        job.leave_to_person(
            msg("Sundog does not manage volume groups of type {type}", type=quoted(kind.text or "lvm")), action
        )
        return
    job.set("type", "zpool")
    kind.mark_carried(job.key("type"))
    job.draft.copy_required(job.parameter("devname"), job.key("pool"), msg("the pool's name"))
    job.mark_unsupported(
        "zfspool import export", msg("Sundog forces an import only after the old owner has lost its lease")
    )


def _convert_disk(job: ResourceJob) -> None:
    kind, system, device = job.parameter("disktype"), job.parameter("fs"), job.parameter("device")
    if kind.text == "raw":
        job.leave_to_person(
            msg("a raw disk needs no mount on Solaris"), msg("remove the resource, and the 'needs' that name it")
        )
        return
    kind.mark_carried(job.key("type"))
    options = job.parameter("mount/option")
    if system.text.lower() == "zfs":
        _convert_dataset(job)
    else:
        job.set("type", "filesystem")
        job.draft.set(job.key("device"), convert_device(job.draft, device, job.key("device"), is_raw=False), device)
        if system.text.lower() in (*_SOLARIS_FILE_SYSTEMS, ""):
            job.draft.set(job.key("fstype"), system.text.lower() or "ufs")
            system.mark_carried(job.key("fstype"))
        else:
            job.set("fstype", PLACEHOLDER)
            text = msg("Solaris cannot mount {type}", type=quoted(system.text))
            action = msg("copy the data to a ZFS pool and use the type zpool, or to UFS")
            job.draft.add_todo("foreign-file-system", system, job.key("fstype"), text, action)
        job.draft.copy_text(options, job.key("options"))
        job.parameter("rawdevice").mark_changed(job.key("device"), msg("Sundog derives the raw device"))
        job.mark_unsupported(
            "fsck mount/action",
            msg("fsck runs when the file system is unclean, and makes only safe repairs"),
            msg("set 'repair: all' for the effect of fsck -y"),
        )
    _convert_mount(job)


def _convert_dataset(job: ResourceJob) -> None:
    job.set("type", "dataset")
    job.draft.copy_required(job.parameter("device"), job.key("dataset"), msg("the dataset's name"))
    text = msg("Sundog sets the dataset's properties mountpoint and canmount")
    job.parameter("fs").mark_changed(job.key("type"), text, msg("note their values now, for the way back"))
    job.mark_unsupported(
        "mount/option", msg("a dataset takes its options from its properties"), msg("set them with 'zfs set'")
    )


def _convert_mount(job: ResourceJob) -> None:
    point = job.parameter("mount/point")
    job.draft.copy_required(point, job.key("mountpoint"), msg("the mount point"))
    if point.text.rstrip("/"):
        job.set("mountpoint", point.text.rstrip("/"))
    timings = "mount/timeout mount/retry umount/timeout umount/retry umount/interval"
    for path in timings.split():
        job.draft.read_number(job.parameter(path), 0)
    job.mark_unsupported(timings, msg("Sundog has its own timeouts and retries for mounts"))
    job.mark_unsupported(
        "umount/action", msg("a planned stop kills no process that keeps a file system busy"), msg("end it in stop.sh")
    )


def _convert_nas(job: ResourceJob) -> None:
    """No published source confirms the names of the server and the share."""
    server, share = job.parameter("servername", "server", "nasserver"), job.parameter("sharename", "share", "path")
    system = job.parameter("fs")
    if not system.text.lower().startswith("nfs") and system.text:
        job.leave_to_person(
            msg("Sundog mounts only NFS, not {type}", type=quoted(system.text)),
            msg("mount it with an exec resource"),
        )
        return
    job.set("type", "nas")
    system.mark_carried(job.key("type"))
    if server.text and share.text:
        host = f"[{server.text}]" if ":" in server.text else server.text
        job.draft.set(job.key("source"), f"{host}:{share.text}", share)
        server.mark_carried(job.key("source"))
        share.mark_carried(job.key("source"))
    else:
        job.draft.copy_required(job.parameter("device"), job.key("source"), msg("the NFS server and its path"))
    job.draft.copy_text(job.parameter("mount/option"), job.key("options"))
    _convert_mount(job)


def _convert_virtual_machine(job: ResourceJob) -> None:
    """On Linux the types 0 to 2 are hypervisors. Any other virtual machine is taken to be a zone."""
    kind, name = job.parameter("vmtype"), job.parameter("vmname")
    is_linux = job.draft.root.child("all/serveros").text.lower() == "linux"
    if (is_linux and kind.text in ("", "0", "1", "2")) or ZoneName.objection(name.text):
        job.leave_to_person(
            msg("the virtual machine is not a zone"), msg("make it a zone, or start it with an exec resource")
        )
        return
    job.set("type", "zone")
    kind.mark_changed(
        job.key("type"), msg("the virtual machine is taken to be a zone"), msg("check with 'zoneadm list -cv'")
    )
    job.draft.copy_text(name, job.key("zone"))
    file = f"zones/{name.text}.cfg"
    job.set("config", file)
    commands = job.draft.options.export_zone(name.text)
    if commands:
        job.draft.files[file] = commands.encode()
        text = msg("Check that no node boots the zone by itself")
        job.draft.add_note(STEP, "zone-autoboot", name, (), text, f"zonecfg -z {name.text} info autoboot")
    else:
        text = msg("clp.conf does not hold the configuration of zone {zone}", zone=name.text)
        action = msg(
            "on a server that has the zone, run 'zonecfg -z {zone} export > {file}'", zone=name.text, file=file
        )
        job.draft.add_note(TODO, "zone-config", name, job.key("config"), text, action)
    job.mark_unsupported("vmconfigpath uuid libpath", msg("the zone's file describes the zone"))
    job.mark_unsupported("reqtimeout starttimeout stoptimeout", msg("the zone's brand determines its timeouts"))


def _convert_dynamic_dns(job: ResourceJob) -> None:
    """No published source confirms these parameter names."""
    job.set("type", "hostname")
    job.draft.copy_required(job.parameter("ddnsname", "hostname", "name"), job.key("name"), msg("the DNS name"))
    job.draft.copy_required(
        job.parameter("dnsserver", "ddnsserver", "server"), job.key("server"), msg("the name server")
    )
    job.draft.copy_text(job.parameter("ip"), job.key("address"))
    port = job.parameter("port")
    if job.draft.read_number(port, 53) == 53:
        port.mark_carried(job.path)
    else:
        job.draft.add_todo(
            "dns-port", port, job.path, msg("Sundog sends updates to port 53"), msg("serve updates on that port")
        )


def _convert_exec(job: ResourceJob) -> None:
    draft = job.draft
    job.set("type", "exec")
    folders = (f"{job.group.element.key}/{job.element.key}", f"{job.group.name}/{job.path[-1]}")
    for key, tag in (("start", "act"), ("stop", "deact")):
        element = job.parameter(f"{tag}/path")
        if element.text:
            convert_script(draft, element, job.key(key), *folders)
        elif key == "start":
            draft.copy_required(element, job.key(key), msg("the start script"))
        else:
            element.mark_carried(job.path, msg("there is no stop script"))
    job.set("environment", CLUSTERPRO)
    sync = job.parameter("act/sync")
    if not draft.read_switch(sync, True):
        job.set("background", True)
        job.set("oneshot", True)  # only a PID monitor makes the script's exit a failure
    sync.mark_carried(job.key("background"))
    sync = job.parameter("deact/sync")
    if draft.read_switch(sync, True):
        sync.mark_carried(job.key("stop"))
    else:
        sync.mark_changed(
            job.key("stop"), msg("Sundog waits for the stop script, so that no group is active on two nodes")
        )
    for key, tag in (("timeout", "start"), ("stop_timeout", "stop")):
        draft.copy_seconds(
            job.parameter(f"timeout/{tag}"), job.key(key), DEFAULT_SCRIPT_TIMEOUT_S, 1, MAX_SCRIPT_TIMEOUT_S
        )
    for tag in ("act/postrunothers", "deact/prerunothers"):
        switch = job.parameter(tag)
        if draft.read_switch(switch, False):
            text = msg("Sundog runs no script on the standby nodes")
            draft.add_todo(
                "standby-script", switch, job.path, text, msg("have the script reach them itself, or do without")
            )
        else:
            switch.mark_carried(job.path)
    job.mark_unsupported("timeout/startothers timeout/stopothers", msg("Sundog runs no script on the standby nodes"))
    job.parameter("userlog").mark_changed(
        job.path, msg("the output goes to the SMF log"), msg("find it with 'svcs -L'")
    )
    job.mark_unsupported("logrotate", msg("logadm rotates the SMF logs"))


_CONVERTERS: Mapping[str, Callable[[ResourceJob], None]] = {
    "fip": _convert_floating_ip,
    "volmgr": _convert_volume_manager,
    "disk": _convert_disk,
    "nas": _convert_nas,
    "vm": _convert_virtual_machine,
    "ddns": _convert_dynamic_dns,
    "exec": _convert_exec,
}
