"""Parses a service manifest (service_bundle(5)) into definitions, which configd/upgrade.py applies to the repository.

Of a template, only the parts that svcs(1) shows are kept: common name, manual pages, links and description.
"""

from typing import NamedTuple
from xml.etree import ElementTree

from sunlab.smf.configd import dtd
from sunlab.smf.configd.fmri import is_valid_name, is_valid_service, parse
from sunlab.smf.configd.properties import Prop, canonical_value, find_value_error

Element = ElementTree.Element


class ManifestInvalid(Exception):
    """A manifest cannot be imported. The message gives the reason, and `details` the location."""

    def __init__(self, text: str, *details: str) -> None:
        super().__init__(text)
        self.details = details


class PropDef(NamedTuple):
    prop: Prop
    override: bool = False


class GroupDef:
    """A property group as a manifest defines it. `delete` requests its removal."""

    def __init__(self, kind: str, delete: bool = False) -> None:
        self.type = kind
        self.delete = delete
        self.props: dict[str, PropDef] = {}

    def put(self, name: str, kind: str, *values: str, override: bool = False) -> None:
        for value in values:
            error = find_value_error(kind, value)
            if error:
                raise ManifestInvalid(f'property "{name}": {error}')
        self.props[name] = PropDef(Prop(kind, tuple(canonical_value(kind, v) for v in values)), override)


class DependentDef(NamedTuple):
    """A dependency that is added to `target`, another service or instance, and points to the entity that defines it."""

    name: str
    target: str
    group: GroupDef
    delete: bool


class EntityDef:
    def __init__(self) -> None:
        self.groups: dict[str, GroupDef] = {}
        self.dependents: list[DependentDef] = []

    def group(self, name: str, kind: str, delete: bool = False) -> GroupDef:
        """Return the group of this name, creating it if needed. Repeated groups are thereby merged."""
        definition = self.groups.setdefault(name, GroupDef(kind, delete))
        definition.delete = definition.delete or delete
        return definition


class InstanceDef(EntityDef):
    def __init__(self, name: str, enabled: str | None) -> None:
        super().__init__()
        self.name = name
        self.enabled = enabled


class ServiceDef(EntityDef):
    def __init__(self, name: str) -> None:
        super().__init__()
        self.name = name
        self.instances: list[InstanceDef] = []


def parse_bundle(text: str, source: str, kind: str = "manifest") -> list[ServiceDef]:
    """Return the services of a manifest or other bundle.

    `source` names the bundle in errors. Raise `ManifestInvalid` if it is invalid.
    """
    try:
        root = ElementTree.fromstring(text)
    except ElementTree.ParseError as error:
        line, column = error.position
        raise ManifestInvalid("couldn't parse document", f"{source}:{line}:{column}: parser error : {error}") from error
    system = dtd.find_system_id(text)
    if system is None:
        raise ManifestInvalid("document has no DTD")
    if system != dtd.PATH:
        raise ManifestInvalid("document DTD unknown; not service bundle?")
    if root.tag != "service_bundle":
        raise ManifestInvalid("document is not a service bundle")
    # Profiles are not validated, because libxml2 cannot validate one that includes others.
    faults = [f"{source}: validity error : {fault}" for fault in dtd.find_errors(root)] if kind != "profile" else []
    if faults:
        raise ManifestInvalid("Document is not valid.", *faults)
    if root.get("type") != kind:
        raise ManifestInvalid(f"document is not {'an' if kind[0] in 'aeiou' else 'a'} {kind}.")
    return [_parse_service(e) for e in _find_services(root)]


def check_names(services: list[ServiceDef], dots: bool) -> None:
    """Raise `ManifestInvalid` for a name that svc.configd would refuse. `dots` is `Platform.dotted_names`."""
    for service in services:
        if not is_valid_service(service.name, dots):
            raise ManifestInvalid(f'"{service.name}" is an invalid service name.  Cannot import.')
        names = [instance.name for instance in service.instances]
        for entity in (service, *service.instances):
            for name, group in entity.groups.items():
                names += [name, group.type, *group.props]
        for name in names:
            if not is_valid_name(name, dots):
                raise ManifestInvalid(f'Invalid name "{name}" in svc:/{service.name}.')


def _find_services(bundle: Element) -> list[Element]:
    """Return the service elements of a bundle and of its nested bundles."""
    services = []
    for child in bundle:
        if child.tag == "service":
            services.append(child)
        elif child.tag == "service_bundle":
            services += _find_services(child)
        else:
            raise ManifestInvalid(f'element "{child.tag.rpartition("}")[2]}" is not modelled in this lab')
    return services


def _require_attribute(element: Element, name: str) -> str:
    value = element.get(name)
    if value is None:
        raise ManifestInvalid(f'element "{element.tag}" lacks the attribute "{name}"')
    return value


def _parse_service(element: Element) -> ServiceDef:
    service = ServiceDef(_require_attribute(element, "name"))
    for child in element:
        if child.tag == "create_default_instance":
            service.instances.append(InstanceDef("default", _require_attribute(child, "enabled")))
        elif child.tag == "single_instance":
            service.group("general", "framework").put("single_instance", "boolean", "true")
        elif child.tag == "instance":
            instance = InstanceDef(_require_attribute(child, "name"), _require_attribute(child, "enabled"))
            for inner in child:
                _parse_entity_child(instance, inner)
            service.instances.append(instance)
        else:
            _parse_entity_child(service, child)
    return service


def _parse_entity_child(entity: EntityDef, element: Element) -> None:
    """Parse an element that both services and instances can contain."""
    tag = element.tag
    if tag == "property_group":
        _parse_properties(
            entity.group(
                _require_attribute(element, "name"), _require_attribute(element, "type"), _has_delete_flag(element)
            ),
            element,
        )
    elif tag == "dependency":
        group = entity.group(_require_attribute(element, "name"), "dependency", _has_delete_flag(element))
        _parse_dependency(group, element, _require_attribute(element, "type"))
    elif tag == "dependent":
        _parse_dependent(entity, element)
    elif tag == "exec_method":
        _parse_method(entity, element)
    elif tag == "method_context":
        _parse_context(entity.group("method_context", "framework"), element)
    elif tag == "restarter":
        entity.group("general", "framework").put("restarter", "fmri", *_parse_fmris(element))
    elif tag == "stability":
        entity.group("general", "framework").put("entity_stability", "astring", _require_attribute(element, "value"))
    elif tag == "template":
        _parse_template(entity, element)
    elif tag != "notification_parameters":  # only fmd reads notification parameters
        raise ManifestInvalid(f'unexpected element "{tag}"')


def _has_delete_flag(element: Element) -> bool:
    return element.get("delete") == "true"


def _parse_fmris(element: Element) -> list[str]:
    return [_require_attribute(e, "value") for e in element if e.tag == "service_fmri"]


def _parse_properties(group: GroupDef, element: Element) -> None:
    for child in element:
        override = child.get("override") == "true"
        if child.tag == "propval":
            group.put(
                _require_attribute(child, "name"),
                child.get("type") or "astring",
                _require_attribute(child, "value"),
                override=override,
            )
        elif child.tag == "property":
            kind = _require_attribute(child, "type")
            values = [_require_attribute(v, "value") for items in child for v in items]
            group.put(_require_attribute(child, "name"), kind, *values, override=override)
        elif child.tag == "stability":
            group.put("stability", "astring", _require_attribute(child, "value"))


def _parse_dependency(group: GroupDef, element: Element, kind: str) -> None:
    group.put("entities", "fmri", *_parse_fmris(element))
    group.put("grouping", "astring", _require_attribute(element, "grouping"))
    group.put("restart_on", "astring", _require_attribute(element, "restart_on"))
    group.put("type", "astring", kind)
    _parse_properties(group, element)


def _parse_dependent(entity: EntityDef, element: Element) -> None:
    targets = _parse_fmris(element)
    if len(targets) != 1 or parse(targets[0]) is None:
        raise ManifestInvalid(f'dependent "{element.get("name")}" must name one service')
    group = GroupDef("dependency")
    group.put("grouping", "astring", _require_attribute(element, "grouping"))
    group.put("restart_on", "astring", _require_attribute(element, "restart_on"))
    group.put("type", "astring", "service")
    _parse_properties(group, element)
    entity.dependents.append(
        DependentDef(_require_attribute(element, "name"), targets[0], group, _has_delete_flag(element))
    )


def _parse_method(entity: EntityDef, element: Element) -> None:
    group = entity.group(_require_attribute(element, "name"), "method", _has_delete_flag(element))
    group.put("exec", "astring", _require_attribute(element, "exec"))
    seconds = _require_attribute(element, "timeout_seconds")
    group.put("timeout_seconds", "count", canonical_value("count", seconds))
    group.put("type", "astring", _require_attribute(element, "type"))
    for child in element:
        if child.tag == "method_context":
            _parse_context(group, child)
    _parse_properties(group, element)


def _parse_context(group: GroupDef, element: Element) -> None:
    """Convert a method_context element to the properties that libscf's restarter_get_method_context(3SCF) reads."""
    for name in ("working_directory", "project", "resource_pool", "security_flags"):
        if element.get(name) is not None:
            group.put(name, "astring", _require_attribute(element, name))
    for child in element:
        if child.tag == "method_credential":
            group.put("use_profile", "boolean", "false")
            for name in ("user", "group", "supp_groups", "privileges", "limit_privileges"):
                if child.get(name) is not None:
                    group.put(name, "astring", _require_attribute(child, name))
        elif child.tag == "method_profile":
            group.put("use_profile", "boolean", "true")
            group.put("profile", "astring", _require_attribute(child, "name"))
        elif child.tag == "method_environment":
            group.put("environment", "astring", *map(_parse_variable, child.findall("envvar")))


def _parse_variable(element: Element) -> str:
    """Return an envvar element as NAME=VALUE. Raise `ManifestInvalid` if its name is reserved."""
    name = _require_attribute(element, "name")
    if name.startswith("SMF_"):
        raise ManifestInvalid(f'Invalid environment variable "{name}"; "SMF_" prefix is reserved.')
    return f"{name}={_require_attribute(element, 'value')}"


def _parse_loctexts(element: Element) -> list[tuple[str, str]]:
    """Return the locale and the text, joined into one line, of each loctext element."""
    lang = "{http://www.w3.org/XML/1998/namespace}lang"
    return [(e.get(lang) or "C", " ".join((e.text or "").split())) for e in element if e.tag == "loctext"]


def _parse_template(entity: EntityDef, element: Element) -> None:
    for child in element:
        if child.tag in ("common_name", "description"):
            for locale, text in _parse_loctexts(child):
                entity.group(f"tm_{child.tag}", "template").put(locale.replace("-", "_"), "ustring", text)
        elif child.tag == "documentation":
            for item in child:
                if item.tag == "manpage":
                    title = _require_attribute(item, "title")
                    section = _require_attribute(item, "section")
                    page = entity.group(f"tm_man_{title}{section}".replace(".", "_"), "template")
                    page.put("title", "ustring", title)
                    page.put("section", "astring", section)
                    page.put("manpath", "astring", item.get("manpath") or ":default")
                elif item.tag == "doc_link":
                    link = entity.group(f"tm_doc_{_require_attribute(item, 'name')}".replace(" ", "_"), "template")
                    link.put("name", "ustring", _require_attribute(item, "name"))
                    link.put("uri", "uri", _require_attribute(item, "uri"))
