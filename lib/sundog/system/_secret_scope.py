"""Chooses the secrets with which the output of the current thread is compared (_known_secrets.py).

Whoever writes a text and then sees "(removed)" in its place has learned that the text is a secret. Zones, servers and
applications' users are not trusted, so output is compared with nothing unless a scope says whose output it is.
SMF methods import this module, so it imports little.
"""

from __future__ import annotations

from contextvars import ContextVar

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

#: The types of resource and monitor that run an operator's own command. As root on the host, it can read every secret.
_COMMAND_TYPES = ("exec", "command")


class SecretScope:
    """Within `with`, output is compared with the files that `settings` names, and with the passwords that are read."""

    def __init__(self, settings: str = "", has_all: bool = False) -> None:
        self.settings = settings
        self.has_all = has_all
        self.passwords: set[str] = set()

    def __enter__(self) -> SecretScope:
        self._token = CURRENT_SCOPE.set(self)
        return self

    def __exit__(self, *error: object) -> None:
        CURRENT_SCOPE.reset(self._token)


CURRENT_SCOPE: ContextVar[SecretScope | None] = ContextVar("secret scope", default=None)
#: The alert that this thread sends. It may quote untrusted output, which must not match if the receiver repeats it.
SENT_TEXT: ContextVar[str] = ContextVar("sent text", default="")


def all_secrets() -> SecretScope:
    """Return the scope for the output of root's own commands and devices."""
    return SecretScope(has_all=True)


def secrets_of(type_name: str, params: Any, zone: str = "") -> SecretScope:
    """Return the scope of a resource or monitor. `params` is its `Params`, or a dict of their texts."""
    values = params._asdict() if hasattr(params, "_asdict") else getattr(params, "__dict__", params) or {}
    is_root_on_host = not zone and not values.get("zone") and (values.get("user") or "root") == "root"
    return SecretScope(" ".join(map(str, values.values())), is_root_on_host and type_name in _COMMAND_TYPES)
