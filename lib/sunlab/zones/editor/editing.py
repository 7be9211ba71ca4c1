"""The subcommands of zonecfg(8) that change properties and resources.

zonecfg.c determines which errors make the command exit with status 1.
"""

from __future__ import annotations

import sys

from sunlab.platform import here
from sunlab.zones import registry, schema
from sunlab.zones.config import ZoneConfig, ZoneResource
from sunlab.zones.editor import checks
from sunlab.zones.editor.parser import Statement, ZonecfgSyntaxError

NO_ZONE = "No such zone configured"


class ZonecfgError(Exception):
    """zonecfg prints these lines. If `counts` is true, it also exits with status 1 at the end."""

    def __init__(self, *lines: str, counts: bool = True) -> None:
        super().__init__("\n".join(lines))
        self.lines = lines
        self.counts = counts


class ZonecfgAbort(Exception):
    """zonecfg prints this message and exits with status 1 at once, without saving."""


class ConfigEditor:
    """A zone's configuration while it is being edited.

    `prompt` allows questions on the terminal. `interactive` means that the subcommands are read from the terminal.
    """

    def __init__(self, zone: str, zone_config: ZoneConfig | None, prompt: bool, interactive: bool) -> None:
        self.zone = zone
        self.saved_as = zone
        self.prompt = prompt
        self.interactive = interactive
        self.config = zone_config
        self.changed = False
        self.scope: ZoneResource | None = None  # the resource that is being added or changed
        self.old: ZoneResource | None = None  # the original of the selected resource; None while adding

    def require_config(self) -> ZoneConfig:
        if self.config is None:
            lines = [f"{self.zone}: {NO_ZONE}"]
            if self.interactive:
                lines.append("Use 'create' to begin configuring a new zone.")
            raise ZonecfgError(*lines)
        return self.config

    def index_state(self) -> str:
        zone = registry.index().get(self.zone)
        return registry.current_state(zone) if zone else ""

    def is_installed(self) -> bool:
        return self.index_state() not in ("", "configured", "incomplete")

    def ask(self, question: str, otherwise: str) -> bool:
        if not self.prompt:
            raise ZonecfgAbort(f"{otherwise} not from terminal and -F not specified:\n")
        while True:
            sys.stdout.write(f"{question} (y/[n])? ")
            sys.stdout.flush()
            answer = sys.stdin.readline().lower()
            if answer[:1] in ("", "\n", "n"):
                return False
            if answer[0] == "y":
                return True

    # --- properties

    def do_set(self, statement: Statement) -> None:
        if self.scope is not None:
            self.set_resource_property(self.scope, statement)
            return
        if statement.value is None or statement.value.shape != "simple":
            raise ZonecfgError("A simple value was expected here.")
        value = statement.value.items[0]
        if statement.name == "zonename":
            self.rename(value)
        elif statement.name in schema.ALIASES:
            self.set_control(schema.ALIASES[statement.name], statement.name, value)
        elif statement.name in schema.scalars():
            self.set_scalar(statement.name, value)
        else:
            raise ZonecfgError("Cannot set a resource-specific property from the global scope.")

    def set_scalar(self, name: str, value: str) -> None:
        zone_config = self.require_config()
        if name in ("zonepath", "brand") and self.is_installed():
            raise ZonecfgError(f"Zone {self.zone} already installed; set {name} not allowed.", counts=False)
        error = checks.check_global_property(name, value)
        if error:
            raise ZonecfgError(error)
        zone_config.scalars[name] = value
        self.changed = True

    def rename(self, name: str) -> None:
        if not registry.is_valid_name(name):
            raise ZonecfgError(f"{name}: Bogus zone name")
        if self.config is not None:
            if self.is_installed():
                raise ZonecfgError(f"{name}: Zone state is invalid for the requested operation")
            if name in registry.index():
                raise ZonecfgError(f"{name}: Zone name already in use")
            self.changed = True
        self.zone = name
        if self.config is None:
            self.saved_as = name

    def set_control(self, control: str, name: str, value: str) -> None:
        zone_config = self.require_config()
        if control == "zone.max-shm-memory":
            size = schema.parse_size(value)
        else:
            size = int(value) if value.isdigit() else None
        if size is None or size < schema.MINIMUM_LIMITS.get(control, 0):
            raise ZonecfgError(f"{name} property is out of range.")
        self.put_control(zone_config, control, size)

    def put_control(self, zone_config: ZoneConfig, control: str, size: int) -> None:
        action = "none" if control == "zone.cpu-shares" else "deny"
        matching = zone_config.find_rctl(control)
        if matching is None:
            matching = ZoneResource("rctl", {"name": control})
            zone_config.resources.append(matching)
        matching.values = [f"(priv=privileged,limit={size},action={action})"]
        self.changed = True

    def set_resource_property(self, resource: ZoneResource, statement: Statement) -> None:
        kind = schema.kinds()[resource.kind]
        assert statement.value is not None
        if statement.name == kind.many:
            resource.values = []
            self.add_values(resource, statement)
            return
        if statement.name not in kind.properties:
            raise ZonecfgError(f"{statement.name}: No such property type")
        if statement.value.shape != "simple" and statement.name != "allowed-address":
            raise ZonecfgError("A simple value was expected here.")
        value = ",".join(statement.value.items)
        error = checks.check_resource_property(resource.kind, statement.name, value)
        if error:
            raise ZonecfgError(error)
        if resource.kind == "capped-memory":
            value = self.set_cap(statement.name, value)
        elif resource.kind == "capped-cpu":
            value = self.set_cpu(value)
        if value:
            resource.pairs[statement.name] = value

    def set_cap(self, name: str, value: str) -> str:
        size, error = checks.parse_memory_cap(name, value)
        if error:
            raise ZonecfgError(error)
        if name == "physical":
            return str(size)
        self.put_control(self.require_config(), schema.RESOURCE_ALIASES["capped-memory", name], size)
        return ""

    def set_cpu(self, value: str) -> str:
        try:
            share = int(float(value) * 100)
        except ValueError:
            share = 0
        if share < 1:
            raise ZonecfgError("ncpus property is out of range.")
        self.put_control(self.require_config(), "zone.cpu-cap", share)
        return ""

    def add_values(self, resource: ZoneResource, statement: Statement) -> None:
        assert statement.value is not None
        for value in statement.value.items:
            if resource.kind == "rctl":
                if statement.value.shape == "simple":
                    raise ZonecfgError("A complex or list value was expected here.")
                errors = checks.check_rctl_value(value)
                if errors:
                    raise ZonecfgError(*errors, counts=False)
            resource.values.append(value)

    def do_clear(self, statement: Statement) -> None:
        zone_config = self.require_config()
        name = statement.name
        if self.scope is not None:
            self.clear_resource_property(self.scope, zone_config, name)
        elif name in ("zonename", "zonepath", "brand"):
            raise ZonecfgError(f"{name}: Clearing this property is not allowed")
        elif name in schema.ALIASES:
            self.drop_control(zone_config, schema.ALIASES[name], name)
        elif name in schema.scalars():
            zone_config.scalars[name] = schema.defaults().get(name, "")
        else:
            raise ZonecfgError(f"{name}: No such property type")
        self.changed = True

    def clear_resource_property(self, resource: ZoneResource, zone_config: ZoneConfig, name: str) -> None:
        control = schema.RESOURCE_ALIASES.get((resource.kind, name))
        if control:
            self.drop_control(zone_config, control, name)
        elif name in schema.kinds()[resource.kind].required or name not in schema.kinds()[resource.kind].properties:
            raise ZonecfgError(f"{name}: Clearing this property is not allowed")
        resource.pairs.pop(name, None)

    def drop_control(self, zone_config: ZoneConfig, control: str, name: str) -> None:
        matching = zone_config.find_rctl(control)
        if matching is None:
            raise ZonecfgError(f"clear {name}: No such entry")
        zone_config.resources.remove(matching)

    # --- resources

    def do_add(self, statement: Statement) -> None:
        zone_config = self.require_config()
        if self.scope is not None:
            if statement.value is None or statement.name != schema.kinds()[self.scope.kind].many:
                raise ZonecfgError(f"{statement.name}: No such property type")
            self.add_values(self.scope, statement)
            return
        if statement.value is not None:
            raise ZonecfgSyntaxError("", "add")
        if schema.kinds()[statement.name].single and self.has_singleton(zone_config, statement.name):
            also = " or a related resource control" if statement.name == "capped-memory" else ""
            raise ZonecfgError(f"The {statement.name} resource{also} already exists.", counts=False)
        self.scope = ZoneResource(statement.name, schema.ANET_DEFAULTS if statement.name == "anet" else {})
        self.old = None

    def has_singleton(self, zone_config: ZoneConfig, kind: str) -> bool:
        """Return whether the zone already has a resource of this kind, or a resource control that is part of one."""
        return bool(zone_config.resources_of_kind(kind)) or any(
            zone_config.find_rctl(control)
            for (owner_kind, _), control in schema.RESOURCE_ALIASES.items()
            if owner_kind == kind
        )

    def matching_resources(self, zone_config: ZoneConfig, statement: Statement) -> list[ZoneResource]:
        matching = zone_config.resources_of_kind(statement.name)
        if "" in statement.pairs:
            return matching[int(statement.pairs[""]) :][:1]
        return [resource for resource in matching if resource.matches(statement.pairs)]

    def do_select(self, statement: Statement) -> None:
        if self.scope is not None:
            raise ZonecfgError("The select command only makes sense in the global scope.")
        zone_config = self.require_config()
        if (
            statement.name in schema.kinds()
            and schema.kinds()[statement.name].single
            and self.has_singleton(zone_config, statement.name)
        ):
            matching = zone_config.resources_of_kind(statement.name) or [ZoneResource(statement.name)]
        elif not statement.pairs and not (here().anet and len(zone_config.resources_of_kind(statement.name)) == 1):
            raise ZonecfgSyntaxError("", "select")
        else:
            matching = self.matching_resources(zone_config, statement)
        if not matching:
            raise ZonecfgError(f"select {statement.name}: No such resource with that id")
        if len(matching) > 1:
            raise ZonecfgError(f"select {statement.name}: Insufficient specification")
        self.old = matching[0]
        self.scope = matching[0].copy()

    def do_remove(self, statement: Statement) -> None:
        zone_config = self.require_config()
        if self.scope is not None:
            self.remove_value(self.scope, statement)
            return
        if statement.value is not None:
            raise ZonecfgSyntaxError("", "remove")
        matching = self.matching_resources(zone_config, statement)
        if schema.kinds()[statement.name].single:
            matching += [
                resource
                for resource in zone_config.resources_of_kind("rctl")
                if (statement.name, resource.get("name"))
                in [(kind, control) for (kind, _), control in schema.RESOURCE_ALIASES.items()]
            ]
        if not matching:
            raise ZonecfgError(
                f"remove {statement.name}: No such {'resource with that id' if statement.pairs else 'entry'}"
            )
        if len(matching) > 1 and "-F" not in statement.options and not schema.kinds()[statement.name].single:
            if statement.pairs:
                raise ZonecfgError(f"remove {statement.name}: Insufficient specification")
            if not self.interactive:
                raise ZonecfgError(
                    "There are multiple instances of this resource.  Either qualify the resource to\n"
                    "remove a single instance or use the -F option to remove all instances."
                )
            if not self.ask(f"Are you sure you want to remove ALL '{statement.name}' resources", "Resource"):
                return
        zone_config.resources = [resource for resource in zone_config.resources if resource not in matching]
        self.changed = True

    def remove_value(self, resource: ZoneResource, statement: Statement) -> None:
        if statement.value is None or statement.name != schema.kinds()[resource.kind].many:
            raise ZonecfgError(f"{statement.name}: No such property type")
        for value in statement.value.items:
            if value not in resource.values:
                raise ZonecfgError(f"{statement.name}: No such property with that id")
            resource.values.remove(value)

    def do_cancel(self, statement: Statement) -> None:
        if self.scope is None:
            raise ZonecfgError("The cancel command only makes sense in the resource scope.")
        self.scope = self.old = None

    def do_end(self, statement: Statement) -> None:
        if self.scope is None:
            raise ZonecfgError("The end command only makes sense in the resource scope.")
        zone_config = self.require_config()
        resource = self.scope
        errors = checks.check_resource(resource)
        if (
            resource.kind in ("capped-memory", "capped-cpu")
            and not resource.pairs
            and not self.has_singleton(zone_config, resource.kind)
        ):
            errors.append(
                "ncpus not specified"
                if resource.kind == "capped-cpu"
                else "No property was specified.  One of physical, swap or locked is required."
            )
        if errors:
            raise ZonecfgError(*errors)
        self.refuse_duplicate(zone_config, resource)
        if self.old is not None and self.old in zone_config.resources:
            zone_config.resources[zone_config.resources.index(self.old)] = resource
        elif resource.kind not in ("capped-memory", "capped-cpu") or resource.pairs:
            zone_config.resources.append(resource)
        self.scope = None
        self.old = None
        self.changed = True

    def refuse_duplicate(self, zone_config: ZoneConfig, resource: ZoneResource) -> None:
        unique = schema.kinds()[resource.kind].unique
        same = {name: resource.get(name) for name in unique}
        if not unique or not any(
            other is not self.old and other.matches(same) for other in zone_config.resources_of_kind(resource.kind)
        ):
            return
        if resource.kind == "net":
            second = "address" if resource.get("address") else "allowed-address"
            raise ZonecfgError(
                f"A net resource with the physical '{resource.get('physical')}', and {second} '{resource.get(second)}' "
                "already exists."
            )
        article = "An" if resource.kind == "attr" else "A"
        raise ZonecfgError(
            f"{article} {resource.kind} resource with the {unique[0]} '{resource.get(unique[0])}' already exists."
        )
