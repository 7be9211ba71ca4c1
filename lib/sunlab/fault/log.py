"""The faults that a node's fmd(8) has diagnosed, stored one per line in a file that persists across boots.

A service counts as a fault while it is in maintenance, as in fmd's software-diagnosis module. Nothing monitors the
hardware: hardware faults are injected.
"""

from __future__ import annotations

import os
import time
from hashlib import md5

PATH = "/var/fm/fmd/faults"
SMF_CLASS = "defect.sunos.smf.svc.maintenance"
SMF_CODE = "SMF-8000-YX"


class Fault:
    """One diagnosed fault. `at` is in seconds since the epoch. `status` is faulty, repaired or acquitted."""

    def __init__(self, *values: str) -> None:
        (self.uuid, at, self.code, self.severity, self.kind, self.resource, self.text, self.status) = values
        self.at = float(at)

    def line(self) -> str:
        return (
            "\t".join(
                (
                    self.uuid,
                    f"{self.at:.4f}",
                    self.code,
                    self.severity,
                    self.kind,
                    self.resource,
                    self.text,
                    self.status,
                )
            )
            + "\n"
        )


def fault_uuid(resource: str, at: float) -> str:
    """Return a UUID that is the same each time that this fault is listed."""
    digits = md5(f"{resource} {at:.4f}".encode(), usedforsecurity=False).hexdigest()
    return "-".join((digits[:8], digits[8:12], digits[12:16], digits[16:20], digits[20:]))


def load_faults() -> list[Fault]:
    try:
        with open(PATH, encoding="utf-8") as file:
            return [Fault(*line.rstrip("\n").split("\t")) for line in file]
    except FileNotFoundError:
        return []


def save_faults(faults: list[Fault]) -> None:
    os.makedirs(os.path.dirname(PATH), exist_ok=True)
    with open(PATH + ".new", "w", encoding="utf-8") as file:
        file.writelines(fault.line() for fault in faults)
    os.replace(PATH + ".new", PATH)


def add(kind: str, code: str, severity: str, resource: str, text: str) -> Fault:
    now = time.time()
    fault = Fault(fault_uuid(resource, now), str(now), code, severity, kind, resource, text, "faulty")
    save_faults([*load_faults(), fault])
    return fault


def maintenance_defects(rows: list[tuple[str, float]]) -> list[Fault]:
    """Return a defect for each service in maintenance. Each row has the FMRI and the time of the state change."""
    return [
        Fault(
            fault_uuid(fmri, at),
            str(at),
            SMF_CODE,
            "major",
            SMF_CLASS,
            fmri,
            "A service failed - a start, stop or refresh method failed.",
            "faulty",
        )
        for fmri, at in rows
    ]
