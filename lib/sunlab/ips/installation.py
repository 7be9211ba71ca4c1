"""The installed packages of a host, which pkg5 calls an image, and the changes that they make to its files."""

import grp
import json
import os
import pwd
import shutil
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple
from urllib.parse import quote

from sunlab.ips._facets import is_allowed
from sunlab.ips.manifest import Action, Manifest, PkgError

#: The gid of illumos's group noaccess, which Debian lacks.
NOACCESS = 60002
#: In the order of installation (actions/generic.py).
_KINDS = ("user", "dir", "file", "link")
_STATE = "state/lab.json"


def to_merged_usr(path: str) -> str:
    """Map a path to Debian's merged /usr, where lib/svc is usr/lib/svc."""
    return f"usr/{path}" if path.split("/")[0] in ("lib", "bin", "sbin") else path


class Difference(NamedTuple):
    """The actions that a change affects. An action that is the same in both versions is in none of the lists."""

    removed: list[Action]
    added: list[Action]
    updated: list[tuple[Action, Action]]  # old, new


class Installation:
    def __init__(self, root: Path = Path("/"), *, only_settings: bool = False) -> None:
        """Load the image at `root`, which is a node's root or a layer that will be mounted over this machine's root.

        `only_settings` skips the thousands of other actions, for a caller that only lists packages.
        """
        self.root = root
        self.folder = root / "var/pkg"
        texts = [path.read_text(encoding="utf-8") for path in self.folder.glob("installed/*")]
        if only_settings:
            texts = ["\n".join(line for line in text.splitlines() if line.startswith("set ")) for text in texts]
        manifests = map(Manifest.parse, texts)
        self.packages = {manifest.fmri.name: manifest for manifest in manifests}
        state = json.loads((self.folder / _STATE).read_text()) if (self.folder / _STATE).exists() else {}
        #: Name -> its "origins" and "properties". The publisher of the operating system is not among them.
        self.publishers: dict[str, dict[str, Any]] = state.get("publishers", {})
        #: Name or pattern, with "facet." -> whether it is on.
        self.facets: dict[str, bool] = state.get("facets", {})
        #: The facets after the planned change.
        self.planned_facets = dict(self.facets)
        #: The directories that exist only for these packages. All others belong to the operating system.
        self._own_directories: set[str] = set(state.get("folders", ()))

    def save(self) -> None:
        (self.folder / "state").mkdir(parents=True, exist_ok=True)
        state = {"publishers": self.publishers, "folders": sorted(self._own_directories), "facets": self.facets}
        (self.folder / _STATE).write_text(json.dumps(state))
        (self.folder / "modified").touch()

    def difference(self, install: Sequence[Manifest], remove: Sequence[str]) -> Difference:
        replaced = [*remove, *(manifest.fmri.name for manifest in install)]
        old = _by_key((self.packages[name] for name in replaced if name in self.packages), self.facets)
        new = _by_key(install, self.planned_facets)
        return Difference(
            [old[key] for key in old if key not in new],
            [new[key] for key in new if key not in old],
            [(old[key], new[key]) for key in new if key in old and old[key] != new[key]],
        )

    def change(
        self,
        install: Sequence[Manifest],
        remove: Sequence[str],
        payload: Callable[[str], bytes],
        after_phase: Callable[[str], None] = lambda phase: None,
    ) -> list[tuple[str, Path]]:
        """Install or replace some packages and remove others. Return each salvaged directory with its new location.

        All removals come first, then the new actions, and then the changed ones (client/imageplan.py: execute).
        """
        difference = self.difference(install, remove)
        for action in sorted(difference.removed, key=_rank, reverse=True):
            self._remove(action)
        for name in remove:
            del self.packages[name]
        self.packages.update({manifest.fmri.name: manifest for manifest in install})
        self.facets = dict(self.planned_facets)
        salvaged = self._remove_unused_directories(difference.removed) if difference.removed else []
        after_phase("removal")
        for phase, actions in ("install", difference.added), ("update", [new for _, new in difference.updated]):
            for action in sorted(actions, key=_rank):
                self._install(action, payload)
            after_phase(phase)
        (self.folder / "installed").mkdir(parents=True, exist_ok=True)
        for name in remove:
            (self.folder / "installed" / quote(name, safe="")).unlink()
        for manifest in install:
            (self.folder / "installed" / quote(manifest.fmri.name, safe="")).write_text(str(manifest), encoding="utf-8")
            if manifest.fmri.publisher:  # a temporary origin's publisher is kept, without the origin (client/image.py)
                self.publishers.setdefault(manifest.fmri.publisher, {"origins": [], "properties": {}})
        self.save()
        return salvaged

    def _install(self, action: Action, payload: Callable[[str], bytes]) -> None:
        if action.kind == "user":
            self._add_user(action)
        if action.kind not in ("file", "dir", "link"):
            return
        path = to_merged_usr(action.get("path"))
        target = self.root / path
        self._make_directory(path if action.kind == "dir" else os.path.dirname(path))
        if action.kind == "link":
            target.unlink(missing_ok=True)
            target.symlink_to(action.get("target"))
            return
        # A file is replaced by a rename, so that a process that has the old file open keeps it.
        written = target if action.kind == "dir" else target.with_name(f".pkg-{target.name}")
        if action.kind == "file":
            written.write_bytes(payload(action.payload))
        if os.geteuid() == 0:
            os.chown(written, pwd.getpwnam(action.get("owner")).pw_uid, _gid(action.get("group")))
        written.chmod(int(action.get("mode"), 8))
        if action.kind == "file":
            written.replace(target)

    def _remove(self, action: Action) -> None:
        if action.kind == "user":
            self._write_accounts(self._accounts_without(action.get("username")))
        elif action.kind in ("file", "link"):
            (self.root / to_merged_usr(action.get("path"))).unlink(missing_ok=True)

    def _make_directory(self, path: str) -> None:
        directory = self.root / path
        parent = os.path.dirname(path)
        if path in self._own_directories and directory.is_dir():
            return
        if path:
            self._make_directory(parent)
        is_new = not directory.is_dir()
        if parent in self._own_directories or is_new and not Path("/", path).exists():
            self._own_directories.add(path)
        if is_new:
            directory.mkdir(parents=True)
            directory.chmod(0o755)

    def _remove_unused_directories(self, removed: Sequence[Action]) -> list[tuple[str, Path]]:
        """Remove the directories that no package needs.

        One with unpackaged content is moved to lost+found. A mount point that a package names ends the operation
        halfway, and the old packages stay on record (actions/directory.py).
        """
        named = {to_merged_usr(action.get("path")) for action in removed if action.kind == "dir"}
        needed: set[str] = set()
        for action in _by_key(self.packages.values(), self.facets).values():
            path = to_merged_usr(action.get("path"))
            while path and path not in needed:
                needed.add(path)
                path = os.path.dirname(path)
        salvaged = []
        for path in sorted(self._own_directories - needed, reverse=True):
            self._own_directories.remove(path)
            directory = self.root / path
            if path in named and directory.is_mount():
                raise PkgError(f"Unable to remove {directory}; it is in use as a mountpoint.")
            if not directory.is_dir() or directory.is_mount():
                continue
            if any(directory.iterdir()):
                destination = self.folder / "lost+found" / f"{path}-{time.strftime('%Y%m%dT%H%M%SZ')}"
                destination.parent.mkdir(parents=True, exist_ok=True)
                shutil.move(str(directory), destination)
                salvaged.append((path, destination))
            else:
                directory.rmdir()
        return salvaged

    def _accounts_without(self, name: str) -> list[str]:
        own = self.root / "etc/passwd"
        lines = (own if own.exists() else Path("/etc/passwd")).read_text(encoding="utf-8").splitlines()
        return [line for line in lines if not line.startswith(f"{name}:")]

    def _write_accounts(self, lines: Sequence[str]) -> None:
        (self.root / "etc").mkdir(parents=True, exist_ok=True)
        (self.root / "etc/passwd").write_text("".join(f"{line}\n" for line in lines), encoding="utf-8")

    def _add_user(self, action: Action) -> None:
        """Add a user. If the action has no uid, the user gets the first free one below 100."""
        lines = self._accounts_without(action.get("username"))
        taken = {line.split(":")[2] for line in lines if line.count(":") > 2}
        uid = action.get("uid") or next(str(uid) for uid in range(1, 100) if str(uid) not in taken)
        fields = (
            action.get("username"),
            "*",
            uid,
            str(_gid(action.get("group"))),
            action.get("gcos-field"),
            action.get("home-dir", "/"),
            action.get("login-shell"),
        )
        self._write_accounts([*lines, ":".join(fields)])


def _rank(action: Action) -> int:
    return _KINDS.index(action.kind)


def _gid(group: str) -> int:
    return NOACCESS if group == "noaccess" else grp.getgrnam(group).gr_gid


def _by_key(manifests: Iterable[Manifest], facets: Mapping[str, bool]) -> dict[tuple[str, str], Action]:
    return {
        action.key: action
        for manifest in manifests
        for action in manifest.actions
        if action.kind in _KINDS and is_allowed(action, facets)
    }
