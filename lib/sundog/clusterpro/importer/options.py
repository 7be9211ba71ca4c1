"""The inputs of a conversion besides clp.conf: the operator's options, the host's facts, and questions."""

from collections.abc import Callable, Mapping
from typing import NamedTuple


class Question(NamedTuple):
    """`kind` is network, address or password. `check` raises BadValue for an invalid answer."""

    kind: str
    subject: str
    text: str
    default: str = ""
    check: Callable[[str], object] = str


class ImportOptions(NamedTuple):
    """All values have been validated. The callables return None if they have no answer."""

    networks: tuple[str, ...] = ()
    addresses: tuple[tuple[str, str], ...] = ()  # further addresses: the server's name in clp.conf, and the address
    host_addresses: tuple[str, ...] = ()  # of the host that runs the import, with prefix lengths
    passwords: Mapping[str, str] = {}  # by the name of the secret
    copies_passwords: bool = True  # False if the result has no safe place for them, as in a browser
    quorum_disk: str = ""
    prefers_ping: bool = False
    heartbeat_timeout: str = ""
    export_zone: Callable[[str], str | None] = lambda zone: None
    ask: Callable[[Question], str | None] = lambda question: None
