"""The command line of a resource's SMF method."""

from collections.abc import Mapping
from typing import Any, get_args

METHOD = "/lib/svc/method/sundog-resource"
#: The properties that every instance has, besides the parameters of its type.
COMMON_PROPERTIES = ("group", "resource")


def format_method_line(type_name: str, method: str, annotations: Mapping[str, Any]) -> str:
    """Return the command line, with svc.startd's tokens. `annotations` has each parameter of the type, in order."""
    # With a comma in the token, svc.startd joins the values of a property into one argument.
    return f"{METHOD} {type_name} {method} " + " ".join(
        f"{key}=%{{sundog/{key}{',' if _may_be_long_list(annotations.get(key)) else ''}}}"
        for key in (*COMMON_PROPERTIES, *annotations)
    )


def _may_be_long_list(annotation: Any, is_item: bool = False) -> bool:
    arguments = get_args(annotation)
    if not arguments:
        return is_item and getattr(annotation, "allows_long_list", False)
    return _may_be_long_list(arguments[0], Ellipsis in arguments)
