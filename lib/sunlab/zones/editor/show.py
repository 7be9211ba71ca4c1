"""Formats the output of `zonecfg info` and `zonecfg export`.

The formats come from zonecfg.c, and for Solaris 11.4 from recorded sessions.
"""

from __future__ import annotations

from sunlab.platform import here
from sunlab.zones import schema
from sunlab.zones.config import Resource, ZoneConfig

#: The order of resources in `info`. A resource control that has an alias is shown as that alias.
RESOURCES = (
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
EXPORTED = (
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
QUIET = {
    "net": {"configure-allowed-address": "true"},
    "anet": {"lower-link": "auto", "link-protection": "mac-nospoof", "mac-address": "auto"},
}
SCALED = ("zone.max-shm-memory", "zone.max-swap", "zone.max-locked-memory")


def quoted(value: str) -> str:
    return f'"{value}"' if set(value) & set(' \t;"=[](),') or value.startswith("#") else value


def shown(value: str) -> str:
    """Quote a value as quoteit() does: only if it contains a space."""
    return f'"{value}"' if " " in value else value


class Info:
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
        for kind in RESOURCES:
            lines += self.resources(kind, {})
        return lines

    def scalar(self, name: str) -> list[str]:
        if name == "zonepath" and not self.config.get(name):
            return ["zonepath not specified"] if here().anet else ["zonepath: "]
        value = self.config.path(self.zone) if name == "zonepath" else self.config.get(name)
        return [f"{name}: {value}"]

    def alias(self, alias: str) -> list[str]:
        control = self.config.control(schema.ALIASES[alias])
        if control is None or not control.values:
            return []
        return [f"[{alias}: {scaled(control)}]"]

    def resources(self, kind: str, pairs: dict[str, str]) -> list[str]:
        if kind in ("capped-memory", "capped-cpu"):
            return self.capped(kind)
        matching = [resource for resource in self.config.all_of(kind) if resource.same_as(pairs)]
        if pairs and not matching:
            return [f"No such {kind} resource."]
        lines = []
        for number, resource in enumerate(matching):
            lines += [f"{kind} {number}:" if self.numbered and here().anet else f"{kind}:", *self.properties(resource)]
        return lines

    def properties(self, resource: Resource) -> list[str]:
        kind = schema.kinds()[resource.kind]
        lines = []
        for name in kind.properties:
            value = resource.get(name)
            if value:
                if self.everything or QUIET.get(resource.kind, {}).get(name) != value:
                    lines.append(f"\t{name}: {shown(value)}")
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
            f"\tphysical: {schema.in_units(int(resource.get('physical')))}"
            for resource in self.config.all_of(kind)
            if resource.get("physical")
        ]
        for (inner, name), control in schema.INNER_ALIASES.items():
            matching = self.config.control(control) if inner == kind else None
            if matching is not None and matching.values:
                value = f"{int(schema.limit(matching.values[0])) / 100:.2f}" if name == "ncpus" else scaled(matching)
                lines.append(f"\t[{name}: {value}]")
        return [f"{kind}:", *lines] if lines else []


def scaled(control: Resource) -> str:
    limit = schema.limit(control.values[0])
    return schema.in_units(int(limit)) if control.get("name") in SCALED else limit


def export(config: ZoneConfig) -> list[str]:
    """Return the subcommands that recreate this configuration on another host."""
    lines = ["create -b"]
    names = ("brand", "zonepath") if here().anet else ("zonepath", "brand")
    for name in (*names, *(item for item in schema.scalars() if item not in names)):
        if config.get(name):
            lines.append(f"set {name}={quoted(config.get(name))}")
    for kind in EXPORTED:
        for item in config.all_of(kind):
            lines += [f"add {kind}", *_exported(item), "end"]
    return lines


def _exported(resource: Resource) -> list[str]:
    lines = []
    for name in schema.kinds()[resource.kind].properties:
        value = resource.get(name)
        if value:
            lines.append(
                f"set {name}={schema.in_units(int(value)) if resource.kind == 'capped-memory' else quoted(value)}"
            )
    many = schema.kinds()[resource.kind].many
    for value in resource.values:
        lines.append(f"add {many} {value if many == 'value' else quoted(value)}")
    return lines
