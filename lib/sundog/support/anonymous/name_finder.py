"""Finds names and free text in the configuration, the status and the journals. Each is yielded as (kind, text)."""

import json
import re
from collections.abc import Iterator, Mapping
from dataclasses import fields, is_dataclass
from typing import Any
from urllib.parse import urlsplit

from sundog.config.fields import Address, Field, PoolName, Word, ZoneName
from sundog.config.monitor_fields import ServerHost, Url
from sundog.core.cause import codes
from sundog.message_codec import restore
from sundog.messages import Message
from sundog.monitor.parts.host_checks import ImportedPoolName

FoundNames = Iterator[tuple[str, str]]

#: The kind of the values of these keys in cluster.yaml, also among the options of a fence agent.
_CONFIGURATION_KEYS = {
    **dict.fromkeys(("user", "proxy_user", "username", "login", "token"), "user"),
    **dict.fromkeys(("helo", "servers", "ip", "ipaddr", "plug"), "host"),
    **dict.fromkeys(("database", "service", "share", "table", "application", "entry"), "name"),
    **dict.fromkeys(("expect", "say"), "text"),
    "zone": "zone",
}
#: The arguments of a message that name a person.
_USER_ARGUMENTS = ("user", "other_user", "by")
#: Stored entries of earlier releases have no arguments. These patterns find people, and what they typed, in the
#: wording of those releases. `by` may have parentheses of its own.
_IN_ANY_TEXT = (
    r"^(?P<by>.{1,400}?) (?:asks: |may not |has forced quorum|has written a backup|accepts the loss)",
    r" asks: (?:give|take from) (?P<by>\S+)",
    r"sundog allow (?P<by>[^\s-]\S*)",
    r"^'[\w-]+' of (?P<by>.{1,400}?) has failed",
    r"an operator drained \S+: (?P<text>.+)",
)
_REASON = r"^[^:]*: (?P<text>.*) \((?P<by>[^()]*(?:\([^()]*\)[^()]*)?)\)$"
_BY_CODE = {
    "NOTE": r"^(?P<text>(?P<by>.*?)(?:: .*)?)$",
    "MAINTENANCE": _REASON,
    "MAINTENANCE-OVER": _REASON,
    "STRETCHED": _REASON,
}
_LONGEST_ENTRY = 8192
#: An entry that is no JSON: in the log of a service, or in a line of a journal that was cut off.
_OTHER_ENTRIES = (r'"code": ?"([A-Z-]+)".{0,400}"text": ?"(.*)', rf"\b({'|'.join(_BY_CODE)}|ASKED|DENIED):? +(.*)")


def find_in_configuration(value: Any, key: str = "") -> FoundNames:
    """Search a Cluster, or the part of it that is stored under `key`."""
    if isinstance(value, str):
        yield from _in_value(value, key)
    elif is_dataclass(value):
        yield from find_in_configuration({field.name: getattr(value, field.name) for field in fields(value)})
    elif hasattr(value, "_asdict"):
        yield from find_in_configuration(value._asdict())
    elif isinstance(value, Mapping):
        for name, item in value.items():
            yield from find_in_configuration(item, name)
    elif isinstance(value, tuple):
        for item in value:
            yield from find_in_configuration(item, key)


def _in_value(value: str, key: str) -> FoundNames:
    if isinstance(value, Field):
        yield from ((kind, name) for kind, name in value.beneath if kind == "pool")
    if isinstance(value, (PoolName, ImportedPoolName)):
        yield "pool", value
    elif isinstance(value, ZoneName):
        yield "zone", value
    elif re.fullmatch(r"[^\s@:]+@[\w.-]+", value):
        yield "mail", value
    elif isinstance(value, Url):
        yield from _host(urlsplit(value).hostname or "")
    elif isinstance(value, ServerHost) or key == "hosts" or getattr(value, "exclusive", "") == "name":
        yield from _host(value)
    elif _CONFIGURATION_KEYS.get(key) == "host" or key == "source" and re.match(r"[\w.-]+:/", value):
        yield from _host(re.sub(r":(?:\d+|/.*)$", "", value).strip("[]"))
    elif key in _CONFIGURATION_KEYS and not isinstance(value, Word):
        yield _CONFIGURATION_KEYS[key], value


def _host(name: str) -> FoundNames:
    if Address.objection(name):
        yield "host", name


def find_in_text(text: str) -> FoundNames:
    """Search one part of the bundle, line by line: JSON, or a log."""
    yield from (("home", user) for user in re.findall(r"/home/([^/\s'\",:]+)", text))
    for line in text.split("\n"):
        try:
            names = list(_in_json(json.loads(line, object_hook=restore)))
        except (ValueError, RecursionError):
            entries = filter(None, (re.search(pattern, line[:_LONGEST_ENTRY]) for pattern in _OTHER_ENTRIES))
            names = [name for entry in entries for name in _in_sentence(entry[2], entry[1])]
        yield from names


def _in_json(value: Any) -> FoundNames:
    if isinstance(value, Message):
        yield from _in_message(value)
    if isinstance(value, list):
        for item in value:
            yield from _in_json(item)
    if not isinstance(value, dict):
        return
    for key, item in value.items():
        if not isinstance(item, str):
            yield from _in_json(item)
        elif key in ("by", "user", "author"):
            yield from _in_argument("user", item)
        elif key == "comment" or key == "reason" and "by" in value:
            yield from _in_argument("comment", item)
        elif isinstance(item, Message):
            yield from _in_message(item)
        elif key == "detail" and value.get("code") in (codes.DRAINED, codes.SUSPENDED):
            yield "text", item
        elif key in ("text", "why"):
            yield from _in_sentence(item, str(value.get("code")))


def _in_message(message: Message) -> FoundNames:
    for name, value in (*message.arguments.items(), *(("", part) for part in message.parts)):
        if isinstance(value, str):
            yield from _in_argument(name.rstrip("_"), value)  # a value that was cut may have this suffix


def _in_argument(name: str, value: str) -> FoundNames:
    if isinstance(value, Message):
        yield from _in_message(value)
        if not value.arguments and not value.parts:
            return  # Sundog's own words, such as "no reason given"
    if name in _USER_ARGUMENTS:
        yield from _people(value)
    elif name == "comment":
        yield "text", value
    elif name == "host":
        yield from _host(value)
    elif not isinstance(value, Message):
        yield from _in_sentence(value, "")  # a stored text may lack its message ID


def _in_sentence(sentence: str, code: str) -> FoundNames:
    for pattern in filter(None, (_BY_CODE.get(code), *_IN_ANY_TEXT)):
        match = re.search(pattern, sentence[:_LONGEST_ENTRY])
        groups = match.groupdict() if match else {}
        if "by" in groups:
            yield from _people(groups["by"])
        if "text" in groups:
            yield "text", groups["text"]


def _people(by: str) -> FoundNames:
    """Yield the user names in `by`, which is "ann", "ann as root", or for the console "ann from 10.0.0.5 (oidc, Ann
    Lee)".
    """
    if by != "a program":
        for pattern in (r"^(\S+)", r" as (\S+)", r"\([^(),]*, ([^()]+)\)"):
            yield from (("user", name) for name in re.findall(pattern, by))
