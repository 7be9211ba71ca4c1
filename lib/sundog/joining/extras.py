"""What a host that joins needs before its coordinator starts: the secrets, and the pools that a restore holds back."""

from typing import Any

from sundog.errors import SundogError
from sundog.joining.places import Places
from sundog.resource.parts import restored
from sundog.secret.store import SecretStore, parse_updates


def gather(places: Places) -> dict[str, Any]:
    """Raises SundogError."""
    return {"secrets": SecretStore(places.etc, places.var).updates(), "restored": restored.pending()}


def store(given: dict[str, Any], places: Places) -> None:
    """A host of an earlier version sends neither. Raises SundogError."""
    SecretStore(places.etc, places.var).apply(parse_updates(given.get("secrets", {})))
    try:
        restored.record({str(pool): str(guid) for pool, guid in given.get("restored", {}).items()})
    except OSError as error:
        raise SundogError(f"{error.filename}: {error.strerror}", "run it as root") from None
