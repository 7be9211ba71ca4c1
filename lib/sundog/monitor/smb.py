"""Monitor type `smb`: negotiates the protocol, logs in, and reads or writes a share."""

import os
from collections.abc import Sequence
from typing import Annotated, Any, NamedTuple

from sundog import _facets
from sundog._missing_facet import MissingFacet
from sundog.config.fields import Field
from sundog.config.monitor_fields import FileLevel, PasswordFile, Port, ServerHost
from sundog.messages import msg
from sundog.monitor.parts.check_errors import CheckFailed, CheckInconclusive, quote_output, wrong_protocol_error
from sundog.monitor.parts.connection import CheckContext
from sundog.monitor.parts.smb_status import ClosedDuringLogin, LibraryError
from sundog.net.key_files import read_password

TITLE = "file server (SMB)"
EXAMPLE = "{type: smb, host: 10.0.0.100, user: monitor, password_file: /etc/sundog/smb-password, share: files}"
HAS_NO_SERVER = True  # the server may be part of the kernel
_SMB2_MARK = b"\xfeSMB"
_DIALECTS = {0x0202: "2.0.2", 0x0210: "2.1", 0x0300: "3.0", 0x0302: "3.0.2"}
#: No dialect in common: STATUS_NOT_SUPPORTED (MS-SMB2, 3.3.5.4); STATUS_INVALID_PARAMETER from illumos.
_NO_COMMON_DIALECT = (0xC00000BB, 0xC000000D)
#: The only dialect of SMB 2 that pysmb speaks.
_PYSMB_DIALECT = 0x0202
_SMB1_MARK = b"\xffSMB"


class ClosedOnSmb2Request(CheckFailed):
    """The server accepted the connection and closed it without a reply."""


class Params(NamedTuple):
    host: Annotated[ServerHost, "the server's address"] = ServerHost("127.0.0.1")
    port: Annotated[Port, "the server's port"] = Port("445")
    user: Annotated[Field | None, "the user to log in as; also `DOMAIN\\user`", "only the protocol is negotiated"] = (
        None
    )
    password_file: Annotated[PasswordFile | None, "the password file, on each node", "no password"] = None
    share: Annotated[Field | None, "a share to open; needs `user`", "the login is enough"] = None
    level: Annotated[FileLevel, "`write`: write and delete `sundog-monitor.tmp` in the share"] = FileLevel("read")


def find_key_conflict(params: Params, zone: str) -> str:
    if params.share is not None and params.user is None:
        return msg("'share' needs 'user'")
    return msg("level write needs 'share'") if params.level == "write" and params.share is None else ""


def list_facets(params: Params) -> list[str]:
    return [] if params.user is None else [_facets.SMB]


def probe(p: Params, call: CheckContext) -> str:
    dialect = negotiate_any_dialect(p, call)
    speaks = (
        msg("the server speaks SMB {dialect}", dialect=dialect)
        if dialect
        else msg("the server speaks only SMB dialects newer than 3.0.2")
    )
    if p.user is None:
        return speaks
    if _facets.is_off(_facets.SMB):
        missing = MissingFacet(_facets.SMB)
        raise CheckInconclusive(missing.what, missing.remedy, tells=True)
    try:
        return check_session(p, call, p.user, load_smb3_session())
    except LibraryError as error:
        failure = error
    if is_pysmb_dialect_allowed(p, call):
        return check_session(p, call, p.user, load_pysmb_session())
    if isinstance(failure, ClosedDuringLogin):
        what = msg("the monitor cannot log in: {failure}", failure=failure)
        remedy = msg("see the server's log")
        if call.verified and p.share is not None:
            raise CheckFailed(what)
    else:
        what = msg(
            "the monitor cannot log in: the server refuses SMB 2.0.2, and smbprotocol fails: {output}",
            output=quote_output(str(failure)),
        )
        remedy = msg("install the Python package cryptography for the Python that runs Sundog, or allow SMB 2.0.2")
    if p.share is not None:
        raise CheckInconclusive(what, remedy, tells=True)
    call.warn(msg("{what}; {remedy}", what=what, remedy=remedy))
    return speaks


def negotiate_any_dialect(params: Params, call: CheckContext) -> str:
    """Negotiate with all dialects. A healthy server that supports only SMB 1 closes the connection on this request."""
    try:
        return negotiate(params, call, list(_DIALECTS))
    except ClosedOnSmb2Request as error:
        if call.verified and not is_smb1_supported(params, call):
            raise
        raise CheckInconclusive(
            msg("{what}, which suggests that it supports only SMB 1", what=error.what),
            msg("allow SMB 2 there, or use a monitor of type tcp"),
            tells=True,
        ) from None


def is_smb1_supported(params: Params, call: CheckContext) -> bool:
    """Return whether the server answers SMB_COM_NEGOTIATE (MS-CIFS, 2.2.4.52)."""
    dialects = b"\2NT LM 0.12\0"
    request = _SMB1_MARK + b"\x72" + bytes(28) + pack_uint16(len(dialects)) + dialects
    try:
        with call.to(params.host, int(params.port)) as conn:
            conn.send(len(request).to_bytes(4, "big") + request)
            return conn.exactly(8)[4:] == _SMB1_MARK
    except CheckFailed:
        return False


def load_smb3_session() -> Any:
    """Import and return the session class that uses smbprotocol. Raises `LibraryError`."""
    try:
        from sundog.monitor.parts.smb3_session import Smb3Session
    except Exception as error:  # noqa: BLE001 (a cryptography that does not fit its OpenSSL raises other errors)
        raise LibraryError(str(error)) from None
    return Smb3Session


def load_pysmb_session() -> Any:
    try:
        from sundog.monitor.parts.smb2_session import Smb2Session
    except ImportError:
        raise CheckInconclusive(
            msg("a login needs the Python package smbprotocol or pysmb"),
            "python3 -m pip install smbprotocol",
            tells=True,
        ) from None
    return Smb2Session


def is_pysmb_dialect_allowed(params: Params, call: CheckContext) -> bool:
    try:
        return bool(negotiate(params, call, [_PYSMB_DIALECT]))
    except CheckFailed:  # some servers disconnect on a dialect that they do not allow
        return False


def check_session(params: Params, call: CheckContext, user: str, session_class: Any) -> str:
    password = read_password(params.password_file) if params.password_file else ""
    with call.to(params.host, int(params.port)) as conn:
        session = session_class(conn, user, password)
        session.login()
        if params.share is None:
            return msg("login as {user} succeeded", user=user)
        session.read_share(params.share)
        if params.level == "write":
            try:
                session.write_share(params.share)
                return msg("read and write on {share} succeeded", share=params.share)
            except CheckInconclusive as error:
                if not error.tells:
                    raise
                text = msg("{what}, so the monitor falls back to level read", what=error.what)
                if error.unavailable is None:
                    call.warn(text)
                else:
                    call.report_unavailable(error.unavailable, text)
    return msg("read on {share} succeeded", share=params.share)


def negotiate(params: Params, call: CheckContext, dialects: Sequence[int]) -> str:
    """Return the dialect that the server chooses (MS-SMB2, 2.2.3), or "" if it supports none of them."""
    header = _SMB2_MARK + pack_uint16(64, 0) + bytes(6) + pack_uint16(1) + bytes(48)
    request = pack_uint16(36, len(dialects), 1, 0) + bytes(4) + os.urandom(16) + bytes(8) + pack_uint16(*dialects)
    with call.to(params.host, int(params.port)) as conn:
        try:
            conn.send((len(header) + len(request)).to_bytes(4, "big") + header + request)
            head = conn.exactly(4)
        except CheckFailed:
            raise ClosedOnSmb2Request(
                msg("{where} closed the connection on an SMB 2 request", where=conn.where)
            ) from None
        if head[0]:
            raise wrong_protocol_error(head + conn.rest(), "SMB")
        reply = conn.exactly(int.from_bytes(head, "big"))
    if reply[:4] != _SMB2_MARK or len(reply) < 70:
        raise wrong_protocol_error(reply, "SMB 2")
    status = int.from_bytes(reply[8:12], "little")
    dialect = int.from_bytes(reply[68:70], "little")
    if status in _NO_COMMON_DIALECT:
        return ""
    if status:
        raise CheckFailed(msg("the server returns status 0x{status:08x}", status=status))
    return _DIALECTS.get(dialect, hex(dialect))


def pack_uint16(*words: int) -> bytes:
    return b"".join(word.to_bytes(2, "little") for word in words)
