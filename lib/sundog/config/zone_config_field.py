"""The value type for a zone's configuration file, and the queries that validation makes about such a file."""

from collections.abc import Sequence

from sundog.config.fields import FileName


class ZoneDescription(FileName):
    """A file from which a zone is created.

    The resource type knows the format, and implements the queries in a subclass.
    """

    @classmethod
    def own_network(cls, text: str) -> bool:
        """Return whether the zone has an exclusive IP stack."""
        return False

    @classmethod
    def against_address(cls, text: str) -> str:
        """Return the reason why no resource can provide the zone's address, or an empty string."""
        return ""

    @classmethod
    def has_visible_smf(cls, text: str) -> bool:
        """Return whether the zone runs SMF on the host's own kernel."""
        return True

    @classmethod
    def only_addresses(cls, text: str) -> Sequence[str]:
        """Return the only addresses that the zone may use. The result is empty if it may use any."""
        return ()

    @classmethod
    def network_values(cls, text: str, *properties: str) -> Sequence[str]:
        """Return the values that the zone's network interfaces have for these properties."""
        return ()

    @classmethod
    def paths(cls, text: str) -> Sequence[str]:
        """Return the host's paths that the zone uses: its zone path, and the paths that it is given."""
        return ()

    @classmethod
    def datasets(cls, text: str) -> Sequence[str]:
        """Return the ZFS file systems and volumes that the zone is given."""
        return ()

    @classmethod
    def links(cls, text: str) -> Sequence[str]:
        """Return the host's datalinks on which the zone's network is built."""
        return ()
