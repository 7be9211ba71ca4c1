"""svcprop(1): prints property values, by default from the running snapshot (cmd/svc/svcprop)."""

from collections.abc import Iterator
from typing import TYPE_CHECKING, NamedTuple

from sunlab.smf.command_line import UsageError, options_by_letter, parse_exact, parse_options
from sunlab.smf.configd.authorisation import Caller
from sunlab.smf.configd.fmri import matches_instance, matches_service
from sunlab.smf.configd.properties import Group, Groups, Prop, compose, quote_for_shell
from sunlab.smf.configd.repository import Entity, Instance, Service
from sunlab.smf.request import PendingReply
from sunlab.storage import comstar

if TYPE_CHECKING:
    from sunlab.smf.request import Reply, Request
    from sunlab.smf.startd_interface import Startd

USAGE = """Usage: svcprop [-fqtv] [-C | -c | -s snapshot] [-z zone] [-p [name/]name]... \n         {FMRI | pattern}...
       svcprop -w [-fqtv] [-z zone] [-p [name/]name] {FMRI | pattern}"""
PROPERTIES = "/:properties/"


class SvcpropError(Exception):
    """svcprop fails. The message is printed on stderr."""

    def __init__(self, text: str, status: int = 1) -> None:
        super().__init__(text)
        self.status = status


class Target(NamedTuple):
    """The object that an operand names: an entity, one of its groups (`group`), or a property of that group
    (`prop`).
    """

    entity: Entity
    group: str = ""
    prop: str = ""

    def __str__(self) -> str:
        return str(self.entity.fmri) + (PROPERTIES + self.group if self.group else "")


def run(startd: "Startd", request: "Request", reply: "Reply") -> int:
    try:
        platform_letters = ("l:" if startd.platform.layers else "") + ("z:" if startd.platform.smf_zone_options else "")
        pairs, operands = parse_options(request.args, "Ccfp:qs:tvw" + platform_letters)
        options = options_by_letter(pairs)
        wanted = [_parse_property_option(value) for name, value in pairs if name == "-p"]
        if startd.platform.svcprop_reverses:
            wanted.reverse()  # add_prop puts each at the head of its list
        if (
            not operands
            or len(set(options) & {"C", "c", "s", "w"}) > 1
            or ("w" in options and (len(wanted) > 1 or len(operands) > 1))
        ):
            raise UsageError()
        if "l" in options:
            return max(
                [
                    _print_layers(match.entity, wanted, options["l"], reply)
                    for match in _resolve_operands(startd, operands, False, options, reply)[0]
                ],
                default=1,
            )
        targets, all_matched = _resolve_operands(startd, operands, "w" in options, options, reply)
        printer = PropertyPrinter(options, wanted, len(targets), Caller(request.uid), reply)
        if "w" in options:
            return _wait(startd, targets, printer)
        for target in targets:
            printer.show(target)
        return 0 if all_matched and printer.all_found else 1
    except UsageError as error:
        reply.err((f"svcprop: {error}\n" if str(error) else "") + USAGE)
        return 2
    except SvcpropError as error:
        if "q" not in options or error.status == 2:
            reply.err(f"svcprop: {error}")
        return error.status


def _parse_property_option(text: str) -> tuple[str, ...]:
    """Split the argument of -p into its components. Raise `UsageError` or `SvcpropError` if it is invalid."""
    from sunlab.smf.configd.fmri import COMPONENT

    parts = tuple(text.split("/"))
    if len(parts) > 2:
        raise UsageError(f"-p argument `{text}' has too many components.")
    for part in parts:
        if not COMPONENT.fullmatch(part):
            raise SvcpropError(f"Invalid component name `{part}'.", 2)
    return parts


# --- operands


def _resolve_operands(
    startd: "Startd", operands: list[str], single: bool, options: dict[str, str], reply: "Reply"
) -> tuple[list[Target], bool]:
    """Return the targets of the operands, each once, and whether every operand matched.

    With `single`, an operand must not match more than one.
    """
    targets: dict[Target, None] = {}
    all_matched = True
    for pattern in operands:
        matching = list(_match_targets(startd, pattern))
        if len(matching) > 1 and single:
            listed = "".join(f"\n\t{target}" for target in matching)
            raise SvcpropError(f"Pattern '{pattern}' matches multiple instances:{listed}")
        if not matching:
            all_matched = False
            if "q" not in options:
                reply.err(f"svcprop: Pattern '{pattern}' doesn't match any entities")
        targets.update(dict.fromkeys(matching))
    return list(targets), all_matched


def _match_targets(startd: "Startd", pattern: str) -> Iterator[Target]:
    """Yield the targets of a pattern.

    A service's complete name means the service; any other pattern means its instances (SCF_WALK_EXPLICIT).
    """
    exact = parse_exact(startd.repository, pattern)
    if exact is not None:
        entity = startd.repository.find(exact)
        group, _, prop = pattern.partition(PROPERTIES)[2].partition("/")
        exists = entity is not None and (
            not group or group in entity.groups and (not prop or prop in entity.groups[group].props)
        )
        if entity is not None and exists:
            yield Target(entity, group, prop)
        return
    for service in startd.repository.services.values():
        instances = [i for i in service.instances.values() if matches_instance(pattern, service.name, i.name)]
        yield from map(Target, instances)
        if not instances and matches_service(pattern, service.name):
            yield Target(service)


# --- views


def _select_view(entity: Entity, options: dict[str, str]) -> Groups:
    """Return the groups that the options select. Raise `SvcpropError` if the snapshot does not exist."""
    if isinstance(entity, Service):
        if "s" in options:
            raise SvcpropError("Only instances have snapshots.")
        return {**entity.groups, **_read_comstar_groups()} if str(entity.fmri) == comstar.SERVICE else entity.groups
    if "C" in options:
        return entity.groups
    if "c" in options:
        return entity.current()
    if "s" not in options:
        return entity.running()
    snapshot = entity.snapshots.get(options["s"])
    if snapshot is None:
        raise SvcpropError("No such snapshot.")
    # Non-persistent groups are not listed with a snapshot, but can be requested by name.
    return compose(snapshot.instance, snapshot.service)


def _read_comstar_groups() -> Groups:
    """The lab's stmfadm keeps in a file what libstmf writes to the repository."""
    return {
        name: Group("application", {prop: Prop(kind, (value,)) for prop, (kind, value) in props.items()})
        for name, props in comstar.read_property_groups().items()
    }


class PropertyPrinter:
    """Prints properties. Names and types are included if there are several entities, or once a whole group has been
    printed.
    """

    def __init__(
        self, options: dict[str, str], wanted: list[tuple[str, ...]], count: int, caller: Caller, reply: "Reply"
    ) -> None:
        self.options = options
        self.wanted = wanted
        self.caller = caller
        self.reply = reply
        self.full = "f" in options or count > 1
        self.typed = "t" in options or self.full or len({len(parts) for parts in wanted}) > 1
        self.all_found = True

    def show(self, target: Target) -> None:
        """Print a target. Raise `UsageError` or `SvcpropError` if it cannot be printed with these options."""
        if target.prop:
            if self.wanted:
                raise UsageError("The -p option cannot be used with property operands.")
            group = target.entity.groups[target.group]
            self.print_property(target.entity, target.group, group, target.prop)
        elif target.group:
            self.show_group(target, target.entity.groups[target.group])
        else:
            self.show_entity(target.entity)

    def show_entity(self, entity: Entity) -> None:
        view = _select_view(entity, self.options)
        for name in [] if self.wanted else view:
            self.print_group(entity, name, view[name])
        for name, *rest in self.wanted:
            group = view.get(name)
            if group is None and "C" not in self.options and isinstance(entity, Instance):
                current = entity.current().get(name)
                group = current if current is not None and not current.persistent else None
            if group is None:
                self.report_missing(f"Couldn't find property group `{name}' for {_kind(entity)} `{entity.fmri}'.")
            elif not rest:
                self.print_group(entity, name, group)
            elif rest[0] in group.props:
                self.print_property(entity, name, group, rest[0])
            else:
                self.report_missing(f"Couldn't find property `{name}/{rest[0]}' for {_kind(entity)} `{entity.fmri}'.")

    def show_group(self, target: Target, group: Group) -> None:
        if not self.wanted:
            self.print_group(target.entity, target.group, group)
        for parts in self.wanted:
            if len(parts) > 1:
                raise SvcpropError(
                    f"-p argument `{'/'.join(parts)}' has too many components for property group `{target}'.", 2
                )
            if parts[0] in group.props:
                self.print_property(target.entity, target.group, group, parts[0])
            else:
                self.report_missing(f"Couldn't find property `{parts[0]}' in property group `{target}'.")

    def report_missing(self, text: str) -> None:
        self.all_found = False
        if "q" not in self.options or "v" in self.options:
            self.reply.err(f"svcprop: {text}")

    def print_group(self, entity: Entity, name: str, group: Group) -> None:
        self.typed = True
        for prop in group.props:
            self.print_property(entity, name, group, prop)

    def print_property(self, entity: Entity, name: str, group: Group, prop: str) -> None:
        if "q" in self.options:
            return
        shown = group.props[prop]
        if not self.caller.may_read(name, group):
            if self.wanted:
                raise SvcpropError("Permission denied.")
            shown = Prop(shown.type, ())
        text = " ".join(quote_for_shell(v) for v in shown.values)
        path = f"{entity.fmri}{PROPERTIES}{name}/{prop}" if self.full else f"{name}/{prop}"
        self.reply.out(f"{path} {shown.type} {text}" if self.typed else text)


def _kind(entity: Entity) -> str:
    return "instance" if isinstance(entity, Instance) else "service"


# --- waiting


def _wait(startd: "Startd", targets: list[Target], printer: PropertyPrinter) -> int:
    """Handle -w: hold back the reply until the entity's own group is next written.

    Raise `SvcpropError` if the target is unsuitable.
    """
    if not targets:
        return 1
    target = targets[0]
    components = [*(p for p in (target.group, target.prop) if p), *(printer.wanted[0] if printer.wanted else ())]
    if not components:
        article = "an instance" if isinstance(target.entity, Instance) else "a service"
        raise SvcpropError(f"Cannot wait for {article}.", 2)
    if len(components) > 2:
        raise SvcpropError(
            "-p cannot be used with property FMRIs."
            if target.prop
            else f'-p argument "{"/".join(components[1:])}" has too many components for property group {target}.',
            2,
        )
    group = target.entity.groups.get(components[0])
    if group is None or (len(components) > 1 and components[1] not in group.props):
        raise SvcpropError("Not found.")

    def answer(reply: "Reply") -> int:
        exists = startd.repository.find(target.entity.fmri) is target.entity
        now = target.entity.groups.get(components[0]) if exists else None
        printer.reply = reply
        if now is None or (len(components) > 1 and components[1] not in now.props):
            printer.report_missing("Not found.")
        elif len(components) > 1:
            printer.print_property(target.entity, components[0], now, components[1])
        else:
            printer.print_group(target.entity, components[0], now)
        return 0 if printer.all_found else 1

    printer.reply.waiting = PendingReply(target.entity, components[0], group, answer)
    return 0


# --- layers


def _print_layers(entity: Entity, wanted: list[tuple[str, ...]], layer: str, reply: "Reply") -> int:
    """Handle -l: print each value once for every layer that sets it, with the layer's name (Solaris 11.4)."""
    from sunlab.smf.editor.layer import iter_layered_values

    shown = False
    for entry in iter_layered_values(entity):
        if (not wanted or (entry.group, entry.prop) in wanted or (entry.group,) in wanted) and layer in (
            "all",
            entry.layer,
        ):
            shown = True
            text = " ".join(quote_for_shell(v) for v in entry.value.values)
            reply.out(f"{entry.group}/{entry.prop} {entry.value.type} {entry.layer} {text}".rstrip())
    return 0 if shown else 1
