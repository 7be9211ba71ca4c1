"""A node's side of a witness: one TCP connection that stays, tried again with growing pauses while it cannot be had.

Blocking, with a deadline for each exchange: runs in a thread of its own.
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
    """`within_s`: how long an exchange may take, connecting included; `holder`: its name in the configuration.

    A witness has a key of its own, made from the cluster's, or the cluster's as those of the first release have. What
    is written to one with its own is sealed with a key that it has not got: it can keep blocks, and make none.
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
        self._sealing = b""  # of the blocks; b"": they are not sealed
        self.where = f"witness {address} port {port}"
        self._sock: Optional[socket.socket] = None
        self._out: Seal
        self._in: Seal
        self._reached = 0  # the highest number that this life is known to have had
        self._pause_s = 0.0
        self._again_at = float("-inf")
        self._trouble: SundogError = HolderFailed(self.where)

    def exchange(self, block: Optional[Block]) -> tuple[Block, ...]:
        return self._exchange(block, 0)

    def clear(self) -> None:
        """Have the witness forget all blocks and take a new life, unless it was written to since the last exchange.

        Raises SundogError.
        """
        life = self.life
        self._exchange(None, witness_messages.CLEAR)
        if self.life == life:
            raise HolderRefused(
                f"{self.where} has kept its old votes: it is in use, or runs an earlier version",
                f"if no cluster uses it, stop the witness, remove the folder of {self.cluster} in its "
                "directory, and start it again",
            )

    def _exchange(self, block: Optional[Block], flag: int) -> tuple[Block, ...]:
        now = time.monotonic()
        if self._sock is None and now < self._again_at:
            raise type(self._trouble)(self._trouble.what, self._trouble.remedy)
        end = now + self.within_s
        try:
            if self._sock is None:
                self._connect(end)
            written = None if block is None else self._sealed(pack(block))
            asked = witness_messages.request(self._reached | flag, written)
            self._send(proof.framed(self._out.seal(asked)), end)
            raw = self._receive(end)
            if raw[:1] == proof.REFUSAL:
                raise HolderRefused(f"{self.where} refuses: {proof.printable(raw[1:])}")
            return self._take(witness_messages.answered(self._in.open(raw)))
        except OSError as error:
            failed = HolderFailed(f"{self.where}: {error.strerror or error}", "is sundogd --witness running there?")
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

    # ---- the answer

    def _take(self, kept: witness_messages.Kept) -> tuple[Block, ...]:
        if kept.life == self.life and kept.number < self._reached:
            raise HolderRefused(
                f"{self.where} has gone back: it has write {kept.number}, and had {self._reached}",
                f"an older copy of its files was put back: stop the witness, remove the folder of "
                f"{self.cluster} in its directory, start it: it comes back with a new life",
            )
        self.life = kept.life
        self._reached = kept.number
        return tuple(self._block(name, raw) for name, raw in kept.blocks.items())

    def _sealed(self, text: bytes) -> bytes:
        return mac(self._sealing, text) + text if self._sealing else text

    def _block(self, name: str, raw: bytes) -> Block:
        text = raw[_MAC:] if self._sealing else raw
        if not hmac.compare_digest(self._sealed(text), raw):
            raise HolderRefused(
                f"{self.where}: the block of {name} was not made with the cluster's key",
                f"if the witness was given another key: stop it, remove the folder of {self.cluster} "
                "in its directory, start it: it comes back with a new life",
            )
        try:
            block: Block = unpack(Block, text)
        except FrameError as error:
            raise HolderRefused(
                f"{self.where}: the block of {name} is of another version of Sundog ({error})",
                "run the same version on every node",
            ) from None
        if block.writer != name:
            raise HolderRefused(f"{self.where}: the block of {name} says it is {block.writer}'s")
        return block

    # ---- the connection

    def _connect(self, end: float) -> None:
        self._sock = socket.create_connection((self.address, self.port), timeout=max(0.001, end - time.monotonic()))
        self._sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        said = proof.hello(self.cluster)
        self._send(said, end)
        challenged = self._receive(end)
        if challenged[:1] == proof.REFUSAL:
            raise HolderRefused(f"{self.where} refuses: {proof.printable(challenged[1:])}")
        key = self._shared(said, challenged)
        try:
            self._send(proof.framed(proof.answer(key, said, challenged, self.name)), end)
        except NotProven as error:
            self._send(proof.refusal(f"node {self.name}: {error}"), end)
            raise HolderRefused(
                f"{self.where}: {error}",
                f"put the same key file on every node, and what 'sundog key witness {self.holder} "
                f"FILE' writes on the witness, under clusters.{self.cluster}",
            ) from None
        self._out, self._in = proof.seals(key, said, challenged, self.name)
        self._pause_s = 0.0

    def _shared(self, said: bytes, challenged: bytes) -> bytes:
        """The key that the witness has proven to have, or any of ours."""
        for one in accepted(self.key):
            own = witness_key(one, self.holder)
            if proof.proves(own, said, challenged):
                self._sealing = hmac.digest(one, b"block of a witness", "sha256")
                return own
        self._sealing = b""
        return next((one for one in accepted(self.key) if proof.proves(one, said, challenged)), self.key)

    def _send(self, raw: bytes, end: float) -> None:
        assert self._sock is not None
        self._sock.settimeout(max(0.001, end - time.monotonic()))
        self._sock.sendall(raw)

    def _receive(self, end: float) -> bytes:
        size = LENGTH.unpack(self._exactly(LENGTH.size, end))[0]
        if not 0 < size <= proof.LARGEST:
            raise NotProven(f"{self.where}: a message of {size} bytes", "is it a witness that listens there?")
        return self._exactly(size, end)

    def _exactly(self, size: int, end: float) -> bytes:
        assert self._sock is not None
        raw = bytearray()
        while len(raw) < size:
            self._sock.settimeout(max(0.001, end - time.monotonic()))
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
