"""Transfers the state that a joining host needs before its coordinator starts: secrets, and pools that a restore holds
back.
"""

from typing import Any

from sundog.errors import SundogError
from sundog.joining.node_paths import NodePaths
from sundog.messages import msg, strerror
from sundog.resource.parts._pool import first_import_after_restore
from sundog.secret.store import SecretStore, parse_updates


def collect_state(places: NodePaths) -> dict[str, Any]:
    """Return the state to send to a joining host. Raises SundogError."""
    return {
        "secrets": SecretStore(places.etc, places.var).updates(),
        "restored": first_import_after_restore.pending_pools(),
    }


def store_state(payload: dict[str, Any], places: NodePaths) -> None:
    """Store the received state. Raises SundogError."""
    SecretStore(places.etc, places.var).apply(parse_updates(payload["secrets"]))
    try:
        first_import_after_restore.mark_pending({str(pool): str(guid) for pool, guid in payload["restored"].items()})
    except OSError as error:
        raise SundogError(
            msg("{path}: {error}", path=error.filename, error=strerror(error)), msg("run it as root")
        ) from None
