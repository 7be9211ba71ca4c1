"""Builds the XML that svccfg's export, archive and extract write (service_bundle(5); svccfg_libscf.c, export_*)."""

from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING
from xml.etree import ElementTree

from sunlab.smf.configd.fmri import parse
from sunlab.smf.configd.properties import Group, Groups, Prop, first_value, values
from sunlab.smf.configd.repository import Entity, Instance, Repository, Service

if TYPE_CHECKING:
    from sunlab.smf.editor.session import SvccfgSession

Element = ElementTree.Element
DTD = "/usr/share/lib/xml/dtd/service_bundle.dtd.1"
ELEMENTS = ("dependency", "method", "template")  # groups of these types have elements of their own
IN_GENERAL = ("enabled", "single_instance", "restarter", "entity_stability")  # exported as elements and attributes
IN_DEPENDENCY = ("entities", "grouping", "restart_on", "type")
IN_METHOD = ("exec", "timeout_seconds", "type")
CREDENTIAL = ("user", "group", "supp_groups", "privileges", "limit_privileges")
CONTEXT = ("working_directory", "project", "resource_pool", "security_flags")
IN_CONTEXT = (*CREDENTIAL, *CONTEXT, "use_profile", "profile", "environment")
VisibilityCheck = Callable[[str, Group], bool]


def format_document(kind: str, name: str, elements: Iterable[Element]) -> str:
    root = Element("service_bundle", {"type": kind, "name": name})
    root.extend(elements)
    ElementTree.indent(root)
    body = ElementTree.tostring(root, encoding="unicode")
    body = body.replace("'", "&apos;").replace('"', "'").replace(" />", "/>")  # write_service_bundle
    return f"<?xml version='1.0'?>\n<!DOCTYPE service_bundle SYSTEM '{DTD}'>\n{body}\n"


def export_services(session: "SvccfgSession", exported: list[Service], everything: bool) -> list[Element]:
    """Return an element for each service.

    Protected values are omitted unless `everything` is set and the caller may read them.
    """

    def shown(name: str, group: Group) -> bool:
        return not values({name: group}, name, "read_authorization") or (
            everything and session.caller.may_read(name, group)
        )

    return [_export_service(session.repository, service, shown) for service in exported]


def export_enabled_states(repository: Repository) -> list[Element]:
    """Return the elements of a profile that records whether each instance is enabled."""
    elements = []
    for service in repository.services.values():
        element = Element("service", {"name": service.name, "type": "service", "version": "0"})
        for instance in service.instances.values():
            enabled = first_value(instance.groups, "general", "enabled")
            if enabled:
                element.append(Element("instance", {"name": instance.name, "enabled": enabled}))
        if len(element):
            elements.append(element)
    return elements


def _export_service(repository: Repository, service: Service, shown: VisibilityCheck) -> Element:
    element = Element("service", {"name": service.name, "type": "service", "version": "0"})
    plain = [i for i in service.instances.values() if i.name == "default" and _has_only_enabled(i)]
    if plain:
        enabled = first_value(plain[0].groups, "general", "enabled", "false")
        element.append(Element("create_default_instance", {"enabled": enabled}))
    if first_value(service.groups, "general", "single_instance") == "true":
        element.append(Element("single_instance"))
    element.extend(_export_children(repository, service, shown))
    for instance in service.instances.values():
        if instance not in plain:
            inner = Element(
                "instance",
                {"name": instance.name, "enabled": first_value(instance.groups, "general", "enabled", "false")},
            )
            inner.extend([*_export_children(repository, instance, shown), *_export_template(instance.groups)])
            element.append(inner)
    if first_value(service.groups, "general", "entity_stability"):
        element.append(Element("stability", {"value": first_value(service.groups, "general", "entity_stability")}))
    element.extend(_export_template(service.groups))
    return element


def _has_only_enabled(instance: Instance) -> bool:
    kept = {n: g for n, g in instance.groups.items() if g.persistent and n != "manifestfiles"}
    return set(kept) <= {"general"} and set(kept["general"].props if kept else ()) <= {"enabled"}


def _export_children(repository: Repository, entity: Entity, shown: VisibilityCheck) -> list[Element]:
    """Return the children of a service or instance element in the DTD's order: restarter, dependencies, dependents,
    context, methods, groups.
    """
    groups = {n: g for n, g in entity.groups.items() if g.persistent}
    elements = []
    if first_value(groups, "general", "restarter"):
        element = Element("restarter")
        element.append(Element("service_fmri", {"value": first_value(groups, "general", "restarter")}))
        elements.append(element)
    elements += [
        _export_dependency(groups, name)
        for name, group in groups.items()
        if group.type == "dependency" and first_value(groups, name, "external") != "true"
    ]
    elements += _export_dependents(repository, entity)
    if "method_context" in groups:
        elements.append(_export_context(groups, "method_context"))
    elements += [_export_method(groups, name) for name, group in groups.items() if group.type == "method"]
    for name, group in groups.items():
        if group.type in ELEMENTS or name in ("method_context", "dependents", "manifestfiles"):
            continue
        kept = {n: p for n, p in group.props.items() if name != "general" or n not in IN_GENERAL}
        if kept or name != "general":
            elements.append(_export_group(name, group._replace(props=kept), shown(name, group)))
    return elements


def _export_dependency(groups: Groups, name: str) -> Element:
    element = Element(
        "dependency", {"name": name, **{key: first_value(groups, name, key) for key in IN_DEPENDENCY[1:]}}
    )
    element.extend(Element("service_fmri", {"value": v}) for v in values(groups, name, "entities"))
    element.extend(_export_property(n, p) for n, p in groups[name].props.items() if n not in IN_DEPENDENCY)
    return element


def _export_dependents(repository: Repository, entity: Entity) -> list[Element]:
    elements = []
    for name in entity.groups["dependents"].props if "dependents" in entity.groups else ():
        target = first_value(entity.groups, "dependents", name)
        exact = parse(target)
        other = repository.find(exact) if exact is not None else None
        groups = other.groups if other is not None else {}
        element = Element(
            "dependent",
            {
                "name": name,
                "grouping": first_value(groups, name, "grouping", "require_all"),
                "restart_on": first_value(groups, name, "restart_on", "none"),
            },
        )
        element.append(Element("service_fmri", {"value": target}))
        elements.append(element)
    return elements


def _export_method(groups: Groups, name: str) -> Element:
    element = Element(
        "exec_method",
        {
            "name": name,
            "type": first_value(groups, name, "type", "method"),
            "exec": first_value(groups, name, "exec"),
            "timeout_seconds": first_value(groups, name, "timeout_seconds", "0"),
        },
    )
    if any(n in IN_CONTEXT for n in groups[name].props):
        element.append(_export_context(groups, name))
    element.extend(_export_property(n, p) for n, p in groups[name].props.items() if n not in IN_METHOD + IN_CONTEXT)
    return element


def _export_context(groups: Groups, name: str) -> Element:
    def attributes(keys: Iterable[str]) -> "dict[str, str]":
        return {key: first_value(groups, name, key) for key in keys if values(groups, name, key)}

    element = Element("method_context", attributes(CONTEXT))
    if first_value(groups, name, "use_profile") == "true":
        element.append(Element("method_profile", {"name": first_value(groups, name, "profile")}))
    elif attributes(CREDENTIAL):
        element.append(Element("method_credential", attributes(CREDENTIAL)))
    if values(groups, name, "environment"):
        inner = Element("method_environment")
        for variable in values(groups, name, "environment"):
            key, _, value = variable.partition("=")
            inner.append(Element("envvar", {"name": key, "value": value}))
        element.append(inner)
    return element


def _export_group(name: str, group: Group, shown: bool) -> Element:
    element = Element("property_group", {"name": name, "type": group.type})
    if "stability" in group.props:
        element.append(Element("stability", {"value": group.props["stability"].values[0]}))
    for prop, value in group.props.items():
        if prop != "stability":
            guard = prop.endswith("_authorization")
            element.append(_export_property(prop, value if shown or guard else value._replace(values=())))
    return element


def _export_property(name: str, prop: Prop) -> Element:
    if len(prop.values) == 1:
        return Element("propval", {"name": name, "type": prop.type, "value": prop.values[0]})
    element = Element("property", {"name": name, "type": prop.type})
    if prop.values:
        inner = Element(f"{prop.type}_list")
        inner.extend(Element("value_node", {"value": v}) for v in prop.values)
        element.append(inner)
    return element


def _export_template(groups: Groups) -> list[Element]:
    element = Element("template")
    for tag in ("common_name", "description"):
        if f"tm_{tag}" in groups:
            outer = Element(tag)
            for locale in groups[f"tm_{tag}"].props:
                text = Element("loctext", {"xml:lang": locale.replace("_", "-")})
                text.text = first_value(groups, f"tm_{tag}", locale)
                outer.append(text)
            element.append(outer)
    pages = [_export_documentation(groups, name) for name in groups if name.startswith(("tm_man_", "tm_doc_"))]
    if pages:
        outer = Element("documentation")
        outer.extend(p for p in pages if p is not None)
        element.append(outer)
    return [element] if element.find("common_name") is not None else []


def _export_documentation(groups: Groups, name: str) -> Element | None:
    if name.startswith("tm_doc_"):
        return Element("doc_link", {key: first_value(groups, name, key) for key in ("name", "uri")})
    page = {key: first_value(groups, name, key) for key in ("title", "section", "manpath")}
    return Element("manpage", page)
