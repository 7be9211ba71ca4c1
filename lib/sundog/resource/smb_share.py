"""Resource type smb-share: a directory of the group that Windows clients access.

The share starts after its file system and before its address. The SMB server and its domain membership belong to each
host. Clients reconnect automatically after a switchover or failover, but must reopen their files.
"""

from collections.abc import Mapping
from typing import Annotated, Any, NamedTuple

from sundog.config.fields import Field, Fmri
from sundog.errors import ConfigProblem
from sundog.kinds import Activity, Condition, Permit, Problem, State
from sundog.messages import msg
from sundog.platforms._ratings import NextStart, rate
from sundog.resource import service
from sundog.resource.parts import host_dependencies, nfs_server, share_operations, smb_server_state
from sundog.resource.parts.share_operations import SharedDirectory, ShareOptions
from sundog.solaris.host import Host
from sundog.solaris.storage import shares

TITLE = "SMB share"
EXAMPLE = "{type: smb-share, path: /shop/files, name: files, options: 'rw=@10.0.0.0/24'}"
STARTING_TEXT = msg("is being shared")
STOPPING_TEXT = msg("is being unshared")

SERVER = smb_server_state.SERVER


class ShareName(Field):
    """The name of a share, which follows the server's name in a UNC path."""

    kind = msg("the name of a share")
    example = "files"
    exclusive = "SMB share"

    @classmethod
    def objection(cls, text: str) -> str:
        invalid = next((c for c in text if c in '"/\\[]:|<>+;,?*=@' or not c.isprintable()), "")
        if not text.strip() or text.startswith("-"):
            return msg("it is empty, or begins with '-'")
        if invalid:
            return msg("it contains {invalid!r}", invalid=invalid)
        return msg("it is longer than 80 characters") if len(text) > 80 else ""

    @property
    def refusal(self) -> str:
        return (
            msg("the SMB server has a built-in share of that name") if self.lower() in smb_server_state.BUILT_IN else ""
        )

    @property
    def identity(self) -> str:
        return self.lower()


class SmbDirectory(SharedDirectory):
    """A directory with only one share name: illumos lists a directory once, and unshare removes all its names."""

    exclusive = "SMB folder"


class Params(NamedTuple):
    path: Annotated[SmbDirectory, "the directory to share"]
    name: Annotated[ShareName, "the share name that clients use"]
    options: Annotated[ShareOptions | None, "options of share_smb(8), with the clients in `rw=` or `ro=`", "none"] = (
        None
    )

    @staticmethod
    def nested_keys() -> Mapping[str, Any]:
        from sundog.config.share_access import KEYS

        return KEYS

    def find_missing_access_list(self) -> str:
        return share_operations.find_missing_access_list(self.options)


def get_smf_properties(params: Params) -> Mapping[str, Mapping[str, str]]:
    return host_dependencies.stop_before(SERVER, host_dependencies.NAME_SERVICES)


def start(host: Host, params: Params, permit: Permit) -> None:
    """Start the server and share the directory. Raises ConfigProblem, ShareUnchanged, CommandFailed, ServiceFailed."""
    check_start(host, params, {})
    # The server comes first: without it share(8) does nothing, with status 0 (libshare_smb.c, smb_enable_resource).
    share_operations.start_server(host, SERVER)
    with nfs_server.share_lock():
        listed = share_operations.find_share("smb", params.path, params.name)
        if listed is None or not listed.name:
            server_started_at = smb_server_state.server_start_time(host.run)
            shares.share(host.run, "smb", params.path, params.name, params.options or "")
            if is_transient(params):
                smb_server_state.save_start_time(params.name, server_started_at)


def check_start(host: Host, params: Params, files: Mapping[str, str]) -> None:
    """Check the directory and the share name. Raises ConfigProblem."""
    share_operations.check_directory(params.path)
    refusal = ShareName(params.name).refusal
    if refusal:
        error = ConfigProblem(
            msg("the share cannot be called {name}: {refusal}", name=params.name, refusal=refusal),
            msg("give it another name"),
        )
        raise rate(error, NextStart.FAILS_EVERYWHERE)


def is_transient(params: Params) -> bool:
    """Return whether the share is listed without a name, as illumos lists one that is only in the server's memory."""
    listed = share_operations.find_share("smb", params.path, params.name)
    return listed is not None and not listed.name


def stop(host: Host, params: Params) -> None:
    """Remove the share from the share table and from the server. Raises ShareUnchanged, CommandFailed."""
    with nfs_server.share_lock():
        in_server = is_transient(params) or bool(smb_server_state.load_start_time(params.name))
        if share_operations.find_share("smb", params.path, params.name) is not None:
            shares.unshare(host.run, "smb", params.path)
        if in_server and service.read_state(host, service.Params(Fmri(SERVER))).state in service.RUNNING_STATES:
            smb_server_state.remove_from_server(host.run, params.path, params.name)
        smb_server_state.delete_start_time(params.name)


def probe(host: Host, params: Params) -> State:
    state = share_operations.check_share(host, "smb", SERVER, params.path, params.name)
    if state.condition is Condition.ONLINE and smb_server_state.has_lost_share(host.run, params.name):
        return State(
            Condition.OFFLINE,
            msg("the SMB server has restarted, and no longer has the share {name}", name=params.name),
        )
    if state.condition is not Condition.ONLINE and nfs_server.is_share_changing():
        return State(Condition.UNKNOWN, msg("{detail} while another share starts or stops", detail=state.detail))
    return state


def maintain_resource(host: Host, params: Params) -> None:
    """Record the server's start time for a share that an earlier version created."""
    if is_transient(params) and not smb_server_state.load_start_time(params.name):
        smb_server_state.save_start_time(params.name, smb_server_state.server_start_time(host.run))


def find_activity(host: Host, params: Params, known: Mapping[str, str]) -> Activity | None:
    if share_operations.find_share("smb", params.path, params.name) is None:
        return None
    return Activity(msg("{path} is shared by SMB", path=params.path), f"unshare -F smb {params.path}", adoptable=True)


def preflight(host: Host, params: Params, known: Mapping[str, str] = {}) -> list[Problem]:
    return share_operations.server_problems(host, SERVER, "service/file-system/smb")
