"""Records on the owner which OS release, host paths and datalinks a zone needs, and checks them on standbys."""

import os
from collections.abc import Iterator, Mapping, Sequence

from sundog._cautions import after_drain
from sundog.errors import SundogError
from sundog.kinds import Problem, accept
from sundog.messages import msg
from sundog.platforms._ratings import NextStart, rate
from sundog.platforms.problems import CodedProblem
from sundog.resource.parts import _link_comparison
from sundog.resource.parts._zone import guest_files, zone_file, zone_update, zonepath_parent
from sundog.resource.parts._zone.zone_attach import has_files
from sundog.resource.parts.local_storage import local_paths
from sundog.solaris import os_release
from sundog.solaris.host import Host
from sundog.solaris.net import dladm, ipadm
from sundog.solaris.net._link_layout import LinkLayout
from sundog.solaris.storage import mnttab, zfs
from sundog.solaris.zone import _core_packages
from sundog.solaris.zone.brands import get_brand
from sundog.solaris.zone.zones import Zone

ANY_RELEASE = "-"  # the zone's packages do not depend on the host's release
MAX_PATHS = 8  # limited because the paths are stored in the ledger


def describe_requirements(host: Host, zone: Zone, text: str) -> str:
    """Return the zone's requirements as one line. Raises CommandFailed.

    The line has the release, paths and datasets, and then the links, files and core packages.
    """
    rules = get_brand(zone.brand)
    version = os_release.read_release(host.run) if rules.packaged else ANY_RELEASE
    # The zonepath itself is local only by mistake, or if each host has its own copy.
    paths = [*([zone.path] if rules.files else []), *_list_given_paths(text)]
    has_own_parent = zonepath_parent.is_checked_by(zone.brand) and zonepath_parent.is_parent_local(host, zone.path)
    parent = [zonepath_parent.parent_directory(zone.path)] if has_own_parent else []
    needs = dict.fromkeys([*parent, *local_paths(host, paths), *local_datasets(host, zone_file.datasets(text))])
    links = _link_comparison.describe_links(LinkLayout(host.run), zone_file.links(text))
    named_files = _list_guest_files(text)
    local_files = local_paths(host, [file.path for file in named_files])
    files = guest_files.describe_files(file for file in named_files if file.path in local_files)
    packages = _core_packages.read_record(zone.path).split() if zone_update.is_updated_by_host(zone.brand) else []
    return " ".join([version, *[name for name in needs if " " not in name][:MAX_PATHS], *links, *files, *packages])


def _list_guest_files(text: str) -> list[guest_files.GuestFile]:
    is_guest = zone_file.global_properties(text).get("brand") == "bhyve"
    return guest_files.list_guest_files(zone_file.zone_resources(text)) if is_guest else []


def _list_given_paths(text: str) -> list[str]:
    guest_paths = [file.path for file in _list_guest_files(text)]
    paths = zone_file.host_paths(text)
    return [path for path in paths if paths.count(path) > guest_paths.count(path)]


def local_datasets(host: Host, names: Sequence[str]) -> list[str]:
    """Return the datasets that are in the host's root pool, which never moves with a group."""
    root = (
        next((mount.source for mount in mnttab.list_mounts(host.run) if mount.place == "/" and mount.kind == "zfs"), "")
        if names
        else ""
    )
    return [name for name in names if root and name.partition("/")[0] == root.partition("/")[0]]


def requirement_problems(host: Host, name: str, known: Mapping[str, str], text: str) -> Iterator[Problem]:
    """Yield the recorded requirements that this host does not meet and the zone's file still names.

    Raises CommandFailed.
    """
    wanted, _, rest = known.get(identity_key(name), "").partition(" ")
    if wanted not in ("", ANY_RELEASE):
        yield from _compare_versions(host, name, wanted, rest)
    paths = zone_file.host_paths(text)
    datasets = zone_file.datasets(text)
    zonepath = zone_file.zonepath(name, text)
    for path in rest.split():
        if path == zonepath and not has_files(path):
            yield CodedProblem(
                "zone-unusable",
                msg(
                    "zone {name} is at {path}, on the local disks of its owner, and cannot move to this host",
                    name=name,
                    path=path,
                ),
                msg("move it to the group's pool, and correct its file; see docs/guide/protect-a-zone.md"),
            )
        elif path in paths and not os.path.exists(path) or path in datasets and not zfs.has_dataset(host.run, path):
            yield CodedProblem(
                "file-missing",
                msg("zone {name} uses {path}, which does not exist on this host", name=name, path=path),
                msg("create it here as well, or keep it on the group's pool"),
            )
    yield from guest_files.compare_files(name, _list_guest_files(text), rest)
    links = [link_name for link_name in dict.fromkeys(zone_file.links(text)) if link_key(link_name) not in known]
    yield from missing_link_problems(host, name, links, known)
    layout = LinkLayout(host.run)
    for record in (candidate for candidate in _link_comparison.parse_records(rest).values() if candidate.name in links):
        addresses = _list_addresses(text, record.name)
        yield from _link_comparison.compare_link(layout, record, msg("zone {name}", name=name), addresses)
    yield from used_link_problems(
        host, name, [link_name for link_name in zone_file.exclusive_links(text) if link_key(link_name) not in known]
    )


def _compare_versions(host: Host, name: str, release: str, records: str) -> Iterator[Problem]:
    """Compare the zone's packages with this host's. No attach downgrades the core packages."""
    local_release = os_release.read_release(host.run)
    in_zone = next((word for word in records.split() if word.startswith(f"{_core_packages.BASE_PACKAGE}@")), "")
    on_host = ""
    try:
        on_host = _core_packages.list_on_host(host.run)[_core_packages.BASE_PACKAGE] if in_zone else ""
    except SundogError as error:  # the host's other problems still count
        yield CodedProblem("not-checked", error.what, error.remedy, is_doubtful=True)
    is_later_release = os_release.is_later(release, local_release)
    if is_later_release or on_host and _core_packages.rank_version(in_zone) > _core_packages.rank_version(on_host):
        yield CodedProblem(
            "installation-differs",
            msg(
                "zone {name} has the packages of {wanted}, and this host is older: {local_release}",
                name=name,
                wanted=release if is_later_release else in_zone,
                local_release=local_release if is_later_release else on_host,
            ),
            msg("update this host, because a zone cannot be downgraded; to try anyway: {command}", command=accept()),
            # Within a release the attach accepts the zone, and trying its libc on this kernel is better than no start.
            is_doubtful=not is_later_release,
        )
    elif os_release.is_later(local_release, release):
        yield CodedProblem(
            "installation-differs",
            msg(
                "this host has a later release than zone {name}, whose start here would need the package servers, and "
                "could not be undone",
                name=name,
            ),
            msg("update the other nodes too"),
            is_latent=True,
        )


def _list_addresses(text: str, link_name: str) -> list[str]:
    """Return the addresses that the zone's file gives it directly on a link of the host."""
    nets = [entry for kind, entry in zone_file.zone_resources(text) if kind == "net" and not entry.get("vlan-id")]
    return [
        entry.get("allowed-address") or entry.get("address", "")
        for entry in nets
        if link_name == (entry.get("global-nic") or entry.get("physical"))
    ]


def parent_problem(host: Host, name: str, known: Mapping[str, str], text: str) -> Problem | None:
    """Return a problem if the attach would refuse the parent of the zonepath here. Raises CommandFailed.

    A standby cannot see what the pool will mount. The parent is therefore checked only if the owner has reported it as
    local, if the pool is imported here, or if it is the root directory.
    """
    zonepath = zone_file.zonepath(name, text)
    if not zonepath.startswith("/"):
        return None
    parent = zonepath_parent.parent_directory(zonepath)
    if parent != "/" and parent not in known.get(identity_key(name), "").split() and not has_files(zonepath):
        return None
    # A file that names no brand gets the host's default.
    brand_name = zone_file.global_properties(text).get("brand") or (
        "solaris" if os_release.is_solaris(host.run) else "ipkg"
    )
    return (
        zonepath_parent.check_local_parent(host, name, zonepath) if zonepath_parent.is_checked_by(brand_name) else None
    )


def missing_link_problems(
    host: Host, name: str, wanted: Sequence[str], known: Mapping[str, str] = {}, is_shared_ip: bool = False
) -> Iterator[Problem]:
    """Yield a problem for each of these datalinks that is missing. Raises CommandFailed.

    Interfaces count too, because an IPMP group has no datalink. A shared-IP zone boots without a missing interface
    (vplat.c, configure_one_interface).
    """
    existing = {*dladm.list_datalinks(host.run), *ipadm.list_interfaces(host.run)} if wanted else set()
    records = _link_comparison.parse_records(known.get(identity_key(name), ""))
    for link_name in wanted:
        if link_name not in existing:
            record = records.get(link_name)
            command = _link_comparison.advise_creation(LinkLayout(host.run), record) if record else ""
            yield rate(
                CodedProblem(
                    "link-missing",
                    msg(
                        "zone {name} uses link {link_name}, which does not exist on this host",
                        name=name,
                        link_name=link_name,
                    ),
                    command
                    or msg(
                        "list the links with 'dladm show-link'; if it is a VNIC: dladm create-vnic -l LINK {link_name}",
                        link_name=link_name,
                    ),
                ),
                NextStart.MAY_FAIL if is_shared_ip else NextStart.FAILS_HERE,
            )


def used_link_problems(host: Host, name: str, borrowed: Sequence[str]) -> Iterator[Problem]:
    """Yield a problem for each datalink with an IP interface, which keeps the zone from booting (vplat.c).

    Raises CommandFailed.
    """
    interfaces = ipadm.list_interfaces(host.run) if borrowed else {}
    for link_name in borrowed:
        if interfaces.get(link_name, "disabled") != "disabled":
            yield CodedProblem(
                "network-unusable",
                msg(
                    "zone {name} needs link {link_name} for itself, and this host has an IP interface on it",
                    name=name,
                    link_name=link_name,
                ),
                after_drain(
                    msg(
                        "give the zone a VNIC over {link_name}; or, if the host does not need it: ipadm delete-ip "
                        "{link_name}",
                        link_name=link_name,
                    )
                ),
            )


def identity_key(name: str) -> str:
    """Return the zone's key among the group's resource identities."""
    return f"zone {name}"


def link_key(name: str) -> str:
    """Return the key of a datalink in the result of `list_provided_objects`."""
    return f"link {name}"
