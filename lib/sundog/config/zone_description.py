"""The kind of word that names the file which a zone is made from, and what the checks ask of such a file."""

from typing import Sequence

from sundog.config.fields import FileName


class ZoneDescription(FileName):
    """A file that makes a zone. The resource type knows its language, and answers in a subclass."""

    @classmethod
    def own_network(cls, text: str) -> bool:
        """Has the zone an IP stack of its own?"""
        return False

    @classmethod
    def against_address(cls, text: str) -> str:
        """Why no resource can be the address of the zone."""
        return ""

    @classmethod
    def only_addresses(cls, text: str) -> Sequence[str]:
        """The zone can have no other ones; empty where it may have any."""
        return ()

    @classmethod
    def paths(cls, text: str) -> Sequence[str]:
        """Those of the host that the zone is at, or is given."""
        return ()

    @classmethod
    def datasets(cls, text: str) -> Sequence[str]:
        """The file systems and volumes of ZFS that it is given."""
        return ()

    @classmethod
    def links(cls, text: str) -> Sequence[str]:
        """Those of the host that its network is made on."""
        return ()
