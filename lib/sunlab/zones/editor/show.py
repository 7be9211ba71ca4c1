"""Formats the output of `zonecfg info` and `zonecfg export`.

The formats come from zonecfg.c, and for Solaris 11.4 from recorded sessions.
"""

from __future__ import annotations

from sunlab.platform import here
from sunlab.zones import schema
from sunlab.zones.config import ZoneConfig, ZoneResource

#: The order of resources in `info`. A resource control that has an alias is shown as that alias.
INFO_ORDER = (
    "fs",
    "net",
    "anet",
    "device",
    "dedicated-cpu",
    "capped-cpu",
    "capped-memory",
    "attr",
    "dataset",
    "admin",
    "rctl",
    "smf-dependency",
    "keysource",
)
EXPORT_ORDER = (
    "fs",
    "net",
    "anet",
    "device",
    "capped-memory",
    "rctl",
    "attr",
    "dataset",
    "dedicated-cpu",
    "admin",
    "smf-dependency",
    "keysource",
)
#: Default values that Solaris 11.4 shows only with -a.
HIDDEN_DEFAULTS = {
    "net": {"configure-allowed-address": "true"},
    "anet": {"lower-link": "auto", "link-protection": "mac-nospoof", "mac-address": "auto"},
}
SCALED = ("zone.max-shm-memory", "zone.max-swap", "zone.max-locked-memory")


def quote_for_export(value: str) -> str:
    return f'"{value}"' if set(value) & set(' \t;"=[](),') or value.startswith("#") else value


def quote_for_info(value: str) -> str:
    """Quote a value as quoteit() does: only if it contains a space."""
    return f'"{value}"' if " " in value else value


class InfoFormatter:
    """Formats `zonecfg info`.

    `everything` selects the full output: `info` on illumos, or `info -a` on Solaris 11.4. `numbered` numbers the
    resources, as in an interactive session.
    """

    def __init__(self, zone: str, config: ZoneConfig, everything: bool, numbered: bool = False) -> None:
        self.zone = zone
        self.config = config
        self.everything = everything
        self.numbered = numbered

    def all(self) -> list[str]:
        lines = [f"zonename: {self.zone}"]
        for name in schema.scalars():
            if self.everything or name == "brand" or self.config.get(name) not in ("", schema.defaults().get(name)):
                lines += self.scalar(name)
        for alias in schema.ALIASES:
            lines += self.alias(alias)
        for kind in INFO_ORDER:
            lines += self.resources(kind, {})
        return lines

    def scalar(self, name: str) -> list[str]:
        if name == "zonepath" and not self.config.get(name):
            return ["zonepath not specified"] if here().anet else ["zonepath: "]
        value = self.config.path(self.zone) if name == "zonepath" else self.config.get(name)
        return [f"{name}: {value}"]

    def alias(self, alias: str) -> list[str]:
        control = self.config.find_rctl(schema.ALIASES[alias])
        if control is None or not control.values:
            return []
        return [f"[{alias}: {format_limit(control)}]"]

    def resources(self, kind: str, pairs: dict[str, str]) -> list[str]:
        if kind in ("capped-memory", "capped-cpu"):
            return self.capped(kind)
        matching = [resource for resource in self.config.resources_of_kind(kind) if resource.matches(pairs)]
        if pairs and not matching:
            return [f"No such {kind} resource."]
        lines = []
        for number, resource in enumerate(matching):
            lines += [f"{kind} {number}:" if self.numbered and here().anet else f"{kind}:", *self.properties(resource)]
        return lines

    def properties(self, resource: ZoneResource) -> list[str]:
        kind = schema.kinds()[resource.kind]
        lines = []
        for name in kind.properties:
            value = resource.get(name)
            if value:
                if self.everything or HIDDEN_DEFAULTS.get(resource.kind, {}).get(name) != value:
                    lines.append(f"\t{name}: {quote_for_info(value)}")
            elif self.everything and resource.kind != "dedicated-cpu" and name not in schema.ON_DEMAND:
                lines.append(f"\t{name} not specified")
        if resource.kind == "fs":
            options = ",".join(f'"{option}"' if "=" in option else option for option in resource.values)
            lines += [f"\toptions: [{options}]"] if options or self.everything else []
        lines += [f"\tvalue: {value}" for value in resource.values if resource.kind == "rctl"]
        return lines

    def capped(self, kind: str) -> list[str]:
        """Format capped-memory or capped-cpu.

        Apart from the physical memory cap, their values are stored as resource controls.
        """
        lines = [
            f"\tphysical: {schema.format_size(int(resource.get('physical')))}"
            for resource in self.config.resources_of_kind(kind)
            if resource.get("physical")
        ]
        for (inner, name), control in schema.RESOURCE_ALIASES.items():
            matching = self.config.find_rctl(control) if inner == kind else None
            if matching is not None and matching.values:
                value = (
                    f"{int(schema.rctl_limit(matching.values[0])) / 100:.2f}"
                    if name == "ncpus"
                    else format_limit(matching)
                )
                lines.append(f"\t[{name}: {value}]")
        return [f"{kind}:", *lines] if lines else []


def format_limit(control: ZoneResource) -> str:
    limit = schema.rctl_limit(control.values[0])
    return schema.format_size(int(limit)) if control.get("name") in SCALED else limit


def export(config: ZoneConfig) -> list[str]:
    """Return the subcommands that recreate this configuration on another host."""
    lines = ["create -b"]
    names = ("brand", "zonepath") if here().anet else ("zonepath", "brand")
    for name in (*names, *(item for item in schema.scalars() if item not in names)):
        if config.get(name):
            # illumos quotes no global property, even if it then cannot read the line (zonecfg.c, export_func).
            lines.append(f"set {name}={quote_for_export(config.get(name)) if here().anet else config.get(name)}")
    for kind in EXPORT_ORDER:
        for item in config.resources_of_kind(kind):
            lines += [f"add {kind}", *_export_resource(item), "end"]
    return lines


def _export_resource(resource: ZoneResource) -> list[str]:
    lines = []
    for name in schema.kinds()[resource.kind].properties:
        value = resource.get(name)
        if value:
            text = schema.format_size(int(value)) if resource.kind == "capped-memory" else quote_for_export(value)
            lines.append(f"set {name}={text}")
    many = schema.kinds()[resource.kind].many
    for value in resource.values:
        lines.append(f"add {many} {value if many == 'value' else quote_for_export(value)}")
    return lines
