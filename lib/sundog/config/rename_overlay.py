"""Applies an overlay, which adapts one cluster's configuration to another cluster by replacing names and addresses.

All replacements are made in one pass, so two names can be swapped. Comments and layout are preserved.
"""

import re
from collections.abc import Mapping
from ipaddress import IPv4Address, IPv4Network, IPv6Address, IPv6Network, ip_address, ip_network
from typing import NamedTuple

from yaml.nodes import MappingNode, Node, ScalarNode

from sundog.config.yaml_parser import compose
from sundog.errors import ConfigProblem
from sundog.messages import msg

KEYS = ("cluster", "names", "addresses")
ADDRESS_PATTERN = (
    r"(?<![\w.])(?:\d{1,3}\.){3}\d{1,3}(?!\w|\.\d)|(?<![\w:])(?:[0-9a-fA-F]{0,4}:){2,7}[0-9a-fA-F]{0,4}(?![\w:])"
)

Network = IPv4Network | IPv6Network


class OverlayResult(NamedTuple):
    """The adapted configuration. `kept` lists the addresses, outside comment lines, that the overlay does not cover."""

    source: str
    files: dict[str, str]
    kept: list[str]


class Overlay:
    """A parsed overlay file. All methods raise ConfigProblem with the file name and line."""

    def __init__(self, text: str, name: str) -> None:
        self._name = name
        self._cluster = ""
        self._names: dict[str, str] = {}
        self._networks: dict[Network, Network] = {}
        self._unused: dict[object, Node] = {}
        self._kept: set[str] = set()
        for key, value in self._pairs(compose(text, name, msg("its keys are {keys}", keys=", ".join(KEYS)))):
            if key.value not in KEYS:
                raise self._error_at(
                    key,
                    msg("unknown key {key!r}", key=key.value),
                    msg("an overlay has {keys}", keys=", ".join(KEYS)),
                )
            if key.value == "cluster":
                self._cluster = self._word(value)
            else:
                for old, new in self._pairs(value):
                    (self._add_name if key.value == "names" else self._add_network)(old, new)

    def apply_to(self, source: str, files: Mapping[str, str]) -> OverlayResult:
        """Apply the overlay to a valid configuration and its referenced files."""
        text = self._replace_all(source)
        others = {self._replace_all(name): self._replace_all(content) for name, content in files.items()}
        for unused in self._unused.values():
            raise self._error_at(
                unused,
                msg("the configuration does not contain {value}", value=unused.value),
                msg("correct it, or remove the line"),
            )
        for key, value in compose(text, "cluster.yaml").value:
            if key.value == "cluster" and self._cluster:
                text = text[: value.start_mark.index] + self._cluster + text[value.end_mark.index :]
        used = re.findall(ADDRESS_PATTERN, re.sub(r"(?m)^\s*#.*", "", "\n".join((source, *files.values()))))
        return OverlayResult(text, others, sorted(self._kept.intersection(used)))

    def _add_name(self, old: Node, new: Node) -> None:
        self._names[old.value] = self._word(new)
        self._unused[old.value] = old

    def _add_network(self, old: Node, new: Node) -> None:
        try:
            before, after = ip_network(old.value), ip_network(self._word(new))
        except ValueError as error:
            raise self._error_at(
                old, str(error), msg("write 10.0.0.0/24 for a network, 10.0.0.9 for an address")
            ) from error
        if (before.version, before.prefixlen) != (after.version, after.prefixlen):
            raise self._error_at(
                old,
                msg("{before} and {after} differ in size", before=before, after=after),
                msg("give both the same prefix length"),
            )
        self._networks[before] = after
        self._unused[before] = old

    def _replace_all(self, text: str) -> str:
        names = (rf"(?<![\w-]){re.escape(name)}(?![\w-])" for name in sorted(self._names, key=len, reverse=True))
        return re.sub("|".join((*names, ADDRESS_PATTERN)), lambda match: self._replacement_for(match[0]), text)

    def _replacement_for(self, word: str) -> str:
        if word in self._names:
            self._unused.pop(word, None)
            return self._names[word]
        address = _parse_address(word)
        if address is None:
            return word
        network = max(
            (candidate for candidate in self._networks if address in candidate),
            key=lambda candidate: candidate.prefixlen,
            default=None,
        )
        if network is None:
            self._kept.update(() if address.is_loopback or address.is_unspecified else (word,))
            return word
        self._unused.pop(network, None)
        return str(self._networks[network][int(address) - int(network[0])])

    def _pairs(self, node: Node) -> list[tuple[Node, Node]]:
        if not isinstance(node, MappingNode):
            raise self._error_at(node, msg("a mapping is expected"), msg("write 'old: new' on each line"))
        seen = set()
        for key, _ in node.value:
            if self._word(key) in seen:
                raise self._error_at(key, msg("{key} is given twice", key=key.value), msg("keep one"))
            seen.add(key.value)
        return list(node.value)

    def _word(self, node: Node) -> str:
        if not isinstance(node, ScalarNode) or not re.fullmatch(r"[\w./:@+-]+", node.value):
            raise self._error_at(node, msg("a single word is expected"), msg("use letters, digits and . / : @ + - _"))
        return str(node.value)

    def _error_at(self, node: Node, what: str, remedy: str) -> ConfigProblem:
        return ConfigProblem(
            msg("{name}:{line}: {what}", name=self._name, line=node.start_mark.line + 1, what=what), remedy
        )


def _parse_address(word: str) -> IPv4Address | IPv6Address | None:
    """Return the IP address, or None for text that only resembles one, such as a time of day or a MAC address."""
    try:
        return ip_address(word)
    except ValueError:
        return None
