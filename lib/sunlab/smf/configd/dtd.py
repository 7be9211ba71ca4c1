"""Validates a service bundle against service_bundle.dtd.1, as libxml2 does in svccfg for every bundle except a profile.
No I/O.

The rules are those that the DTDs of both systems share: the elements and their order, the attributes and their values.
"""

import re
from collections.abc import Iterator
from xml.etree.ElementTree import Element

PATH = "/usr/share/lib/xml/dtd/service_bundle.dtd.1"
_DOCTYPE = re.compile(r"<!DOCTYPE\s+\S+(?:\s+SYSTEM\s+[\"']([^\"']*)[\"'])?")
_BOOLEAN = "true|false"
_TYPES = (
    "count|integer|opaque|host|hostname|net_address|net_address_v4|net_address_v6|time|astring|ustring|boolean|fmri|uri"
)
_LISTS = [f"{kind}_list" for kind in _TYPES.split("|")]
_GROUPING = "require_all|require_any|exclude_all|optional_all"
_RESTART = "error|restart|refresh|none"
_PROPERTIES = "stability? (propval|property)*"
_ENTITY = "restarter? dependency* dependent* method_context? exec_method* notification_parameters* property_group*"

# The content model and the attributes of each element. NAME takes any value, NAME=A|B takes one of those listed, and ?
# marks an optional attribute.
_ELEMENTS: dict[str, tuple[str, str]] = {
    "service_bundle": ("(service_bundle*|service*|include*)", "type name"),
    "include": ("fallback", "href parse?=xml|text encoding?"),
    "fallback": ("", ""),
    "service": (
        f"create_default_instance? single_instance? {_ENTITY} instance* stability? template?",
        "name version type=service|restarter|milestone",
    ),
    "instance": (f"{_ENTITY} template?", f"name enabled={_BOOLEAN}"),
    "create_default_instance": ("", f"enabled={_BOOLEAN}"),
    "single_instance": ("", ""),
    "restarter": ("service_fmri", ""),
    "service_fmri": ("", "value"),
    "dependency": (
        f"service_fmri* {_PROPERTIES}",
        f"name grouping={_GROUPING} restart_on={_RESTART} type delete?={_BOOLEAN}",
    ),
    "dependent": (
        f"service_fmri {_PROPERTIES}",
        f"name grouping={_GROUPING} restart_on={_RESTART} delete?={_BOOLEAN} override?={_BOOLEAN}",
    ),
    "exec_method": (
        f"method_context? {_PROPERTIES}",
        f"type=method|monitor name exec timeout_seconds delete?={_BOOLEAN}",
    ),
    "method_context": (
        "(method_profile|method_credential)? method_environment?",
        "security_flags? working_directory? project? resource_pool?",
    ),
    "method_profile": ("", "name"),
    "method_credential": ("", "user group? supp_groups? privileges? limit_privileges?"),
    "method_environment": ("envvar+", ""),
    "envvar": ("", "name value"),
    "property_group": (_PROPERTIES, f"name type delete?={_BOOLEAN}"),
    "propval": ("", f"name type={_TYPES} value override?={_BOOLEAN}"),
    "property": (f"({'|'.join(_LISTS)})?", f"name type={_TYPES} override?={_BOOLEAN}"),
    "value_node": ("", "value"),
    "stability": ("", "value=Standard|Stable|Evolving|Unstable|External|Obsolete"),
    "notification_parameters": ("event type+", ""),
    "event": ("", "value"),
    "type": ("(parameter|paramval)*", f"name active?={_BOOLEAN}"),
    "parameter": ("value_node*", "name"),
    "paramval": ("", "name value"),
    "template": ("common_name description? documentation? pg_pattern*", ""),
    "common_name": ("loctext+", ""),
    "description": ("loctext+", ""),
    "units": ("loctext+", ""),
    "loctext": ("", "lang"),
    "documentation": ("(doc_link|manpage)*", ""),
    "doc_link": ("", "name uri"),
    "manpage": ("", "title section manpath?"),
    "pg_pattern": (
        "common_name? description? prop_pattern*",
        f"name? type? required?={_BOOLEAN} target?=this|instance|delegate|all",
    ),
    "prop_pattern": (
        "common_name? description? units? visibility? cardinality? internal_separators? values? constraints? choices?",
        f"name type?={_TYPES} required?={_BOOLEAN}",
    ),
    "visibility": ("", "value=hidden|readonly|readwrite"),
    "cardinality": ("", "min? max?"),
    "internal_separators": ("", ""),
    "values": ("value+", ""),
    "value": ("common_name? description?", "name"),
    "constraints": ("value* range*", ""),
    "range": ("", "min max"),
    "choices": ("value* range* include_values*", ""),
    "include_values": ("", "type=constraints|values"),
    **dict.fromkeys(_LISTS, ("value_node+", "")),
}
_WITH_TEXT = ("loctext", "internal_separators")


def find_system_id(text: str) -> "str | None":
    """Return the system identifier of the DOCTYPE: "" if it has none, None if the document has no DOCTYPE."""
    match = _DOCTYPE.search(text)
    return None if match is None else match.group(1) or ""


def find_errors(root: Element) -> Iterator[str]:
    """Yield a message for each violation of the DTD."""
    for element in root.iter():
        name = strip_namespace(element.tag)
        if name not in _ELEMENTS:
            yield f"No declaration for element {name}"
            continue
        content, attributes = _ELEMENTS[name]
        children = "".join(f"{strip_namespace(child.tag)} " for child in element)
        if not re.fullmatch(_content_pattern(content), children):
            yield (f"Element {name} content does not follow the DTD, expecting ({content}), got ({children.strip()})")
        texts = [element.text, *(child.tail for child in element)]
        if name not in _WITH_TEXT and any((text or "").strip() for text in texts):
            yield f"Element {name} content does not follow the DTD, got CDATA"
        yield from _check_attributes(
            name, attributes.split(), {strip_namespace(key): value for key, value in element.attrib.items()}
        )


def strip_namespace(name: str) -> str:
    return name.rpartition("}")[2]


def _content_pattern(content: str) -> str:
    """Convert a content model such as `a? (b|c)*` to a regular expression over names that are each followed
    by a space.
    """
    return re.sub(r"(\w+)", "(?:\\1\0)", content).replace(" ", "").replace("\0", " ")


def _check_attributes(name: str, declarations: list[str], given: dict[str, str]) -> Iterator[str]:
    known = []
    for declaration in declarations:
        key, _, choice = declaration.partition("=")
        known.append(key.rstrip("?"))
        value = given.get(key.rstrip("?"))
        if value is None and not key.endswith("?"):
            yield f"Element {name} does not carry attribute {key}"
        elif value is not None and choice and value not in choice.split("|"):
            yield f'Value "{value}" for attribute {key.rstrip("?")} of {name} is not among the enumerated set'
    for key in given:
        if key not in known and key not in ("base", "noNamespaceSchemaLocation"):
            yield f"No declaration for attribute {key} of element {name}"
