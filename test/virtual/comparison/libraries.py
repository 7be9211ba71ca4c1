"""The libraries that are compared: where each comes from, its processes, and the cache of a commit's outcomes."""

import contextlib
import hashlib
import os
import pickle
import runpy
import subprocess
import sys
import tempfile
import threading
from functools import cache
from pathlib import Path

from source_tree import TOP, extract_release, resolve_commit
from virtual.comparison.outcome import Outcome
from virtual.comparison.scenario import Scenario

CACHE = TOP / ".cache/comparison"
#: These files draw scenarios and judge outcomes, but have no part in playing them.
_JUDGING_FILES = (
    "command.py",
    "differences.py",
    "drawing.py",
    "isolation.py",
    "libraries.py",
    "trades.py",
    "verdict.py",
)


class LibraryNotFound(Exception):
    pass


class Library:
    """Each thread that plays gets a process of its own. `commit` is "" for a directory, whose files may change."""

    def __init__(self, name: str, directory: Path, commit: str = "") -> None:
        self.name = name
        self.directory = directory
        self.commit = commit
        self._players: dict[int, subprocess.Popen] = {}

    def read_version(self) -> str:
        return runpy.run_path(str(self.directory / "sundog/version.py"))["VERSION"]

    def play(self, scenario: Scenario, timing: int = 0, is_traced: bool = False) -> Outcome:
        if not self.commit or is_traced:
            return self._ask_player(scenario, timing, is_traced)
        key = hashlib.sha256(repr((scenario, timing)).encode()).hexdigest()
        file = CACHE / self.commit / _digest_harness() / key
        if file.exists():
            return pickle.loads(file.read_bytes())
        outcome = self._ask_player(scenario, timing, is_traced)
        if not outcome.error:  # the cause may be this machine, as with a full disk
            file.parent.mkdir(parents=True, exist_ok=True)
            with tempfile.NamedTemporaryFile(dir=file.parent, delete=False) as draft:
                pickle.dump(outcome, draft)
            Path(draft.name).rename(file)
        return outcome

    def _ask_player(self, *request) -> Outcome:
        thread = threading.get_ident()
        if thread not in self._players:
            command = [sys.executable, "-m", "virtual.comparison.player"]
            pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
            # In a session of its own, the player is spared by Ctrl-C. It ends with its input.
            self._players[thread] = subprocess.Popen(
                command, env=self._build_environment(), start_new_session=True, **pipes
            )
        player = self._players[thread]
        try:
            pickle.dump(request, player.stdin)
            player.stdin.flush()
            return pickle.load(player.stdout)
        except (EOFError, BrokenPipeError):
            _end_player(self._players.pop(thread))
            return Outcome(error=f"the process that plays {self.name} has exited with {player.returncode}")

    def _build_environment(self) -> dict[str, str]:
        path = os.pathsep.join([str(self.directory), str(TOP / "test")])
        byte_code = {"PYTHONDONTWRITEBYTECODE": "", "PYTHONPYCACHEPREFIX": str(CACHE / "byte-code")}
        return {**os.environ, **byte_code, "PYTHONPATH": path, "PYTHONHASHSEED": "0"}

    def close(self) -> None:
        while self._players:
            _end_player(self._players.popitem()[1])


def _end_player(player: subprocess.Popen) -> None:
    with contextlib.suppress(BrokenPipeError):
        player.stdin.close()
    player.wait()
    player.stdout.close()


def find_library(name: str) -> Library:
    """Return the library of a checkout, of its directory lib, or of a commit. Raises LibraryNotFound."""
    for directory in Path(name, "lib"), Path(name):
        if (directory / "sundog/__init__.py").is_file():
            return Library(name, directory.resolve())
    commit = resolve_commit(name)
    if not commit:
        raise LibraryNotFound(
            f"{name} is neither a commit nor a directory with Sundog's library; "
            "test/unit/compatibility/releases.py lists the commits of the releases, which a shallow clone lacks"
        )
    directory = CACHE / commit / "lib"
    if not directory.exists():
        directory.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=directory.parent) as draft:
            extract_release(Path(draft), commit, "lib")
            with contextlib.suppress(OSError):  # another run was faster
                Path(draft, "lib").rename(directory)
    return Library(name, directory, commit)


@cache
def _digest_harness() -> str:
    digest = hashlib.sha256(sys.version.encode())
    for file in sorted([*(TOP / "test/virtual").rglob("*.py"), TOP / "test/unit/daemon/fake_manager.py"]):
        if file.parent.name != "comparison" or file.name not in _JUDGING_FILES:
            digest.update(file.read_bytes())
    return digest.hexdigest()[:16]
