"""The options and questions of `sundog init` for two hosts without a shared disk."""

import ipaddress
import re
from collections.abc import Callable, Sequence
from functools import partial

import click

from sundog.cli.parts import dialogue
from sundog.config.fields import Address, BadValue, Field, Name
from sundog.config.model import Timing
from sundog.config.replica_fields import MaxLoss, ReplicatedDataset
from sundog.config.replica_routes import DEFAULT_EVERY_S, suggest_max_loss
from sundog.config.sections.heartbeat_links import is_in_subnets
from sundog.joining.host_discovery import HostAddress
from sundog.joining.initial_config import WITNESS_NAME, InitialConfig, ReplicatedPair
from sundog.messages import join, msg

OFFER = msg("Set up replication to a standby on these networks now? Replicas and sites can be added later.")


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

    def choose_pair(self, dataset: str | None, standby: str | None, addresses: Sequence[str]) -> ReplicatedPair:
        """Return the pair from the options, and ask for those that are missing."""
        return ReplicatedPair(
            self._choose("--replicate", dataset, msg("Dataset to replicate"), partial(parse_field, ReplicatedDataset)),
            self._choose("--standby", standby, msg("Host name of the standby"), self._parse_standby),
            self._choose_addresses(addresses),
        )

    def choose_witness(self, witness: str | None, pair: ReplicatedPair | None) -> str:
        taken = [*(own.address for own in self._own), *(pair.addresses if pair else ())]

        def parse(text: str) -> str:
            address = ipaddress.ip_address(parse_field(Address, text))
            if address.is_loopback or address in map(ipaddress.ip_address, taken):
                raise click.BadParameter(
                    msg("{address} is on a node, but the witness must run on a third host", address=address)
                )
            return str(address)

        return self._choose("--witness", witness, msg("Address of the witness, a third host that breaks ties"), parse)

    def choose_max_loss(self, given: str | None, timing: Timing) -> str:
        """Return the replica's `max_loss`, or "" for a script that gives none."""
        if given is None and not self._is_interactive:
            return ""
        question = msg(
            "Most writes that a failover may lose (suggested: {suggested}; 0s makes it wait for you)",
            suggested=suggest_max_loss(DEFAULT_EVERY_S, timing),
        )

        def parse(text: str) -> str:
            value = MaxLoss(parse_field(MaxLoss, text))
            least_s = timing.smallest_max_loss_s(DEFAULT_EVERY_S)
            if 0 < value.seconds < least_s:
                raise click.BadParameter(msg("with this timeout, give 0s or at least {seconds:g}s", seconds=least_s))
            return str(value)

        return self._choose("--max-loss", given, question, parse)

    def _choose(self, option: str, given: str | None, question: str, parse: Callable[[str], str]) -> str:
        if given is not None:
            return parse_option(parse, option, given)
        if not self._is_interactive:
            raise click.UsageError(msg("a replicated cluster also needs {option}", option=option))
        return str(dialogue.prompt(question, value_proc=parse))

    def _parse_standby(self, text: str) -> str:
        name = parse_field(Name, text.partition(".")[0])  # a node is named by its host name without the domain
        if name.casefold() == self._node.casefold():
            raise click.BadParameter(msg("{name} is this host; name the other one", name=name))
        return name

    def _choose_addresses(self, given: Sequence[str]) -> tuple[str, ...]:
        """Return the standby's address in each heartbeat network."""
        by_network: dict[str, str] = {}
        for text in (part for option in given for part in re.split(r"[,\s]+", option) if part):
            address = parse_option(partial(self._parse_address, self._own), "--standby-address", text)
            network = next(own.network for own in self._own if is_in_subnets(address, own.subnets))
            if by_network.setdefault(network, address) != address:
                raise click.BadParameter(
                    msg("there are two in {network}; give one", network=network), param_hint="'--standby-address'"
                )
        return tuple(
            by_network.get(own.network)
            or self._choose(
                msg("--standby-address with an address in {subnets}", subnets=join(msg(" or "), own.subnets)),
                None,
                msg("Address of the standby in {subnets}", subnets=join(msg(" or "), own.subnets)),
                partial(self._parse_address, [own]),
            )
            for own in self._own
            if own in self._shared or own.network in by_network
        )

    def _parse_address(self, networks: Sequence[HostAddress], text: str) -> str:
        address = ipaddress.ip_address(parse_field(Address, text))
        if address in (ipaddress.ip_address(own.address) for own in networks):
            raise click.BadParameter(msg("{address} is this host's address; give that of the standby", address=address))
        if not any(is_in_subnets(str(address), own.subnets) for own in networks):
            subnets = [subnet for own in networks for subnet in own.subnets]
            raise click.BadParameter(
                msg("{address} is not in {subnets}", address=address, subnets=join(msg(" or "), subnets))
            )
        return str(address)


def preparation_steps(draft: InitialConfig) -> list[str]:
    """Return what the operator must do for the witness and the replica before the cluster starts."""
    steps = []
    if draft.witness:
        steps += [
            msg(
                "run 'sundog key witness {witness_name} FILE', and move FILE to {witness}",
                witness_name=WITNESS_NAME,
                witness=draft.witness,
            ),
            msg(
                "run 'sundog init --as-witness --name {cluster} --key FILE --listen {witness}' there",
                cluster=draft.cluster,
                witness=draft.witness,
            ),
        ]
    if draft.pair is not None:
        pair = draft.pair
        own = next((seat for seat in draft.seats if seat.routed), draft.seats[0])
        parent = pair.dataset.rpartition("/")[0]
        above = msg("dataset {parent}", parent=parent) if "/" in parent else msg("a local pool {parent}", parent=parent)
        steps += [
            msg("have {parent} on both hosts, and {dataset} on this host only", parent=above, dataset=pair.dataset),
            msg(
                "run 'sundog invite' here, and 'sundog join {address}' on {standby}",
                address=own.address,
                standby=pair.standby,
            ),
        ]
    return steps
