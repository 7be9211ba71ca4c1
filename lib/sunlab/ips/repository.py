"""Package repositories, as a directory or as an archive (p5p). The internal format is the lab's own."""

import hashlib
import io
import tarfile
import time
from collections.abc import Iterable, Sequence
from pathlib import Path
from urllib.parse import quote, unquote

from sunlab.ips.manifest import Action, Fmri, Manifest, PkgError

CONFIGURATION = "pkg5.repository"


def _manifest_name(fmri: Fmri) -> str:
    return f"pkg/{quote(str(fmri), safe='')}"


class Repository:
    def __init__(self, location: str) -> None:
        """Open a repository or archive. Raise `PkgError` if there is none at `location`."""
        if "://" in location and not location.startswith("file://"):
            raise PkgError(f"sunlab: only repositories in files are modelled in this lab, not {location}")
        self.path = Path(location.removeprefix("file://")).absolute()
        self._archived: dict[str, bytes] = {}
        if self.path.is_file() and tarfile.is_tarfile(self.path):
            with tarfile.open(self.path) as archive:
                for member in archive:
                    content = archive.extractfile(member)
                    self._archived[member.name] = content.read() if content else b""
        if CONFIGURATION not in self._archived and not (self.path / CONFIGURATION).is_file():
            raise PkgError(f"The path '{self.path}' does not contain a valid package repository.")

    @classmethod
    def create(cls, location: str) -> None:
        path = Path(location.removeprefix("file://"))
        if path.exists() and (path.is_file() or any(path.iterdir())):
            raise PkgError(f"A package repository (or a directory with content) already exists at '{path}'.")
        for directory in ("pkg", "file"):
            (path / directory).mkdir(parents=True)
        (path / CONFIGURATION).write_text("")

    def _read(self, name: str) -> bytes:
        return self._archived[name] if self._archived else (self.path / name).read_bytes()

    def set_publisher(self, prefix: str) -> None:
        (self.path / CONFIGURATION).write_text(prefix)

    def fmris(self) -> list[Fmri]:
        names = [name[len("pkg/") :] for name in self._archived if name.startswith("pkg/")]
        return [Fmri.parse(unquote(name)) for name in names or (path.name for path in self.path.glob("pkg/*"))]

    def manifest(self, fmri: Fmri) -> Manifest:
        return Manifest.parse(self._read(_manifest_name(fmri)).decode())

    def payload(self, digest: str) -> bytes:
        return self._read(f"file/{digest}")

    def publish(self, manifest: Manifest, directories: Sequence[Path]) -> Fmri:
        """Store the package with a timestamp, and return its FMRI. Each payload comes from the first of `directories`
        that has it.
        """
        publisher = manifest.fmri.publisher or self._read(CONFIGURATION).decode()
        if not publisher:
            raise PkgError(
                "The requested operation could not be completed as a default publisher has not been "
                "configured for this repository."
            )
        stamp = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        fmri = Fmri(publisher, manifest.fmri.name, f"{manifest.fmri.version.partition(':')[0]}:{stamp}")
        _ = fmri.order  # refuses a bad version
        paths = [action.get("path") for action in manifest.actions_of_type("file")]
        if len(set(paths)) < len(paths):
            raise PkgError(f"{fmri} delivers a path twice")
        actions = [Action("set", "", (("name", "pkg.fmri"), ("value", str(fmri))))]
        actions += [
            self._store(action, directories) for action in manifest.actions if action.key != ("set", "pkg.fmri")
        ]
        (self.path / _manifest_name(fmri)).write_text(str(Manifest(actions)), encoding="utf-8")
        return fmri

    def _store(self, action: Action, directories: Sequence[Path]) -> Action:
        if action.kind not in ("file", "license"):
            return action
        name = action.payload or action.get("path")
        source = next((directory / name for directory in directories if (directory / name).is_file()), None)
        if source is None:
            raise PkgError(
                f"Action payload '{name}' was not found in any of the provided locations:\n"
                + "\n".join(map(str, directories))
            )
        content = source.read_bytes()
        digest = hashlib.sha1(content).hexdigest()
        stored = self.path / "file" / digest
        if not stored.exists():
            stored.write_bytes(content)
        return action._replace(payload=digest)

    def archive(self, fmris: Iterable[Fmri], target: Path) -> None:
        names = {CONFIGURATION}
        for fmri in fmris:
            names.add(_manifest_name(fmri))
            names.update(f"file/{action.payload}" for action in self.manifest(fmri).actions if action.payload)
        with tarfile.open(target, "x") as archive:
            for name in sorted(names):
                content = self._read(name)
                member = tarfile.TarInfo(name)
                member.size = len(content)
                archive.addfile(member, io.BytesIO(content))


def find_newest(fmris: Iterable[Fmri], pattern: str) -> list[Fmri]:
    """Return the latest version of each package that matches."""
    matching = sorted((fmri for fmri in fmris if fmri.matches(pattern)), key=lambda fmri: fmri.order)
    return list({fmri.name: fmri for fmri in matching}.values())
