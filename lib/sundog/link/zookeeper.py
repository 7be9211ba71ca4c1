"""A ZooKeeper ensemble as vote holder: one znode with everybody's block, changed by compare-and-set of its version.

A set that succeeds under the version that was read last is our write and the read that follows it in one: nobody wrote
in between. So a leader's probe is one request. Only the block that the next ballot must carry on keeps its ledger,
which keeps the znode small however many nodes there are.
A set whose outcome is not known (ConnectionLoss, an expired session, no answer in time) is a failed exchange; should it
land later all the same, its version lets it land only on what it was meant for.
Blocking, with a deadline for each exchange. kazoo is imported when it is needed.
"""

import hmac
import json
import time
from dataclasses import dataclass, replace
from typing import Any, Optional

from sundog.config.model import ZooKeeperHolder
from sundog.core.ledger.frames import Block
from sundog.core.vote import paxos
from sundog.errors import ConfigProblem
from sundog.link.codec import FrameError, pack, unpack
from sundog.link.ensemble import Ensemble, login_of, tls_of
from sundog.link.holder import HolderFailed, HolderRefused, Passive
from sundog.link.key import accepted

LARGEST = 1000 * 1000  # ZooKeeper's jute.maxbuffer is 1 MiB
FORMAT = 1
_MAC = 32


@dataclass(frozen=True)
class Slots:
    """What the znode holds."""

    blocks: tuple[Block, ...] = ()


class PathGone(HolderRefused):
    """The ensemble has no ledger at the cluster's path."""


def require_kazoo() -> None:
    """Raises ConfigProblem when kazoo is not installed for this Python."""
    try:
        import kazoo.client  # noqa: F401
    except ImportError:
        raise ConfigProblem(
            "ledger: zookeeper needs the Python package kazoo, which is not installed",
            "python3 -m pip install kazoo, for the Python that runs sundogd",
        ) from None


def require_client(holder: ZooKeeperHolder) -> None:
    """Raises ConfigProblem when kazoo, the password or a certificate is not there."""
    require_kazoo()
    login_of(holder)
    tls_of(holder)


class ZooKeeper(Passive):
    """`within_s`: how long an exchange may take. `anew`: no ledger depends on the path, so it may be made.

    Raises ConfigProblem when kazoo, the password or a certificate is not there.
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
        self._client: Any = None  # of the session that was used last
        self._known = False  # is the path ours, by that session?
        self._version: Optional[int] = None  # of the znode as `_blocks` has it
        self._blocks: dict[str, Block] = {}

    def exchange(self, block: Optional[Block]) -> tuple[Block, ...]:
        from kazoo.exceptions import BadVersionError, KazooException, NoAuthError, NoNodeError
        from kazoo.handlers.threading import KazooTimeoutError

        end = time.monotonic() + self.within_s
        try:
            self._connect(end)
            if block is None:
                self._read(end)
            while block is not None:
                if self._version is None:
                    self._read(end)
                try:
                    self._write(block, end)
                    break
                except BadVersionError:
                    self._version = None
            return tuple(self._blocks.values())
        except NoNodeError:
            self._version = None
            raise self._gone() from None
        except (KazooException, KazooTimeoutError) as error:
            self._version = None
            if self._ensemble.session is not None and not isinstance(error, NoAuthError):
                # A server that is silent, gone, or refused the login for good: another one may answer.
                self._ensemble.pass_on()
            raise self._failed(error) from None

    def clear(self) -> None:
        """Delete the blocks, unless they were written since the last exchange. Raises HolderFailed.

        The nodes of a new cluster create them again, which gives them a new life.
        """
        from kazoo.exceptions import KazooException
        from kazoo.handlers.threading import KazooTimeoutError

        assert self._version is not None
        end = time.monotonic() + self.within_s
        try:
            self._connect(end)
            self._ask(self._client.delete_async(self._blocks_at, self._version), end)
        except (KazooException, KazooTimeoutError) as error:
            raise self._failed(error) from None

    def close(self) -> None:
        self._ensemble.close()

    # ---- the session

    def _connect(self, end: float) -> None:
        client = self._ensemble.client(end)
        if client is not self._client:
            self._client = client
            self._known = False
        if not self._known:
            self._must_be_ours(end)
            self._known = True

    def _must_be_ours(self, end: float) -> None:
        """The path is this cluster's, or is made so. Raises HolderRefused."""
        from kazoo.exceptions import NodeExistsError, NoNodeError

        mark = json.dumps({"cluster": self.cluster, "format": FORMAT}).encode()
        acl = self._acl()
        try:
            found, _ = self._ask(self._client.get_async(self.holder.path), end)
        except NoNodeError:
            if not self.anew:
                raise self._gone() from None
            above = self.holder.path.rpartition("/")[0]
            if above:
                self._ask(self._client.ensure_path_async(above), end)
            try:
                self._ask(self._client.create_async(self.holder.path, mark, acl), end)
                found = mark
            except NodeExistsError:
                found, _ = self._ask(self._client.get_async(self.holder.path), end)
        self._judge(found)
        if self.anew:
            try:
                self._ask(self._client.create_async(self._blocks_at, self._sealed({}), acl), end)
            except NodeExistsError:
                pass
            self.anew = False

    def _gone(self) -> HolderRefused:
        return PathGone(
            f"{self.where}: {self.holder.path} is gone, and the cluster's ledger with it",
            "put it back; or go on from the nodes' copy of the ledger: sundog quorum force",
        )

    def _acl(self) -> Any:
        from kazoo.security import CREATOR_ALL_ACL, OPEN_ACL_UNSAFE

        return CREATOR_ALL_ACL if self.holder.user else OPEN_ACL_UNSAFE

    def _judge(self, found: bytes) -> None:
        path = self.holder.path
        try:
            plain = json.loads(found)
            cluster, form = str(plain["cluster"]), int(plain["format"])
        except (ValueError, KeyError, TypeError):
            raise HolderRefused(
                f"{self.where}: {path} is something that is not Sundog's", "name another path under zookeeper"
            ) from None
        if cluster != self.cluster:
            raise HolderRefused(
                f"{self.where}: {path} belongs to the Sundog cluster {cluster}",
                "give every cluster a path of its own under zookeeper",
            )
        if form != FORMAT:
            raise HolderRefused(
                f"{self.where}: {path} was written by another version of Sundog", "run the same version on every node"
            )

    # ---- the znode

    def _read(self, end: float) -> None:
        raw, stat = self._ask(self._client.get_async(self._blocks_at), end)
        life = f"{stat.czxid:016x}"
        if (stat.version, life) != (self._version, self.life):
            self._blocks = {block.writer: block for block in self._opened(raw).blocks}
            self._version = stat.version
            self.life = life

    def _write(self, block: Block, end: float) -> None:
        blocks = trimmed({**self._blocks, block.writer: block})
        stat = self._ask(self._client.set_async(self._blocks_at, self._sealed(blocks), self._version), end)
        if f"{stat.czxid:016x}" != self.life:
            self._version = None
            raise HolderRefused(
                f"{self.where}: {self._blocks_at} was removed and made anew",
                "it has another life now; see 'sundog log'",
            )
        self._blocks = blocks
        self._version = stat.version

    def _sealed(self, blocks: dict[str, Block]) -> bytes:
        text = pack(Slots(tuple(blocks.values())))
        if len(text) + _MAC > LARGEST:
            raise HolderFailed(
                f"{self.where}: {len(text)} bytes are more than a znode holds",
                "make the configuration smaller: fewer groups in one cluster",
            )
        return self._mac(text, self.key) + text

    def _opened(self, raw: bytes) -> Slots:
        mac = raw[:_MAC]
        text = raw[_MAC:]
        if not any(hmac.compare_digest(self._mac(text, one), mac) for one in accepted(self.key)):
            raise HolderRefused(
                f"{self.where}: {self._blocks_at} was written with another key",
                "put the same key file on every node; see who else may write there",
            )
        try:
            slots: Slots = unpack(Slots, text)
        except FrameError as error:
            raise HolderRefused(
                f"{self.where}: {self._blocks_at} is of another version of Sundog ({error})",
                "run the same version on every node",
            ) from None
        return slots

    def _mac(self, text: bytes, key: bytes) -> bytes:
        return hmac.digest(key, b"znode " + self.cluster.encode() + b"\0" + text, "sha256")

    def _ask(self, result: Any, end: float) -> Any:
        return result.get(timeout=max(0.001, end - time.monotonic()))

    def _failed(self, error: BaseException) -> HolderFailed:
        said = str(error) or type(error).__name__
        remedy = (
            "do user and password_file fit the path's ACL?"
            if type(error).__name__ in ("NoAuthError", "AuthFailedError")
            else "do a majority of its servers run? echo srvr | nc SERVER 2181"
        )
        return HolderFailed(f"{self.where}: {said}", remedy)


def trimmed(blocks: dict[str, Block]) -> dict[str, Block]:
    """The same for every candidate: of the ledgers only the one that the next ballot carries on (vote/paxos.py)."""
    newest = paxos.newest(blocks.values())
    return {
        name: block if newest is None or block is newest else replace(block, ledger=None)
        for name, block in blocks.items()
    }
