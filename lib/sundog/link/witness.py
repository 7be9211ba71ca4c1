"""A node's client for a witness: one persistent TCP connection, which is reopened with exponential backoff.

Calls block until the deadline of the exchange, so the client runs in its own thread.
"""

import hmac
import socket
import time
from typing import Optional

from sundog.core.ledger.frames import Block
from sundog.errors import SundogError
from sundog.link import witness_messages
from sundog.link.codec import FrameError, pack, unpack
from sundog.link.frame import mac
from sundog.link.holder import HolderFailed, HolderRefused, Passive
from sundog.link.key import accepted, witness_key
from sundog.link.tcp import proof
from sundog.link.tcp.proof import LENGTH, NotProven, Seal

_FIRST_PAUSE_S = 0.1
_LONGEST_PAUSE_S = 2.0
_MAC = 32


class Witness(Passive):
    """The connection to one witness.

    `within_s` is the timeout of an exchange, including the connect. `holder` is the witness's name in the
    configuration.

    A witness normally has its own key, derived from the cluster key; a witness of the first release has the cluster key
    itself. For a witness with its own key, blocks are signed with a further key that the witness lacks, so it can store
    blocks but cannot forge them.
    """

    def __init__(
        self, address: str, port: int, cluster: str, name: str, key: bytes, within_s: float, holder: str = ""
    ) -> None:
        self.address = address
        self.port = port
        self.cluster = cluster
        self.name = name
        self.key = key
        self.within_s = within_s
        self.holder = holder
        self._sealing = b""  # signs the blocks; b"" if they are unsigned
        self.where = f"witness {address} port {port}"
        self._sock: Optional[socket.socket] = None
        self._out: Seal
        self._in: Seal
        self._reached = 0  # the highest write number seen for this store ID
        self._pause_s = 0.0
        self._again_at = float("-inf")
        self._trouble: SundogError = HolderFailed(self.where)

    def exchange(self, block: Optional[Block]) -> tuple[Block, ...]:
        return self._exchange(block, 0)

    def clear(self) -> None:
        """Make the witness delete all blocks and take a new store ID, unless it was written to since the last exchange.

        Raises SundogError.
        """
        store_id = self.life
        self._exchange(None, witness_messages.CLEAR)
        if self.life == store_id:
            raise HolderRefused(
                f"{self.where} has kept its old votes: it is in use, or runs an earlier version",
                f"if no cluster uses it, stop the witness, remove the subdirectory of {self.cluster} from its "
                "directory, and start it again",
            )

    def _exchange(self, block: Optional[Block], flag: int) -> tuple[Block, ...]:
        now = time.monotonic()
        if self._sock is None and now < self._again_at:
            raise type(self._trouble)(self._trouble.what, self._trouble.remedy)
        deadline = now + self.within_s
        try:
            if self._sock is None:
                self._connect(deadline)
            written = None if block is None else self._sealed(pack(block))
            request = witness_messages.request(self._reached | flag, written)
            self._send(proof.framed(self._out.seal(request)), deadline)
            raw = self._receive(deadline)
            if raw[:1] == proof.REFUSAL:
                raise HolderRefused(f"{self.where} refuses: {proof.printable(raw[1:])}")
            return self._take(witness_messages.answered(self._in.open(raw)))
        except OSError as error:
            failed = HolderFailed(
                f"{self.where}: {error.strerror or error}", "check that sundogd --witness is running there"
            )
            self._give_up(failed)
            raise failed from None
        except (HolderRefused, NotProven) as error:
            self._give_up(error)
            raise

    def close(self) -> None:
        if self._sock is not None:
            sock = self._sock
            self._sock = None
            sock.close()

    # ---- the reply

    def _take(self, state: witness_messages.Kept) -> tuple[Block, ...]:
        if state.life == self.life and state.number < self._reached:
            raise HolderRefused(
                f"{self.where} was rolled back: it is at write {state.number}, but had reached {self._reached}",
                f"an older copy of its files was restored: stop the witness, remove the subdirectory of {self.cluster} "
                "from its directory, and start it again; it then has a new store ID",
            )
        self.life = state.life
        self._reached = state.number
        return tuple(self._block(name, raw) for name, raw in state.blocks.items())

    def _sealed(self, text: bytes) -> bytes:
        return mac(self._sealing, text) + text if self._sealing else text

    def _block(self, name: str, raw: bytes) -> Block:
        text = raw[_MAC:] if self._sealing else raw
        if not hmac.compare_digest(self._sealed(text), raw):
            raise HolderRefused(
                f"{self.where}: the block of {name} was not signed with the cluster key",
                f"if the witness was given another key, stop it, remove the subdirectory of {self.cluster} from its "
                "directory, and start it again; it then has a new store ID",
            )
        try:
            block: Block = unpack(Block, text)
        except FrameError as error:
            raise HolderRefused(
                f"{self.where}: the block of {name} was written by another version of Sundog ({error})",
                "run the same version on every node",
            ) from None
        if block.writer != name:
            raise HolderRefused(f"{self.where}: the block of {name} names {block.writer} as its writer")
        return block

    # ---- the connection

    def _connect(self, deadline: float) -> None:
        self._sock = socket.create_connection(
            (self.address, self.port), timeout=max(0.001, deadline - time.monotonic())
        )
        self._sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        hello = proof.hello(self.cluster)
        self._send(hello, deadline)
        challenge = self._receive(deadline)
        if challenge[:1] == proof.REFUSAL:
            raise HolderRefused(f"{self.where} refuses: {proof.printable(challenge[1:])}")
        key = self._shared(hello, challenge)
        try:
            self._send(proof.framed(proof.answer(key, hello, challenge, self.name)), deadline)
        except NotProven as error:
            self._send(proof.refusal(f"node {self.name}: {error}"), deadline)
            raise HolderRefused(
                f"{self.where}: {error}",
                f"put the same key file on every node, and put the file from 'sundog key witness {self.holder} FILE' "
                f"on the witness, under clusters.{self.cluster}",
            ) from None
        self._out, self._in = proof.seals(key, hello, challenge, self.name)
        self._pause_s = 0.0

    def _shared(self, hello: bytes, challenge: bytes) -> bytes:
        """Return the key that the witness has proved to have, or the cluster key if none matches."""
        for candidate in accepted(self.key):
            own = witness_key(candidate, self.holder)
            if proof.proves(own, hello, challenge):
                self._sealing = hmac.digest(candidate, b"block of a witness", "sha256")
                return own
        self._sealing = b""
        return next(
            (candidate for candidate in accepted(self.key) if proof.proves(candidate, hello, challenge)), self.key
        )

    def _send(self, raw: bytes, deadline: float) -> None:
        assert self._sock is not None
        self._sock.settimeout(max(0.001, deadline - time.monotonic()))
        self._sock.sendall(raw)

    def _receive(self, deadline: float) -> bytes:
        size = LENGTH.unpack(self._exactly(LENGTH.size, deadline))[0]
        if not 0 < size <= proof.LARGEST:
            raise NotProven(f"{self.where}: a message of {size} bytes", "check that a witness listens on that port")
        return self._exactly(size, deadline)

    def _exactly(self, size: int, deadline: float) -> bytes:
        assert self._sock is not None
        raw = bytearray()
        while len(raw) < size:
            self._sock.settimeout(max(0.001, deadline - time.monotonic()))
            part = self._sock.recv(size - len(raw))
            if not part:
                raise ConnectionResetError("it closed the connection")
            raw += part
        return bytes(raw)

    def _give_up(self, error: SundogError) -> None:
        self.close()
        self._trouble = error
        self._pause_s = min(max(_FIRST_PAUSE_S, self._pause_s * 2), _LONGEST_PAUSE_S)
        self._again_at = time.monotonic() + self._pause_s
