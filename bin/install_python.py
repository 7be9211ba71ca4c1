"""Installs conda-forge's Python for bin/bootstrap. usage: install_python.py VERSION PREFIX CACHE

This runs on the distribution's Python, which may be older than the one that Sundog needs.
"""

import asyncio
import sys
from pathlib import Path

import rattler


async def install(version: str, prefix: Path, cache: Path) -> None:
    records = await rattler.solve(
        ["conda-forge"],
        [f"python {version}.*"],
        gateway=rattler.Gateway(cache_dir=cache / "index"),
        virtual_packages=rattler.VirtualPackage.detect(),
    )
    await rattler.install(records, prefix, cache_dir=cache / "packages", show_progress=False)


if __name__ == "__main__":
    asyncio.run(install(sys.argv[1], Path(sys.argv[2]), Path(sys.argv[3])))
