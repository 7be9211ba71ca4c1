"""What the fence devices for virtual machines have in common.

Such a device reports OFF only if the guest can run again by no other way than a boot. A guest that is paused, suspended
or saved is ON, and `off` also discards its memory. If the state cannot be established, `status` raises FenceFailed.
"""

import re

from sundog.config.fields import AbsPath, Field, quoted
from sundog.config.monitor_fields import ServerHost
from sundog.fence.parts.device import FenceFailed
from sundog.messages import msg


class GuestNotFound(FenceFailed):
    """No hypervisor that was asked shows the guest. It may run on another one, or be hidden from this user."""


class GuestLocked(FenceFailed):
    """The hypervisor refuses to stop the guest, because of a backup, a snapshot or a migration."""


class Port(int):
    bounds = (1, 65535)


class HypervisorHost(ServerHost):
    min_items = 1

    @classmethod
    def told(cls, text: str) -> str:
        return quoted(re.sub(r".*@", "…@", text))  # a URL may contain a password

    @classmethod
    def objection(cls, text: str) -> str:
        if "://" in text:
            return msg("it is a URL")
        if "@" in text:
            return msg("it includes a user name")
        if re.fullmatch(r"([^:]+|\[.+\]):\d+", text):
            return msg("the port belongs in the key 'port'")
        return super().objection(text)


class CertificateFile(AbsPath):
    example = "/etc/sundog/hypervisor.pem"

    @classmethod
    def objection(cls, text: str) -> str:
        return msg("a hypervisor's certificate is always verified") if text == "unchecked" else super().objection(text)


class GuestUuid(Field):
    kind = msg("a UUID")
    example = "4214a3c8-7b1e-4f52-9d06-5c2e8f1a7b30"

    @classmethod
    def parse(cls, text: str) -> "GuestUuid":
        """Also accept the 16 separate bytes of `uuid.bios` in VMware's .vmx files."""
        if re.fullmatch(r"[0-9a-fA-F]{2}([ -][0-9a-fA-F]{2}){15}", text):
            text = uuid_spellings(text.replace(" ", ""))[0]
        return super().parse(text)

    @classmethod
    def objection(cls, text: str) -> str:
        is_valid = re.fullmatch(r"[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}", text)
        return "" if is_valid else msg("it does not have groups of 8, 4, 4, 4 and 12 hexadecimal digits")

    @property
    def identity(self) -> str:
        return min(uuid_spellings(self))


def uuid_spellings(text: str) -> tuple[str, str]:
    """Return a UUID in lower case, and the same with the bytes of its first three fields reversed.

    Firmware and the tools that read it disagree about that byte order. Raises ValueError.
    """
    import uuid

    value = uuid.UUID(text)
    return str(value), str(uuid.UUID(bytes=value.bytes_le))
