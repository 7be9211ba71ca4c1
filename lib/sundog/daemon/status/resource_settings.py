"""Selects the settings of a resource that every user who sees its group may read."""

from sundog.config.fields import AbsPath, Command
from sundog.config.model import Resource
from sundog.text import clean

#: The keys that say what a resource is. Any other key, such as `options` or `params`, may hold a password.
_PUBLIC_KEYS = """
address pool zone dataset fmri unit agent sid listener target volumes vnic name source device path data home mountpoint
interface over vlan server port user
"""
_MAX_LENGTH = 200


def public_settings(resource: Resource) -> dict[str, str]:
    """Return the settings by key, the most telling first. Of a start command, only the program is included."""
    settings = {}
    start = getattr(resource.params, "start", None)
    if isinstance(start, Command):
        program = (start.split() or [""])[0]
        # A command line may also begin with an assignment, such as that of a password.
        if not AbsPath.objection(program) and "=" not in program:
            settings["program"] = clean(program, _MAX_LENGTH)
    for key in _PUBLIC_KEYS.split():
        value = getattr(resource.params, key, None)
        values = value if isinstance(value, tuple) else (value,)
        if values and all(isinstance(item, str) and not isinstance(item, Command) for item in values):
            settings[key] = clean(", ".join(map(str, values)), _MAX_LENGTH)
    return settings
