"""A git checkout of this tree on a lab host, where pkg/build runs without a network."""

import subprocess
import sys
from pathlib import Path

from source_tree import copy_files
from sunlab import image
from sunlab.lab import Lab

TOP = Path(__file__).parents[2]
#: The path of the checkout on the host.
CHECKOUT = "/root/sundog"


def git(folder: Path, *args: str) -> str:
    settings = ("-c", f"safe.directory={folder}", "-c", "user.name=lab", "-c", "user.email=lab@example.org")
    return subprocess.run(
        ["git", *settings, "-C", str(folder), *args], stdout=subprocess.PIPE, text=True, check=True
    ).stdout


def commit(folder: Path) -> None:
    git(folder, "add", "-A")
    git(folder, "commit", "-q", "--allow-empty", "-m", "A version")


def copy_tree(folder: Path, *parts: str) -> Path:
    """Create a repository with one commit that holds `parts` of the working tree, or the whole tree."""
    copy_files(folder, *parts)
    git(folder, "init", "-q")
    commit(folder)
    return folder


def send(lab: Lab, node: str, folder: Path) -> None:
    """Copy the repository to the host, with the cached wheels, and with the lab's byte code to shorten the build."""
    subprocess.run([sys.executable, TOP / "pkg/wheels.py"], check=True)
    image.PROTO.mkdir(exist_ok=True)
    target = Path(f"/proc/{lab.pid(node)}/root{CHECKOUT}")
    for source, place in ((folder, ""), (image.CACHE / "wheels", ".cache/wheels"), (image.PROTO, "build/pkg/proto")):
        (target / place).mkdir(parents=True, exist_ok=True)
        subprocess.run(["flock", image.CACHE / "lock", "cp", "-r", f"{source}/.", target / place], check=True)
