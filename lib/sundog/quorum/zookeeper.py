"""A ZooKeeper ensemble as a quorum device: one znode holds every node's block, and is updated by compare-and-set.

A set that succeeds against the version last read proves that no other node wrote in between. It therefore serves as
both the write and the following read, and a leader's probe takes one request. Only the block that the next ballot must
carry forward keeps its ledger, so the znode stays small with any number of nodes.

A set with an unknown outcome (ConnectionLoss, an expired session, a timeout) counts as a failed exchange. If it is
still applied later, the version check ensures that it replaces only the state that it was based on.

Calls block until the deadline of the exchange. kazoo is imported on first use.
"""

import hmac
import json
import time
from dataclasses import replace
from typing import Any

from sundog.config.model import ZooKeeperHolder
from sundog.core.ledger._features import Feature, supports
from sundog.core.messages.frames import Block
from sundog.core.vote import paxos
from sundog.errors import ConfigProblem
from sundog.messages import msg, text_of
from sundog.net.cipher import decrypt_stored, encrypt_stored
from sundog.net.codec import FrameError, pack, unpack
from sundog.net.key_files import accepted_keys
from sundog.quorum.device import QuorumDeviceClient, QuorumDeviceFailed, QuorumDeviceRefused
from sundog.quorum.zookeeper_sessions import Ensemble, load_auth_data, load_tls_context
from sundog.records import dataclass

MAX_ZNODE_BYTES = 1000 * 1000  # ZooKeeper's jute.maxbuffer is 1 MiB
FORMAT = 1
_MAC_BYTES = 32


@dataclass(frozen=True)
class ZnodeContents:
    """The blocks stored in the znode."""

    blocks: tuple[Block, ...] = ()


class PathGone(QuorumDeviceRefused):
    """The ensemble has no ledger at the cluster's path."""


def require_kazoo() -> None:
    """Raise ConfigProblem if kazoo is not installed for this Python."""
    try:
        import kazoo.client  # noqa: F401
    except ImportError:
        raise ConfigProblem(
            msg("ledger: zookeeper needs the Python package kazoo, which is not installed"),
            msg("python3 -m pip install kazoo, for the Python that runs sundogd"),
        ) from None


def require_client(holder: ZooKeeperHolder) -> None:
    """Raise ConfigProblem if kazoo, the password or a certificate is missing."""
    require_kazoo()
    load_auth_data(holder)
    load_tls_context(holder)


class ZooKeeperClient(QuorumDeviceClient):
    """One node's client for a ZooKeeper ensemble.

    `within_s` is the timeout of an exchange. `anew` allows the client to create the path, because no ledger depends on
    it yet. Raises ConfigProblem if kazoo, the password or a certificate is missing.
    """

    def __init__(self, holder: ZooKeeperHolder, cluster: str, key: bytes, within_s: float, anew: bool = True) -> None:
        require_client(holder)
        self.anew = anew
        self.holder = holder
        self.cluster = cluster
        self.key = key
        self.within_s = within_s
        self.where = f"ZooKeeper {', '.join(holder.servers)}"
        self._ensemble = Ensemble(holder, within_s)
        self._blocks_at = holder.path + "/blocks"
        self._client: Any = None  # the kazoo client of the last session
        self._is_path_verified = False  # whether this session has verified that the path is the cluster's
        self._version: int | None = None  # the znode version that `_blocks` reflects
        self._blocks: dict[str, Block] = {}

    def exchange(self, block: Block | None) -> tuple[Block, ...]:
        from kazoo.exceptions import BadVersionError, KazooException, NoAuthError, NoNodeError
        from kazoo.handlers.threading import KazooTimeoutError

        deadline = time.monotonic() + self.within_s
        try:
            self._connect(deadline)
            if block is None:
                self._read(deadline)
            while block is not None:
                if self._version is None:
                    self._read(deadline)
                try:
                    self._write(block, deadline)
                    break
                except BadVersionError:
                    self._version = None
            return tuple(self._blocks.values())
        except NoNodeError:
            self._version = None
            raise self._path_gone_error() from None
        except (KazooException, KazooTimeoutError) as error:
            self._version = None
            if self._ensemble.session is not None and not isinstance(error, NoAuthError):
                # The server is silent or down, or has refused the login. Another server may answer.
                self._ensemble.switch_server()
            raise self._exchange_error(error) from None

    def clear(self) -> None:
        """Delete the blocks, unless they were written since the last exchange. Raises `QuorumDeviceFailed`.

        The nodes of a new cluster create the znode again, which gives it a new store ID.
        """
        from kazoo.exceptions import KazooException
        from kazoo.handlers.threading import KazooTimeoutError

        assert self._version is not None
        deadline = time.monotonic() + self.within_s
        try:
            self._connect(deadline)
            self._wait_for(self._client.delete_async(self._blocks_at, self._version), deadline)
        except (KazooException, KazooTimeoutError) as error:
            raise self._exchange_error(error) from None

    def close(self) -> None:
        self._ensemble.close()

    # ---- the session

    def _connect(self, deadline: float) -> None:
        client = self._ensemble.client(deadline)
        if client is not self._client:
            self._client = client
            self._is_path_verified = False
        if not self._is_path_verified:
            self._claim_path(deadline)
            self._is_path_verified = True

    def _claim_path(self, deadline: float) -> None:
        """Verify that the path belongs to this cluster, creating it if allowed. Raises `QuorumDeviceRefused`."""
        from kazoo.exceptions import NodeExistsError, NoNodeError

        mark = json.dumps({"cluster": self.cluster, "format": FORMAT}).encode()
        acl = self._acl()
        try:
            marker, _ = self._wait_for(self._client.get_async(self.holder.path), deadline)
        except NoNodeError:
            if not self.anew:
                raise self._path_gone_error() from None
            parent = self.holder.path.rpartition("/")[0]
            if parent:
                self._wait_for(self._client.ensure_path_async(parent), deadline)
            try:
                self._wait_for(self._client.create_async(self.holder.path, mark, acl), deadline)
                marker = mark
            except NodeExistsError:
                marker, _ = self._wait_for(self._client.get_async(self.holder.path), deadline)
        self._check_path_marker(marker)
        if self.anew:
            try:
                self._wait_for(self._client.create_async(self._blocks_at, self._encode_blocks({}), acl), deadline)
            except NodeExistsError:
                pass
            self.anew = False

    def _path_gone_error(self) -> QuorumDeviceRefused:
        return PathGone(
            msg("{where}: {path} is gone, and the cluster's ledger with it", where=self.where, path=self.holder.path),
            msg("restore it, or continue from the nodes' copy of the ledger: sundog quorum force"),
        )

    def _acl(self) -> Any:
        from kazoo.security import CREATOR_ALL_ACL, OPEN_ACL_UNSAFE

        return CREATOR_ALL_ACL if self.holder.user else OPEN_ACL_UNSAFE

    def _check_path_marker(self, marker: bytes) -> None:
        path = self.holder.path
        try:
            plain = json.loads(marker)
            cluster = str(plain["cluster"])
            form = int(plain["format"])
        except (ValueError, KeyError, TypeError):
            raise QuorumDeviceRefused(
                msg("{where}: {path} holds data that is not Sundog's", where=self.where, path=path),
                msg("set another path under zookeeper"),
            ) from None
        if cluster != self.cluster:
            raise QuorumDeviceRefused(
                msg(
                    "{where}: {path} belongs to the Sundog cluster {cluster}",
                    where=self.where,
                    path=path,
                    cluster=cluster,
                ),
                msg("give every cluster a path of its own under zookeeper"),
            )
        if form != FORMAT:
            raise QuorumDeviceRefused(
                msg("{where}: {path} was written by another version of Sundog", where=self.where, path=path),
                msg("run the same version on every node"),
            )

    # ---- the znode

    def _read(self, deadline: float) -> None:
        raw, stat = self._wait_for(self._client.get_async(self._blocks_at), deadline)
        store_id = f"{stat.czxid:016x}"
        if (stat.version, store_id) != (self._version, self.store_id):
            self._blocks = {block.writer: block for block in self._decode_blocks(raw).blocks}
            self._version = stat.version
            self.store_id = store_id

    def _write(self, block: Block, deadline: float) -> None:
        blocks = drop_old_ledgers({**self._blocks, block.writer: block})
        stat = self._wait_for(
            self._client.set_async(self._blocks_at, self._encode_blocks(blocks), self._version), deadline
        )
        if f"{stat.czxid:016x}" != self.store_id:
            self._version = None
            raise QuorumDeviceRefused(
                msg("{where}: {path} was deleted and created again", where=self.where, path=self._blocks_at),
                msg("it now has a new store ID; see 'sundog log'"),
            )
        self._blocks = blocks
        self._version = stat.version

    def _encode_blocks(self, blocks: dict[str, Block]) -> bytes:
        text = pack(ZnodeContents(tuple(blocks.values())))
        if any(block.ledger and supports(block.ledger.format, Feature.ENCRYPTION) for block in blocks.values()):
            text = encrypt_stored(self.key, text)
        if len(text) + _MAC_BYTES > MAX_ZNODE_BYTES:
            raise QuorumDeviceFailed(
                msg("{where}: {count} bytes exceed the size limit of a znode", where=self.where, count=len(text)),
                msg("reduce the number of groups in the cluster"),
            )
        return self._mac(text, self.key) + text

    def _decode_blocks(self, raw: bytes) -> ZnodeContents:
        mac = raw[:_MAC_BYTES]
        text = raw[_MAC_BYTES:]
        keys = [key for key in accepted_keys(self.key) if hmac.compare_digest(self._mac(text, key), mac)]
        if not keys:
            raise QuorumDeviceRefused(
                msg("{where}: {path} was written with another key", where=self.where, path=self._blocks_at),
                msg("put the same key file on every node; check who else may write to that path"),
            )
        try:
            slots: ZnodeContents = unpack(ZnodeContents, decrypt_stored(keys[0], text))
        except FrameError as error:
            raise QuorumDeviceRefused(
                msg(
                    "{where}: {path} was written by another version of Sundog ({error})",
                    where=self.where,
                    path=self._blocks_at,
                    error=error,
                ),
                msg("run the same version on every node"),
            ) from None
        return slots

    def _mac(self, text: bytes, key: bytes) -> bytes:
        return hmac.digest(key, b"znode " + self.cluster.encode() + b"\0" + text, "sha256")

    def _wait_for(self, result: Any, deadline: float) -> Any:
        return result.get(timeout=max(0.001, deadline - time.monotonic()))

    def _exchange_error(self, error: BaseException) -> QuorumDeviceFailed:
        reason = text_of(error) or type(error).__name__
        remedy = (
            msg("check that user and password_file match the path's ACL")
            if type(error).__name__ in ("NoAuthError", "AuthFailedError")
            else msg("check that a majority of its servers are running: nc SERVER 2181 <<< srvr")
        )
        return QuorumDeviceFailed(msg("{where}: {reason}", where=self.where, reason=reason), remedy)


def drop_old_ledgers(blocks: dict[str, Block]) -> dict[str, Block]:
    """Remove the ledger from every block except the one that the next ballot carries forward (core/vote/paxos.py).

    Every candidate would choose that same block.
    """
    newest = paxos.newest_block(blocks.values())
    return {
        name: block if newest is None or block is newest else replace(block, ledger=None)
        for name, block in blocks.items()
    }
