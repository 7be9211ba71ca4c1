"""Holds the quorum devices that the core has located (core/vote/voter_locator.py), for their workers.

A ledger before format 5 has no locations, so the releases of that time kept them in a file. It is read until the format
has been raised, and then deleted.
"""

import json
from collections.abc import Iterable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from sundog.config.model import Cluster, DiskHolder, PassiveHolder, WitnessHolder, ZooKeeperHolder
from sundog.core.ledger._features import is_obsolete
from sundog.core.ledger.ledger import Ledger
from sundog.errors import ConfigProblem
from sundog.messages import msg

_DEVICE_CLASSES: Mapping[str, Any] = {known.kind: known for known in (DiskHolder, WitnessHolder, ZooKeeperHolder)}


class QuorumDeviceRegistry:
    """The known quorum devices by name. Raises ConfigProblem if the file at `path` is damaged."""

    def __init__(self, path: str) -> None:
        self._path = path
        self.devices: dict[str, PassiveHolder] = {}
        self._is_file_deleted = False
        try:
            with open(path, encoding="utf-8") as file:
                self.devices = {name: _deserialize_device(**spec) for name, spec in json.load(file).items()}
        except FileNotFoundError:
            pass
        except (ValueError, AttributeError, TypeError, KeyError):
            raise ConfigProblem(
                msg("{path}: damaged", path=path),
                msg("remove {path}: it is recreated from the configuration", path=path),
            ) from None

    def update(self, cluster: Cluster, keep: Iterable[str]) -> None:
        """Record the devices of `cluster`, and keep those other devices that `keep` names."""
        kept = {name: self.devices[name] for name in keep if name in self.devices}
        self.devices = {**kept, **cluster.holders, **cluster.heartbeat_disks}

    def follow(self, devices: dict[str, PassiveHolder], ledger: Ledger) -> None:
        """Switch to the core's devices."""
        if ledger.version and not (self._is_file_deleted or is_obsolete(ledger.format)):
            self._is_file_deleted = True
            with suppress(OSError):
                Path(self._path).unlink()
        self.devices = devices


def _deserialize_device(kind: str, **values: Any) -> PassiveHolder:
    device: PassiveHolder = _DEVICE_CLASSES[kind](
        **{key: tuple(value) if isinstance(value, list) else value for key, value in values.items()}
    )
    return device
