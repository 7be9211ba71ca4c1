"""Locates and reads the record of a pool's expected mounts, which pool_mount_check.py keeps."""

import json

from sundog.solaris.storage import pool_disk_cache


def record_path(pool: str) -> str:
    return f"{pool_disk_cache.CACHE_DIRECTORY}/{pool.replace('/', '+')}.expected"


def list_expected(pool: str) -> set[str]:
    """Return the file systems that have been mounted, or have waited for their key, since the start."""
    try:
        with open(record_path(pool), encoding="utf-8") as file:
            stored = json.load(file)
        return {*stored["mounts"], *stored.get("locked", ())}
    except (OSError, ValueError, KeyError, TypeError):
        return set()
