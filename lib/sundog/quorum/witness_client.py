"""A node's client for a witness: one persistent TCP connection, which is reopened with exponential backoff.

Calls block until the deadline of the exchange, so the client runs in its own thread.
"""

import hmac
import socket
import time

from sundog._cautions import costing_a_vote
from sundog.core.ledger._features import Feature, supports
from sundog.core.messages.frames import Block
from sundog.errors import SundogError
from sundog.messages import msg, strerror
from sundog.net.cipher import decrypt_stored, encrypt_stored
from sundog.net.codec import FrameError, pack, unpack
from sundog.net.frame import mac
from sundog.net.key_files import accepted_keys, derive_witness_key
from sundog.net.tcp import witness_handshake
from sundog.net.tcp.witness_handshake import LENGTH, AuthenticationFailed, MessageSigner
from sundog.quorum import witness_messages
from sundog.quorum.device import QuorumDeviceClient, QuorumDeviceFailed, QuorumDeviceRefused
from sundog.quorum.witness_refusals import decode_refusal

_FIRST_PAUSE_S = 0.1
_MAX_PAUSE_S = 2.0
_MAC_BYTES = 32


class WitnessClient(QuorumDeviceClient):
    """The connection to one witness.

    `within_s` is the timeout of an exchange, including the connect. `holder` is the witness's name in the
    configuration.

    A witness normally has its own key, derived from the cluster key; its key file may also hold the cluster key
    itself. For a witness with its own key, blocks are signed and encrypted with a further key that the witness lacks,
    so it can store blocks but can neither forge nor read them.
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
        self._block_key = b""  # signs the blocks; b"" if they are unsigned
        self._ledger_format = 0  # the newest among the blocks so far; a block with only a note has no ledger
        self.where = msg("witness {address} port {port}", address=address, port=port)
        self._sock: socket.socket | None = None
        self._out: MessageSigner
        self._in: MessageSigner
        self._highest_number = 0  # the highest write number seen for this store ID
        self._pause_s = 0.0
        self._retry_at = float("-inf")
        self._last_error: SundogError = QuorumDeviceFailed(self.where)

    def exchange(self, block: Block | None) -> tuple[Block, ...]:
        return self._exchange(block, 0)

    def clear(self) -> None:
        """Make the witness delete all blocks and take a new store ID, unless it was written to since the last exchange.

        Raises SundogError.
        """
        store_id = self.store_id
        self._exchange(None, witness_messages.CLEAR)
        if self.store_id == store_id:
            raise QuorumDeviceRefused(
                msg("{where} has kept its old votes: it is in use", where=self.where),
                costing_a_vote(
                    msg(
                        "if no cluster uses it, stop the witness, remove the subdirectory of {cluster} from its "
                        "directory, and start it again",
                        cluster=self.cluster,
                    )
                ),
            )

    def _exchange(self, block: Block | None, flag: int) -> tuple[Block, ...]:
        now = time.monotonic()
        if self._sock is None and now < self._retry_at:
            raise type(self._last_error)(self._last_error.what, self._last_error.remedy)
        deadline = now + self.within_s
        is_greeted = False
        try:
            if self._sock is None:
                self._connect(deadline)
                is_greeted = True
            written = None if block is None else self._sign_block(self._pack_block(block))
            request = witness_messages.encode_request(self._highest_number | flag, written)
            self._send(witness_handshake.prefix_length(self._out.seal(request)), deadline)
            raw = self._receive(deadline)
            return self._accept_reply(witness_messages.decode_reply(self._in.open(raw)))
        except OSError as error:
            remedy = msg("check that sundogd --witness is running there")
            if is_greeted and isinstance(error, socket.timeout):
                remedy = msg("the witness accepts connections, so check for an MTU mismatch, and then check its disk")
            failed = QuorumDeviceFailed(msg("{where}: {error}", where=self.where, error=strerror(error)), remedy)
            self._back_off(failed)
            raise failed from None
        except (QuorumDeviceRefused, AuthenticationFailed) as error:
            self._back_off(error)
            raise

    def close(self) -> None:
        if self._sock is not None:
            sock = self._sock
            self._sock = None
            sock.close()

    # ---- the reply

    def _accept_reply(self, state: witness_messages.WitnessState) -> tuple[Block, ...]:
        if state.store_id == self.store_id and state.number < self._highest_number:
            raise QuorumDeviceRefused(
                msg(
                    "{where} was rolled back: it is at write {number}, but had reached {highest_number}",
                    where=self.where,
                    number=state.number,
                    highest_number=self._highest_number,
                ),
                costing_a_vote(
                    msg(
                        "an older copy of its files was restored: stop the witness, remove the subdirectory of "
                        "{cluster} from its directory, and start it again; it then has a new store ID",
                        cluster=self.cluster,
                    )
                ),
            )
        self.store_id = state.store_id
        self._highest_number = state.number
        return tuple(self._verify_block(name, raw) for name, raw in state.blocks.items())

    def _pack_block(self, block: Block) -> bytes:
        self._record_format(block)
        if self._block_key and supports(self._ledger_format, Feature.ENCRYPTION):
            return encrypt_stored(self._block_key, pack(block))
        return pack(block)

    def _record_format(self, block: Block) -> None:
        if block.ledger is not None:
            self._ledger_format = max(self._ledger_format, block.ledger.format)

    def _sign_block(self, text: bytes) -> bytes:
        return mac(self._block_key, text) + text if self._block_key else text

    def _verify_block(self, name: str, raw: bytes) -> Block:
        text = raw[_MAC_BYTES:] if self._block_key else raw
        if not hmac.compare_digest(self._sign_block(text), raw):
            raise QuorumDeviceRefused(
                msg("{where}: the block of {node} was not signed with the cluster key", where=self.where, node=name),
                costing_a_vote(
                    msg(
                        "if the witness was given another key, stop it, remove the subdirectory of {cluster} from "
                        "its directory, and start it again; it then has a new store ID",
                        cluster=self.cluster,
                    )
                ),
            )
        try:
            block: Block = unpack(Block, decrypt_stored(self._block_key, text))
        except FrameError as error:
            raise QuorumDeviceRefused(
                msg(
                    "{where}: the block of {node} was written by another version of Sundog ({error})",
                    where=self.where,
                    node=name,
                    error=error,
                ),
                msg("run the same version on every node"),
            ) from None
        if block.writer != name:
            raise QuorumDeviceRefused(
                msg(
                    "{where}: the block of {node} names {writer} as its writer",
                    where=self.where,
                    node=name,
                    writer=block.writer,
                )
            )
        self._record_format(block)
        return block

    # ---- the connection

    def _connect(self, deadline: float) -> None:
        self._sock = socket.create_connection(
            (self.address, self.port), timeout=max(0.001, deadline - time.monotonic())
        )
        self._sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        hello = witness_handshake.build_hello(self.cluster)
        self._send(hello, deadline)
        challenge = self._receive(deadline)
        key = self._select_key(hello, challenge)
        try:
            self._send(
                witness_handshake.prefix_length(witness_handshake.build_response(key, hello, challenge, self.name)),
                deadline,
            )
        except AuthenticationFailed as error:
            self._send(witness_handshake.build_refusal(f"node {self.name}: {error}"), deadline)
            raise QuorumDeviceRefused(
                msg("{where}: {error}", where=self.where, error=error),
                costing_a_vote(
                    msg(
                        "put the same key file on every node, and put the file from 'sundog key witness {holder} "
                        "FILE' on the witness, under clusters.{cluster}",
                        holder=self.holder,
                        cluster=self.cluster,
                    )
                ),
            ) from None
        self._out, self._in = witness_handshake.create_signers(key, hello, challenge, self.name)
        self._pause_s = 0.0

    def _select_key(self, hello: bytes, challenge: bytes) -> bytes:
        """Return the key that the witness has proved to have, or the cluster key if none matches."""
        for candidate in accepted_keys(self.key):
            own = derive_witness_key(candidate, self.holder)
            if witness_handshake.is_valid_challenge(own, hello, challenge):
                self._block_key = hmac.digest(candidate, b"block of a witness", "sha256")
                return own
        self._block_key = b""
        return next(
            (
                candidate
                for candidate in accepted_keys(self.key)
                if witness_handshake.is_valid_challenge(candidate, hello, challenge)
            ),
            self.key,
        )

    def _send(self, raw: bytes, deadline: float) -> None:
        assert self._sock is not None
        self._sock.settimeout(max(0.001, deadline - time.monotonic()))
        self._sock.sendall(raw)

    def _receive(self, deadline: float) -> bytes:
        """Return the next message. Raises QuorumDeviceRefused if it is a refusal."""
        size = LENGTH.unpack(self._receive_exactly(LENGTH.size, deadline))[0]
        if not 0 < size <= witness_handshake.MAX_MESSAGE_BYTES:
            raise AuthenticationFailed(
                msg("{where}: a message of {size} bytes", where=self.where, size=size),
                msg("check that a witness listens on that port"),
            )
        raw = self._receive_exactly(size, deadline)
        if raw[:1] == witness_handshake.REFUSAL:
            output = decode_refusal(raw[1:])
            raise QuorumDeviceRefused(msg("{where} refuses: {output}", where=self.where, output=output))
        return raw

    def _receive_exactly(self, size: int, deadline: float) -> bytes:
        assert self._sock is not None
        raw = bytearray()
        while len(raw) < size:
            self._sock.settimeout(max(0.001, deadline - time.monotonic()))
            part = self._sock.recv(size - len(raw))
            if not part:
                raise ConnectionResetError(msg("it closed the connection"))
            raw += part
        return bytes(raw)

    def _back_off(self, error: SundogError) -> None:
        self.close()
        self._last_error = error
        self._pause_s = min(max(_FIRST_PAUSE_S, self._pause_s * 2), _MAX_PAUSE_S)
        self._retry_at = time.monotonic() + self._pause_s
