"""Boots the clone of a zone under another name, with an IP stack of its own and no datalink."""

import os
import re
import zlib
from collections.abc import Iterator

from sundog.drill.clones import clone_name
from sundog.drill.events import NotTried
from sundog.drill.paths import ClonePaths
from sundog.errors import SundogError
from sundog.kinds import Permit
from sundog.messages import msg
from sundog.replication.drill_site import DrillSite
from sundog.replication.planning.names import is_within
from sundog.resource import zone as zone_type
from sundog.resource.parts._zone import host_config, zone_file
from sundog.resource.parts._zone.zone_attach import attach_zone
from sundog.solaris import smf
from sundog.solaris.host import Host
from sundog.solaris.zone import service_control, services, zones
from sundog.solaris.zone._own_state import read_own_state
from sundog.solaris.zone.brands import get_brand
from sundog.system._known_secrets import quote_safely

PERMIT = Permit(0, False, "drill")
#: Any other brand is a virtual machine, or has scripts whose effects are unknown.
BRANDS = ("", "illumos", "ipkg", "lipkg", "lx", "pkgsrc", "solaris", "solaris10", "sparse")
_REPLACED_PROPERTIES = ("autoboot", "brand", "ip-type", "pool", "zonename", "zonepath")
_KEPT_RESOURCES = ("attr", "capped-cpu", "capped-memory", "rctl", "security-flags")
_DROPPED_RESOURCES = ("admin", "anet", "dedicated-cpu", "net", "smf-dependency")


def copy_name(zone: str) -> str:
    return f"drill-{zone[:40]}-{zlib.crc32(zone.encode()):08x}"


def isolate_config(site: DrillSite, paths: ClonePaths, text: str, zonepath: str, brand: str) -> str:
    """Return the zonecfg file of the copy. It uses no template, because one may have a network. Raises NotTried."""
    if brand not in BRANDS:
        raise NotTried(msg("a zone of brand {brand} cannot be isolated", brand=brand))
    lines = [
        "create -b",
        f'set zonepath="{zonepath}"',
        *([f"set brand={brand}"] if brand else []),
    ]
    lines += ["set autoboot=false", "set ip-type=exclusive"]
    subcommands = zone_file.parse_subcommands(text)
    for command, rest in subcommands:
        subject = re.split(r"[\s=]", rest.removeprefix("-F").strip())[0]
        body = list(_read_scope(subcommands)) if command in ("add", "select") else []
        if subject in (*_DROPPED_RESOURCES, *_REPLACED_PROPERTIES) or body[-1:] == ["cancel"]:
            continue
        if command in ("select", "remove"):
            raise NotTried(
                msg(
                    "the zone's file uses '{command} {subject}'; generate it with 'zonecfg export'",
                    command=command,
                    subject=subject,
                )
            )
        if command == "add":
            lines += [f"add {subject}", *_isolate_resource(site, paths, subject, body)]
        elif command in ("set", "clear"):
            lines.append(f"{command} {rest}")
    return "\n".join([*lines, ""])


def _read_scope(subcommands: Iterator[tuple[str, str]]) -> Iterator[str]:
    for command, rest in subcommands:
        yield f"{command} {rest}".strip()
        if command in ("end", "cancel"):
            return


def _isolate_resource(site: DrillSite, paths: ClonePaths, kind: str, body: list[str]) -> list[str]:
    if kind in _KEPT_RESOURCES:
        return body
    properties = dict(zone_file.zone_resources("\n".join([f"add {kind}", *body]))).get(kind, {})
    key = "name" if kind == "dataset" else "special"
    source = properties.get(key, "")
    target = ""
    if kind == "fs" and properties.get("type") == "tmpfs":
        target = source
    elif kind == "fs" and properties.get("type") == "lofs":
        options = {word for line in body if re.match(r"(add|set) options", line) for word in re.findall(r"\w+", line)}
        resolved = paths.resolve(source)
        target = resolved if paths.is_in_clone(resolved) or options & {"ro", "rw"} == {"ro"} else ""
    elif kind in ("dataset", "fs") and is_within(source, site.dataset):
        target = clone_name(site, source)
    if not target:
        described = f"{kind} {source or properties.get('match', '')}".strip()
        raise NotTried(msg("the zone could write outside the clone through its {described}", described=described))
    return [f'set {key}="{target}"' if re.match(rf"set {key}\s*=", line) else line for line in body]


def boot_copy(host: Host, site: DrillSite, paths: ClonePaths, params: zone_type.Params, zonepath: str) -> str:
    """Configure, attach and boot the copy at `zonepath`, which is in the clone. Raises NotTried, SundogError."""
    name = copy_name(params.zone)
    text = host_config.read_config(params) or ""
    existing = zones.list_zones(host.run)
    if name in existing:
        raise SundogError(msg("this host already has a zone {name}", name=name))
    default_brand = existing[params.zone].brand if params.zone in existing else ""
    brand = zone_file.global_properties(text).get("brand", default_brand)
    path = f"{site.directory}/.{name}.cfg"
    with open(path, "x", encoding="utf-8", opener=_open_private) as file:
        file.write(isolate_config(site, paths, text, zonepath, brand))
    zones.configure(host.run, name, path)
    attach_zone(host, name, PERMIT)
    zones.run_zoneadm(host.run, name, "boot", timeout_s=zone_type.BOOT_TIMEOUT_S)
    return msg("zone {zone} has booted as {name}, without a network", zone=params.zone, name=name)


def _open_private(path: str, flags: int) -> int:
    return os.open(path, flags, 0o600)


def check_copy(host: Host, zone: str) -> str:
    """Wait until the copy has started its services. Raises SundogError."""
    name = copy_name(zone)
    listed = zones.list_zones(host.run).get(name)
    if listed is None or listed.state != "running":
        raise SundogError(msg("the copy of zone {zone} has halted", zone=zone))
    if not get_brand(listed.brand).smf:
        return msg("the zone is running")
    service_control.wait_for_boot(host, name)
    state = read_own_state(host.run, name, zone_type.MULTI_USER)
    if state not in (smf.ONLINE, smf.DEGRADED):
        explanation = services.run_inside(host.run, name, smf.SVCS, ["-x"]).out
        raise SundogError(
            msg("the copy of zone {zone} has not reached multi-user", zone=zone), said=quote_safely(explanation)
        )
    return msg("the zone has reached multi-user")


def add_loopback_address(host: Host, zone: str, address: str) -> None:
    """Let the copy's servers bind the service address. If this fails, a server that needs the address says so."""
    words = ["inet6", "addif", f"{address}/128"] if ":" in address else ["addif", f"{address}/32"]
    services.run_inside(host.run, copy_name(zone), "/usr/sbin/ifconfig", ["lo0", *words, "up"])
