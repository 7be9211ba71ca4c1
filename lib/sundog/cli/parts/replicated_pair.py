"""The options and questions of `sundog init` for two hosts without a shared disk."""

import ipaddress
import re
from functools import partial
from typing import Callable, Optional, Sequence

import click

from sundog.config.fields import Address, BadValue, Field, Name
from sundog.config.replica_fields import ReplicatedDataset
from sundog.config.sections.heartbeat_links import is_in_subnets
from sundog.joining.host_discovery import HostAddress
from sundog.joining.initial_config import WITNESS_NAME, InitialConfig, ReplicatedPair

OFFER = "Is this one of two hosts without a shared disk, which replicate their data?"


def parse_field(kind: type[Field], text: str) -> str:
    try:
        return str(kind.parse(text.strip()))
    except BadValue as error:
        raise click.BadParameter(str(error)) from error


def parse_option(parse: Callable[[str], str], option: str, text: str) -> str:
    try:
        return parse(text)
    except click.BadParameter as error:
        raise click.BadParameter(error.message, param_hint=f"'{option}'") from error


class PairSettings:
    """Checks the settings against this host, whose name is `node` and whose heartbeat addresses are `own`."""

    def __init__(self, node: str, own: Sequence[HostAddress], is_interactive: bool, is_remote: bool = False) -> None:
        """A standby that `is_remote` needs an address only on the routed links, if there are any."""
        self._node = node
        self._own = own
        self._shared = [link for link in own if is_remote and link.routed] or own
        self._is_interactive = is_interactive

    def choose_pair(self, dataset: Optional[str], standby: Optional[str], addresses: Sequence[str]) -> ReplicatedPair:
        """Return the pair from the options, and ask for those that are missing."""
        return ReplicatedPair(
            self._choose("--replicate", dataset, "Dataset to replicate", partial(parse_field, ReplicatedDataset)),
            self._choose("--standby", standby, "Host name of the standby", self._parse_standby),
            self._choose_addresses(addresses),
        )

    def choose_witness(self, witness: Optional[str], pair: Optional[ReplicatedPair]) -> str:
        taken = [*(own.address for own in self._own), *(pair.addresses if pair else ())]

        def parse(text: str) -> str:
            address = ipaddress.ip_address(parse_field(Address, text))
            if address.is_loopback or address in map(ipaddress.ip_address, taken):
                raise click.BadParameter(f"{address} is on a node, but the witness must run on a third host")
            return str(address)

        return self._choose("--witness", witness, "Address of the witness, a third host that breaks ties", parse)

    def _choose(self, option: str, given: Optional[str], question: str, parse: Callable[[str], str]) -> str:
        if given is not None:
            return parse_option(parse, option, given)
        if not self._is_interactive:
            raise click.UsageError(f"a replicated cluster also needs {option}")
        return str(click.prompt(question, value_proc=parse))

    def _parse_standby(self, text: str) -> str:
        name = parse_field(Name, text.partition(".")[0])  # a node is named by its host name without the domain
        if name.casefold() == self._node.casefold():
            raise click.BadParameter(f"{name} is this host; name the other one")
        return name

    def _choose_addresses(self, given: Sequence[str]) -> tuple[str, ...]:
        """Return the standby's address in each heartbeat network."""
        by_network: dict[str, str] = {}
        for text in (part for option in given for part in re.split(r"[,\s]+", option) if part):
            address = parse_option(partial(self._parse_address, self._own), "--standby-address", text)
            network = next(own.network for own in self._own if is_in_subnets(address, own.subnets))
            if by_network.setdefault(network, address) != address:
                raise click.BadParameter(f"there are two in {network}; give one", param_hint="'--standby-address'")
        return tuple(
            by_network.get(own.network)
            or self._choose(
                f"--standby-address with an address in {' or '.join(own.subnets)}",
                None,
                f"Address of the standby in {' or '.join(own.subnets)}",
                partial(self._parse_address, [own]),
            )
            for own in self._own
            if own in self._shared or own.network in by_network
        )

    def _parse_address(self, networks: Sequence[HostAddress], text: str) -> str:
        address = ipaddress.ip_address(parse_field(Address, text))
        if address in (ipaddress.ip_address(own.address) for own in networks):
            raise click.BadParameter(f"{address} is this host's address; give that of the standby")
        if not any(is_in_subnets(str(address), own.subnets) for own in networks):
            subnets = [subnet for own in networks for subnet in own.subnets]
            raise click.BadParameter(f"{address} is not in {' or '.join(subnets)}")
        return str(address)


def preparation_steps(draft: InitialConfig) -> list[str]:
    """Return what the operator must do for the witness and the replica before the cluster starts."""
    steps = []
    if draft.witness:
        steps += [
            f"run 'sundog key witness {WITNESS_NAME} FILE', and move FILE to {draft.witness}",
            f"run 'sundog init --as-witness --name {draft.cluster} --key FILE --listen {draft.witness}' there",
        ]
    if draft.pair is not None:
        pair = draft.pair
        own = next((seat for seat in draft.seats if seat.routed), draft.seats[0])
        parent = pair.dataset.rpartition("/")[0]
        above = f"dataset {parent}" if "/" in parent else f"a local pool {parent}"
        steps += [
            f"have {above} on both hosts, and {pair.dataset} on this host only",
            f"run 'sundog invite' here, and 'sundog join {own.address}' on {pair.standby}",
        ]
    return steps
