"""snmp: traps and informs of SNMP v2c and v3, sent by pysnmp. parts/mibs.py has their contents."""
import importlib.util
import time
from typing import Annotated, Any, NamedTuple, Optional

from sundog.alert import Message
from sundog.config.fields import Field, Word
from sundog.errors import ConfigProblem, SundogError
from sundog.monitor.parts.words import Host, Port, Secret

TITLE = "SNMP notification"
EXAMPLE = "{type: snmp, server: 10.0.0.50, community_file: /etc/sundog/community}"
NEEDS = ("pysnmp",)
_TIMES, _ANSWER_S = 4, 5.0
_HASHES = {"sha": "HMAC96_SHA", "sha256": "HMAC192_SHA256", "sha512": "HMAC384_SHA512"}
#: 2020-01-01. All hosts are one engine whose clock began then, so no receiver takes a trap for a replay.
_ENGINE_BEGAN = 1577836800
_SHORTEST_PASSWORD = 8


class Kind(Word):
    """An inform is acknowledged, and sent again until it is; a trap may be lost."""
    allowed = ("inform", "trap")


class Mib(Word):
    """SYSLOG-MSG-MIB or SUNDOG-MIB."""
    allowed = ("syslog", "sundog")


class Hash(Word):
    """Of v3's authentication."""
    allowed = tuple(_HASHES)


class UserName(Field):
    """As RFC 3414 limits it."""
    kind = "the name of an SNMP user"
    example = "sundog"

    @classmethod
    def objection(cls, text: str) -> str:
        return "" if 0 < len(text) <= 32 and text.isascii() and text.isprintable() \
            else "it is not 1 to 32 characters of ASCII"


class Params(NamedTuple):
    server: Annotated[Host, "who receives it"]
    port: Annotated[Port, "its UDP port"] = Port("162")
    kind: Annotated[Kind, "`inform` is acknowledged, a `trap` may be lost"] = Kind("inform")
    mib: Annotated[Mib, "the MIB that names the notification"] = Mib("syslog")
    community_file: Annotated[Optional[Secret], "v2c: a file with the community", "`public`"] = None
    user: Annotated[Optional[UserName], "v3: the user", "v2c is spoken"] = None
    auth: Annotated[Hash, "v3: the hash of the authentication"] = Hash("sha256")
    password_file: Annotated[Optional[Secret], "v3: a file with the authentication password", "none"] = None
    privacy_file: Annotated[Optional[Secret], "v3: a file with the password for AES-128", "not encrypted"] = None


def conflict(keys: Any) -> str:
    if "user" not in keys:
        return next((f"{key} is for SNMP v3 and needs user" for key in ("auth", "password_file", "privacy_file")
                     if key in keys), "")
    if "community_file" in keys:
        return "user is for SNMP v3, community_file for v2c"
    return "" if "password_file" in keys else "user needs password_file"


def engine_id(cluster: str) -> bytes:
    """What a receiver of v3 traps must know: the text form of RFC 3411, with the cluster's name."""
    return b"\x80\x00\x00\x00\x04" + cluster.encode()[:27]


def hint(p: Params, cluster: str) -> str:
    return f"engine ID 0x{engine_id(cluster).hex()}" if p.user and p.kind == "trap" else ""


def send(p: Params, message: Message) -> None:
    import asyncio
    import socket

    from pysnmp.error import PySnmpError
    try:
        address = str(socket.getaddrinfo(p.server, int(p.port), type=socket.SOCK_DGRAM)[0][4][0])
        trouble = asyncio.run(_notify(p, address, message))
    except (OSError, PySnmpError) as error:
        raise SundogError(f"{p.server} cannot be told by SNMP: {getattr(error, 'strerror', None) or error}") from None
    if trouble:
        raise SundogError(f"{p.server} does not acknowledge an inform: {trouble}",
                          f"check its port and {'the user, hash and passwords' if p.user else 'community'}; "
                          "'kind: trap' asks for no acknowledgement")


async def _notify(p: Params, address: str, message: Message) -> str:
    """What went wrong, or ""."""
    import asyncio

    from pysnmp.hlapi.v3arch import asyncio as snmp

    from sundog.alert.parts import mibs
    who, engine = _credentials(snmp, p), _engine(snmp, message.cluster)
    transport = snmp.Udp6TransportTarget if ":" in address else snmp.UdpTransportTarget
    target = await transport.create((address, int(p.port)), timeout=_ANSWER_S, retries=_TIMES - 1)
    bindings = mibs.sundog(message) if p.mib == "sundog" else mibs.syslog(message, time.time())
    try:
        error, status, _, _ = await snmp.send_notification(engine, who, target, snmp.ContextData(), str(p.kind),
                                                           *bindings, lookupMib=False)
        # A trap is only queued by now: its socket opens in the next turns of the loop.
        for _ in range(10):
            await asyncio.sleep(0.005)
    finally:
        engine.close_dispatcher()
    return str(error or status or "")


def _engine(snmp: Any, cluster: str) -> Any:
    """Given to the constructor, an id would make pysnmp keep files in /tmp."""
    engine = snmp.SnmpEngine()
    name, clock = engine.get_mib_builder().import_symbols("__SNMP-FRAMEWORK-MIB", "snmpEngineID", "snmpEngineTime")
    engine.snmpEngineID = name.syntax = name.syntax.clone(engine_id(cluster))
    clock.syntax = clock.syntax.clone(min(_ENGINE_BEGAN, int(time.time())))
    return engine


def _credentials(snmp: Any, p: Params) -> Any:
    from sundog.link.key import password_of
    if p.user is None:
        return snmp.CommunityData("sundog", (password_of(p.community_file) if p.community_file else "public").encode())
    if p.privacy_file and importlib.util.find_spec("cryptography") is None:
        raise ConfigProblem("privacy_file needs the Python package cryptography, which this host has not",
                            "install it for the Python that runs Sundog")
    passwords = {path: password_of(path).encode() for path in (p.password_file, p.privacy_file) if path}
    for path, password in passwords.items():
        if len(password) < _SHORTEST_PASSWORD:
            raise ConfigProblem(f"the password in {path} is too short for SNMP v3",
                                f"give it {_SHORTEST_PASSWORD} characters or more, here and at the receiver")
    return snmp.UsmUserData(str(p.user), *(passwords[path] for path in (p.password_file, p.privacy_file) if path),
                            authProtocol=getattr(snmp, f"USM_AUTH_{_HASHES[p.auth]}"),
                            privProtocol=snmp.USM_PRIV_CFB128_AES if p.privacy_file else snmp.USM_PRIV_NONE)
