"""Gives lab hosts the fork behaviour of illumos, which waits for threads in disk I/O. See holdlwps.c."""

import os
import shutil
import subprocess
from pathlib import Path

SOURCE = Path(__file__).with_suffix(".c")
LIBRARY = "usr/lib/sunlab/holdlwps.so"


def add_fork_model(image: Path) -> None:
    """Build the library and preload it into every process of a node. Without a compiler, nodes keep Linux's fork."""
    if not shutil.which("gcc") or not os.path.exists("/usr/include/stdio.h"):
        return
    subprocess.run(
        ["gcc", "-shared", "-fPIC", "-O2", "-Wall", "-o", str(image / LIBRARY), str(SOURCE), "-ldl"], check=True
    )
    (image / "etc").mkdir(exist_ok=True)
    with open(image / "etc/ld.so.preload", "a", encoding="ascii") as preloaded:
        preloaded.write(f"/{LIBRARY}\n")
