"""zonename(1): prints the name of the current zone."""

from __future__ import annotations

import sys

from sunlab.zones import registry


def main(argv: list[str]) -> int:
    sys.stdout.write(f"{registry.current_zone() or 'global'}\n")
    return 0
