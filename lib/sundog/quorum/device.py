"""The interface and the errors of a quorum device client. Calls block, so each client runs in its own thread."""

from sundog.core.messages.frames import Block
from sundog.errors import SundogError


class QuorumDeviceFailed(SundogError):
    """The exchange failed and may be retried. It is unknown whether the block was written."""


class QuorumDeviceRefused(SundogError):
    """The quorum device is reachable, but an operator must fix something before it can vote."""


class QuorumDeviceClient:
    """One node's client for one quorum device."""

    # The store ID in the device's last reply; empty before the first reply.
    store_id = ""

    def exchange(self, block: Block | None) -> tuple[Block, ...]:
        """Write `block` durably as this node's block, then return the newest block of every node. With None, only read.

        Raises SundogError: `QuorumDeviceFailed`, `QuorumDeviceRefused` or an error specific to the device. A failure is
        never reported as success.
        """
        raise NotImplementedError

    def close(self) -> None:
        """Close the device or the connection. The next exchange opens it again."""
        raise NotImplementedError
