"""Parses the FMRIs of services and instances, and matches them against patterns (svcs(1) OPERANDS, smf(7)). No I/O."""

import re
from collections.abc import Callable, Iterable
from fnmatch import translate
from functools import lru_cache
from typing import NamedTuple

SCHEME = "svc:/"
#: An identifier, after an optional provider and a comma. Only the provider may contain dots (libuutil, uu_ident.c).
ILLUMOS_COMPONENT = re.compile(r"(?:[A-Za-z][A-Za-z0-9_.-]*,)?[A-Za-z][A-Za-z0-9_-]*")
#: Solaris also accepts dots in the identifier (smf(7)).
COMPONENT = re.compile(r"(?:[A-Za-z][A-Za-z0-9_.-]*,)?[A-Za-z][A-Za-z0-9_.-]*")
MAX_NAME_LENGTH = 119  # repcache_protocol.h, REP_PROTOCOL_NAME_LEN
MASTER = "svc:/system/svc/restarter:default"
GOALS = "svc:/milestone/goals:default"  # Solaris 11.4: the host's goal services; in maintenance if they cannot run


class Fmri(NamedTuple):
    """The name of a service or, if `instance` is set, of an instance."""

    service: str
    instance: str | None

    def __str__(self) -> str:
        return SCHEME + self.service + (f":{self.instance}" if self.instance is not None else "")


@lru_cache(4096)
def parse(text: str) -> Fmri | None:
    """Parse a full FMRI, `svc:/S[:I]` or `svc://localhost/S[:I]`, ignoring any `/:properties/...`.

    Return None if it is invalid.
    """
    if text.startswith("svc://localhost/"):
        text = SCHEME + text[len("svc://localhost/") :]
    if not text.startswith(SCHEME):
        return None
    body = text[len(SCHEME) :].split("/:properties", 1)[0].lstrip("/")
    service, colon, instance = body.partition(":")
    if not all(COMPONENT.fullmatch(c) for c in service.split("/")) or (colon and not COMPONENT.fullmatch(instance)):
        return None
    return Fmri(service, instance if colon else None)


def is_valid_name(name: str, dots: bool) -> bool:
    """Return whether the name is valid for an instance, a property group or a property.

    `dots` is `Platform.dotted_names`.
    """
    return len(name) <= MAX_NAME_LENGTH and bool((COMPONENT if dots else ILLUMOS_COMPONENT).fullmatch(name))


def is_valid_service(name: str, dots: bool) -> bool:
    return len(name) <= MAX_NAME_LENGTH and all(is_valid_name(component, dots) for component in name.split("/"))


def is_valid_fmri(text: str, dots: bool) -> bool:
    """Return whether the text is a valid value of the type fmri (libscf, scf_parse_fmri).

    The prefix `svc:/` is optional.
    """
    if text.startswith("file:"):
        return bool(re.fullmatch(r"file:(?://(?:localhost)?/.+|/[^/].*)", text))
    body, _, properties = re.sub(r"^(?:svc:)?(?://(?:localhost)?)?/?", "", text).partition("/:properties/")
    service, colon, instance = body.partition(":")
    names = [*([instance] if colon else []), *(properties.split("/") if properties else [])]
    return (not body or is_valid_service(service, dots)) and all(is_valid_name(component, dots) for component in names)


def is_glob(pattern: str) -> bool:
    return "*" in pattern or "?" in pattern or "[" in pattern


@lru_cache(64)
def compile_glob(pattern: str) -> Callable[[str], object]:
    """Return a function that tests whether a full FMRI matches the glob."""
    return re.compile(translate(pattern if pattern.startswith("svc:") else f"{SCHEME}{pattern}")).match


def matches_instance(pattern: str, service: str, instance: str) -> bool:
    """Return whether `pattern`, a full FMRI, an abbreviation or a glob, matches this instance."""
    if is_glob(pattern):
        return bool(compile_glob(pattern)(f"{SCHEME}{service}:{instance}"))
    if pattern.startswith("svc:"):
        exact = parse(pattern)
        return exact is not None and exact.service == service and exact.instance in (None, instance)
    name, colon, instance_name = pattern.lstrip("/").partition(":")
    if colon:
        return instance_name == instance and (name == "" or _is_suffix(name, service))
    return name == instance or _is_suffix(name, service)


def matches_service(pattern: str, service: str) -> bool:
    """Return whether `pattern` matches the service itself, and names no instance."""
    if is_glob(pattern):
        return bool(compile_glob(pattern)(SCHEME + service))
    if pattern.startswith("svc:"):
        exact = parse(pattern)
        return exact is not None and exact == Fmri(service, None)
    return ":" not in pattern and _is_suffix(pattern.lstrip("/"), service)


def _is_suffix(name: str, service: str) -> bool:
    """Return whether `name` is all of `service`, or its trailing components."""
    return name != "" and (service == name or service.endswith("/" + name))


def select(pattern: str, instances: Iterable[Fmri]) -> list[Fmri]:
    return [i for i in instances if matches_instance(pattern, i.service, i.instance or "")]


def log_name(service: str, instance: str) -> str:
    """Return the name of an instance's log file in /var/svc/log."""
    return f"{service.replace('/', '-')}:{instance}.log"
