"""Runs Samba as a node's SMB server. As on a real host, the passwords of SMB users belong to the node."""

from __future__ import annotations

import os
import shutil
import socket
from typing import NamedTuple

from sunlab import platform
from sunlab.fileserver import server_process, share_options
from sunlab.fileserver.server_process import ServerFailed, is_within, read_text, wait_until, write_text
from sunlab.fileserver.share_options import EVERYBODY
from sunlab.spawn import run
from sunlab.storage import smbserver

SMBD = "/usr/sbin/smbd"
SMBCONTROL = "/usr/bin/smbcontrol"
PROCESS_NAME = "smbd"
PORT = 445
CONFIGURATION = "/etc/samba/smb.conf"
ACCOUNTS_DIR = "/var/smb"
RUN_DIR = "/run/samba"
LOG = "/var/log/smbd.log"
GLOBAL_SECTION = f"""[global]
server role = standalone server
smb ports = {PORT}
disable netbios = yes
load printers = no
disable spoolss = yes
private dir = {ACCOUNTS_DIR}
state directory = {ACCOUNTS_DIR}
cache directory = {RUN_DIR}
lock directory = {RUN_DIR}
pid directory = {RUN_DIR}
ncalrpc dir = {RUN_DIR}/ncalrpc
log file = {LOG}
# zfs-fuse has no extended attributes.
ea support = no
store dos attributes = no
"""


class SmbShare(NamedTuple):
    name: str
    path: str
    options: str


def start(rows: list[list[str]]) -> None:
    """Start the daemon with the rows of sharetab, and wait until it listens. Raises ServerFailed."""
    shutil.rmtree(smbserver.SERVED, ignore_errors=True)
    for directory in (RUN_DIR, smbserver.SERVED):
        os.makedirs(directory, exist_ok=True)
    write_text(CONFIGURATION, _format_configuration(_list_shares(rows)))
    if os.spawnv(os.P_WAIT, SMBD, [SMBD, "--daemon"]):
        raise ServerFailed(f"the SMB server does not start; see {LOG}")
    wait_until(_is_listening, f"the SMB server does not listen; see {LOG}")


def _is_listening() -> bool:
    with socket.socket() as connection:
        return connection.connect_ex(("127.0.0.1", PORT)) == 0


def reload(rows: list[list[str]]) -> None:
    """Make a running server serve the current shares, and disconnect the clients of others. Raises ServerFailed."""
    if not os.path.isdir(smbserver.SERVED) or not server_process.find_processes(PROCESS_NAME):
        return
    shares = _list_shares(rows)
    before = read_text(CONFIGURATION)
    text = _format_configuration(shares)
    if text == before:
        return
    write_text(CONFIGURATION, text)
    run([SMBCONTROL, "smbd", "reload-config"])
    # The daemon handles messages in order, so it has reloaded when it answers.
    run([SMBCONTROL, f"--timeout={server_process.TIMEOUT_S:.0f}", "smbd", "ping"])
    for name, path in _parse_sections(before) - _parse_sections(text):
        run([SMBCONTROL, "smbd", "close-share", name])
        if not any(is_within(share.path, path) or is_within(path, share.path) for share in shares):
            server_process.wait_for_release(PROCESS_NAME, path, LOG)


def _list_shares(rows: list[list[str]]) -> list[SmbShare]:
    """Return the shares to serve. On illumos they are in the server's memory, whatever sharetab says."""
    if not platform.here().smb_names:
        return [SmbShare(*share) for share in smbserver.list_served()]
    return [SmbShare(name, path, options) for path, name, kind, options, *_ in rows if kind == "smb" and name != "-"]


def _format_configuration(shares: list[SmbShare]) -> str:
    return GLOBAL_SECTION + "".join(map(format_share, sorted(shares)))


def _parse_sections(configuration: str) -> set[tuple[str, str]]:
    """Return the name and the path of each share in a configuration that this module has written."""
    sections = [section.splitlines() for section in configuration.split("\n[")[1:]]
    return {(lines[0].removesuffix("]"), lines[1].removeprefix("path = ")) for lines in sections}


def format_share(share: SmbShare) -> str:
    """Return the section of a share. Raises OptionNotModelled, as Samba has no write access by client address."""
    options = share_options.parse("smb", share.options)
    lists = {access: options[access] for access in share_options.ACCESS_OPTIONS if access in options}
    if len(lists) > 1 or "none" in lists:
        raise share_options.OptionNotModelled("an SMB access list other than one ro= or one rw=")
    lines = [f"[{share.name}]", f"path = {share.path}", f"read only = {'yes' if 'ro' in lists else 'no'}"]
    lines += [f"hosts allow = {' '.join(clients)}" for clients in lists.values() if EVERYBODY not in clients]
    if options.get("encrypt") == ["required"]:
        lines.append("server smb encrypt = required")
    return "\n".join(lines) + "\n"
