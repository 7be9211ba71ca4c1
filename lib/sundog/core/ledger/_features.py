"""The features that wait for a format (formats.py), each with the format that introduced it.

While a cluster is upgraded, a node uses a feature only if the ledger's format shows that every node supports it. Code
asks for the feature by name, and never compares format numbers itself:

    if supports(ledger.format, Feature.ENCRYPTION):

The number of a released feature never changes. A feature is deleted, together with the code for its absence, once
`formats.OLDEST` has it.
"""

from sundog.core.ledger import formats


class Feature:
    """The first format in which a node may use each feature."""

    # Version 0.8.0
    LOST_HALVES = 9  # the record of a pool says whether it has a mirror, and whether a start has given up a half
    ENCRYPTION = 9  # frames, and the blocks on witnesses and in ZooKeeper, are encrypted
    SHARE_ACCESS = 9  # the configuration says `access: all` for each share and target without an access list
    ZONE_FAULTS = 9  # a drain goes on despite a fault inside a zone that is not critical
    CLUSTER_RIGHTS = 9  # the ledger records the rights of users, and each node applies them to its host
    RELEASE_HOSTS = 9  # the ledger keeps the host on which a released resource runs
    CONSENT = 9  # a risk that cluster.yaml does not accept is a problem in health, and Sundog does not take it
    OWED_STOPS = 9  # a stop that a host owes after a crash is a problem with a code of its own


def supports(format_number: int, since: int) -> bool:
    """Return whether a format has what format `since` introduced: a `Feature`, a setting, or another node's ledger."""
    return format_number >= since


def is_newest(format_number: int) -> bool:
    """Return whether a format has everything that this version knows. No single feature may depend on this."""
    return format_number >= formats.NEWEST


def is_obsolete(format_number: int) -> bool:
    """Return whether a format is earlier than that of the previous release."""
    return format_number < formats.OLDEST


def has_generations(format_number: int) -> bool:
    """Return whether every node of a stored ledger can tell that a forced quorum has ended its generation."""
    return format_number >= formats.THIRD
