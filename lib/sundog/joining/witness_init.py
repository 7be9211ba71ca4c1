"""Gives this host the configuration of a witness, and the key of the cluster that it serves."""

import ipaddress
import os
from pathlib import Path

from sundog.atomic_files import write_atomically
from sundog.config import witness_config
from sundog.config.model import WitnessHolder
from sundog.config.sections.quorum_devices import Server
from sundog.config.witness_config import WitnessConfig
from sundog.directories import make_directory
from sundog.errors import ConfigProblem, SundogError
from sundog.joining import host_discovery
from sundog.joining.node_paths import NodePaths
from sundog.messages import msg
from sundog.net.key_files import format_key_file, load_key
from sundog.system.run import Run

_KEY_REMEDY = msg("create it on a node with 'sundog key witness', and copy it here with 'scp -p'")
TEMPLATE = """\
# The witness on this host. After a change, run 'sundog init --as-witness'.
listen: "{listen}"
directory: {directory}
clusters:
  "{cluster}": {{key_file: {key_file}}}
"""


def config_path(places: NodePaths) -> str:
    return os.path.join(places.etc, "witness.yaml")


def parse_listen(text: str) -> Server:
    """Parse ADDRESS or ADDRESS:PORT. Raises BadValue."""
    try:
        address = ipaddress.ip_address(text.strip("[]"))
    except ValueError:
        return Server.parse(text)
    host = f"[{address}]" if address.version == 6 else str(address)
    return Server.parse(f"{host}:{WitnessHolder.port}")


def choose_listen(run: Run, given: Server | None) -> Server:
    """Return `given` if this host has that address, or else the host's only address. Raises SundogError."""
    addresses = host_discovery.find_all_addresses(run)
    if not addresses:
        raise SundogError(
            msg("this host has no address at which other nodes could reach it"), msg("give the host an address")
        )
    if given is None and len(addresses) == 1:
        return parse_listen(addresses[0])
    if given is None:
        raise ConfigProblem(
            msg("this host has several addresses: {addresses}", addresses=", ".join(addresses)),
            msg("choose one with --listen"),
        )
    address = ipaddress.ip_address(given.address)
    if not address.is_unspecified and address not in map(ipaddress.ip_address, addresses):
        raise ConfigProblem(
            msg("this host does not have the address {address}", address=address),
            msg("choose one of {addresses}", addresses=", ".join(addresses)),
        )
    return given


def write_first_config(places: NodePaths, cluster: str, key_source: str, listen: Server, directory: str) -> list[str]:
    """Write the key and then witness.yaml, and return their paths. Raises SundogError."""
    key_file = os.path.join(places.etc, "keys", cluster)
    written = install_key(key_source, key_file)
    text = TEMPLATE.format(listen=listen, directory=directory, cluster=cluster, key_file=key_file)
    write_atomically(config_path(places), text.encode(), 0o644)
    os.chmod(config_path(places), 0o644)
    return [*written, config_path(places)]


def install_key(source: str, target: str) -> list[str]:
    """Copy the key to `target`, unless it is there. Return the paths written. Another key is never overwritten."""
    if not os.path.exists(source):
        raise ConfigProblem(msg("{source} does not exist", source=source), _KEY_REMEDY)
    try:
        key = load_key(source)
    except ConfigProblem as error:
        # A key that is made up on this host would not be the cluster's.
        raise ConfigProblem(error.what, _KEY_REMEDY) from None
    if os.path.lexists(target):
        if load_key(target) != key:
            raise SundogError(
                msg("{target} holds another key", target=target),
                msg("to change the key, see docs/reference/witness.md"),
            )
        return []
    for directory in (Path(target).parents[1], Path(target).parent):
        if not directory.exists():
            make_directory(str(directory), 0o755)
    write_atomically(target, format_key_file(key))
    return [target]


def load_existing(places: NodePaths, cluster: str | None, listen: Server | None) -> WitnessConfig:
    """Load witness.yaml, which must agree with the options that were given. Raises ConfigError, ConfigProblem."""
    path = config_path(places)
    settings = witness_config.load(path)
    remedy = msg("edit that file, then repeat the command")
    if cluster is not None and cluster not in settings.key_files:
        raise ConfigProblem(
            msg("{path} exists, and does not list the cluster {cluster}", path=path, cluster=cluster), remedy
        )
    if listen is not None and (listen.address, listen.port) != (settings.address, settings.port):
        raise ConfigProblem(msg("{path} exists, and has another value of 'listen'", path=path), remedy)
    return settings
