"""snmp: sends traps and informs of SNMP v2c and v3 with pysnmp. parts/mibs.py builds their contents."""

import contextlib
import importlib
import os
import time
from collections.abc import Iterator, Mapping
from typing import Annotated, Any, NamedTuple

from sundog.alert import Message
from sundog.config.fields import Field, Word
from sundog.config.monitor_fields import PasswordFile, Port, ServerHost
from sundog.errors import ConfigProblem, SundogError
from sundog.messages import msg, strerror

TITLE = "SNMP notification"
EXAMPLE = "{type: snmp, server: 10.0.0.50, community_file: /etc/sundog/community}"
NEEDS = ("pysnmp",)
#: The boot counter of this node's own engine.
BOOTS_FILE = "/var/sundog/snmp-boots"
_ATTEMPTS = 4
_ANSWER_S = 5.0
_HASHES = {"sha": "HMAC96_SHA", "sha256": "HMAC192_SHA256", "sha512": "HMAC384_SHA512"}
#: 2020-01-01. The clock of the cluster's engine began then, so it is about the same on all nodes.
_ENGINE_BEGAN = 1577836800
_MAX_BOOTS = (1 << 31) - 2
_SHORTEST_PASSWORD = 8
#: RFC 3411: an engine ID has an enterprise number, a format (4: text, 5: octets), and at most 27 bytes.
_TEXT_ID = b"\x80\x00\x00\x00\x04"
_OCTETS_ID = b"\x80\x00\x00\x00\x05"
_ID_BYTES = 27


class Kind(Word):
    """An inform is acknowledged, and sent again until it is; a trap may be lost."""

    allowed = ("inform", "trap")


class Mib(Word):
    """SYSLOG-MSG-MIB or SUNDOG-MIB."""

    allowed = ("syslog", "sundog")


class Hash(Word):
    """The hash algorithm of SNMP v3 authentication."""

    allowed = tuple(_HASHES)


class Engine(Word):
    """The scope of an engine ID: one for the cluster, or one for each node."""

    allowed = ("cluster", "node")


class UserName(Field):
    """A user name within the limits of RFC 3414."""

    kind = msg("the name of an SNMP user")
    example = "sundog"

    @classmethod
    def objection(cls, text: str) -> str:
        return (
            ""
            if 0 < len(text) <= 32 and text.isascii() and text.isprintable()
            else msg("it is not 1 to 32 characters of ASCII")
        )


class Params(NamedTuple):
    server: Annotated[ServerHost, "the SNMP manager that receives it"]
    port: Annotated[Port, "its UDP port"] = Port("162")
    kind: Annotated[Kind, "`inform` is acknowledged, a `trap` may be lost"] = Kind("inform")
    mib: Annotated[Mib, "the MIB that names the notification"] = Mib("syslog")
    community_file: Annotated[PasswordFile | None, "v2c: a file with the community", "the community `public`"] = None
    user: Annotated[UserName | None, "v3: the user", "v2c is used"] = None
    auth: Annotated[Hash, "v3: the hash of the authentication"] = Hash("sha256")
    password_file: Annotated[PasswordFile | None, "v3: a file with the authentication password", "none"] = None
    privacy_file: Annotated[PasswordFile | None, "v3: a file with the password for AES-128", "not encrypted"] = None
    engine: Annotated[Engine | None, "v3 traps: one engine ID for the cluster, or one for each node", "`cluster`"] = (
        None
    )


def find_key_conflict(keys: Mapping[str, Any]) -> str:
    if "engine" in keys and ("user" not in keys or keys.get("kind") != "trap"):
        return msg("engine is for traps of SNMP v3, and needs user and 'kind: trap'")
    if "user" not in keys:
        return next(
            (
                msg("{key} is for SNMP v3 and needs user", key=key)
                for key in ("auth", "password_file", "privacy_file")
                if key in keys
            ),
            "",
        )
    if "community_file" in keys:
        return msg("user is for SNMP v3, community_file for v2c")
    return "" if "password_file" in keys else msg("user needs password_file")


def engine_id(cluster: str) -> bytes:
    """Return the ID of the engine that all nodes share. A receiver of v3 traps must know it."""
    return _TEXT_ID + cluster.encode()[:_ID_BYTES]


def node_engine_id(cluster: str, node: str) -> bytes:
    """Return the ID of one node's engine: CLUSTER/NODE, or a hash of that if it is too long."""
    import hashlib

    name = f"{cluster}/{node}".encode()
    return _TEXT_ID + name if len(name) <= _ID_BYTES else _OCTETS_ID + hashlib.sha256(name).digest()[:16]


def _own_engine_id(params: Params, cluster: str) -> bytes:
    if params.engine == "node":
        return node_engine_id(cluster, os.uname().nodename.partition(".")[0])
    return engine_id(cluster)


def describe_receiver_setup(params: Params, cluster: str) -> str:
    if not params.user or params.kind != "trap":
        return ""
    text = msg("engine ID 0x{engine_id} of this node") if params.engine == "node" else msg("engine ID 0x{engine_id}")
    return text.format(engine_id=_own_engine_id(params, cluster).hex())


@contextlib.contextmanager
def _next_boot() -> Iterator[int]:
    """Yield a boot count above all earlier ones, and hold other senders back so that traps leave in that order.

    A receiver accepts a trap with a higher count whatever its time (RFC 3414, 3.2), so each trap counts as a boot.
    The count is at least the seconds since _ENGINE_BEGAN: it still grows if the file is lost or the disk is full.
    """
    import fcntl

    boots = max(int(time.time()) - _ENGINE_BEGAN, 1)
    with contextlib.ExitStack() as stack:
        with contextlib.suppress(OSError):
            descriptor = os.open(BOOTS_FILE, os.O_RDWR | os.O_CREAT, 0o600)
            stack.callback(os.close, descriptor)
            fcntl.flock(descriptor, fcntl.LOCK_EX)
            stored = os.read(descriptor, 10)
            if stored.isdigit() and int(stored) < _MAX_BOOTS:
                boots = max(boots, int(stored) + 1)
            os.pwrite(descriptor, b"%010d\n" % boots, 0)
            os.fsync(descriptor)
        yield min(boots, _MAX_BOOTS)


def send(params: Params, message: Message) -> None:
    import asyncio
    import socket

    from pysnmp.error import PySnmpError

    from sundog.alert.parts.sanitize import sanitized

    try:
        address = str(socket.getaddrinfo(params.server, int(params.port), type=socket.SOCK_DGRAM)[0][4][0])
        with _next_boot() if params.engine == "node" else contextlib.nullcontext(0) as boots:
            error_text = asyncio.run(_notify(params, address, sanitized(message), boots))
    except (OSError, PySnmpError) as error:
        raise SundogError(
            msg(
                "cannot send to {host} by SNMP: {error}",
                host=params.server,
                error=strerror(error),
            )
        ) from None
    if error_text:
        raise SundogError(
            msg("{host} does not acknowledge an inform: {output}", host=params.server, output=error_text),
            msg("check its port and the user, hash and passwords; 'kind: trap' asks for no acknowledgement")
            if params.user
            else msg("check its port and community; 'kind: trap' asks for no acknowledgement"),
        )


async def _notify(params: Params, address: str, message: Message, boots: int) -> str:
    """Send the notification, and return an error or "". `boots` is 0 for the cluster's engine."""
    import asyncio

    from pysnmp.hlapi.v3arch import asyncio as snmp

    from sundog.alert.parts import mibs

    credentials = _credentials(snmp, params)
    engine = _engine(snmp, _own_engine_id(params, message.cluster), boots)
    transport = snmp.Udp6TransportTarget if ":" in address else snmp.UdpTransportTarget
    target = await transport.create((address, int(params.port)), timeout=_ANSWER_S, retries=_ATTEMPTS - 1)
    bindings = mibs.sundog_bindings(message) if params.mib == "sundog" else mibs.syslog_bindings(message, time.time())
    try:
        error, status, _, _ = await snmp.send_notification(
            engine, credentials, target, snmp.ContextData(), str(params.kind), *bindings, lookupMib=False
        )
        # A trap is only queued by now: its socket opens in the next turns of the loop.
        for _ in range(10):
            await asyncio.sleep(0.005)
    finally:
        engine.close_dispatcher()
    return str(error or status or "")


def _engine(snmp: Any, identity: bytes, boots: int) -> Any:
    """Create an SNMP engine.

    The ID is set afterwards, because passing it to the constructor makes pysnmp keep files in /tmp.
    """
    engine = snmp.SnmpEngine()
    name, clock, counter = engine.get_mib_builder().import_symbols(
        "__SNMP-FRAMEWORK-MIB", "snmpEngineID", "snmpEngineTime", "snmpEngineBoots"
    )
    engine.snmpEngineID = name.syntax = name.syntax.clone(identity)
    # pysnmp keeps the time at which the engine began.
    now = int(time.time())
    clock.syntax = clock.syntax.clone(now if boots else min(_ENGINE_BEGAN, now))
    if boots:
        counter.syntax = counter.syntax.clone(boots)
    return engine


def _use_installed_aes() -> None:
    """Make pysnmp find the mode CFB, which cryptography has moved. Each release of pysnmp knows only one place."""
    try:
        from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes
    except ImportError:
        raise ConfigProblem(
            msg("privacy_file needs the Python package cryptography, which is not installed"),
            msg("install it for the Python that runs Sundog: pkg list -a '*cryptography*'"),
        ) from None
    from pysnmp.proto.secmod.rfc3826.priv import aes

    try:
        mode = importlib.import_module("cryptography.hazmat.decrepit.ciphers.modes").CFB
    except (ImportError, AttributeError):
        mode = modes.CFB
    aes.PysnmpCryptoError = False
    aes._cryptography_cipher = lambda key, iv: Cipher(algorithms.AES(key), mode(iv))  # noqa: SLF001 (no public hook)


def _credentials(snmp: Any, params: Params) -> Any:
    from sundog.net.key_files import read_password

    if params.user is None:
        return snmp.CommunityData(
            "sundog", (read_password(params.community_file) if params.community_file else "public").encode()
        )
    if params.privacy_file:
        _use_installed_aes()
    passwords = {path: read_password(path).encode() for path in (params.password_file, params.privacy_file) if path}
    for path, password in passwords.items():
        if len(password) < _SHORTEST_PASSWORD:
            raise ConfigProblem(
                msg("the password in {path} is too short for SNMP v3", path=path),
                msg(
                    "give it {shortest_password} characters or more, here and at the receiver",
                    shortest_password=_SHORTEST_PASSWORD,
                ),
            )
    return snmp.UsmUserData(
        str(params.user),
        *(passwords[path] for path in (params.password_file, params.privacy_file) if path),
        authProtocol=getattr(snmp, f"USM_AUTH_{_HASHES[params.auth]}"),
        privProtocol=snmp.USM_PRIV_CFB128_AES if params.privacy_file else snmp.USM_PRIV_NONE,
    )
