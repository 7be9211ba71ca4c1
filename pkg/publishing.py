"""Publishes the packages that pkg/build has laid out: to a repository, to an archive, and as a release."""

import argparse
import hashlib
import json
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple
from urllib.parse import unquote

import signing

TOP = Path(__file__).resolve().parents[1]
PUBLISHER = "sundog"
#: The operations of pkg.depotd(8) that a web server can answer with files. Without version 1 of `publisher`, pkg puts
#: no publisher's name into its URLs.
OPERATIONS = "pkg-server static\nversions 0\npublisher 0\ncatalog 1\nmanifest 0\nfile 1\n"


class Options(NamedTuple):
    """The options of pkg/build. `earlier` has the archives of earlier releases."""

    signer: signing.Signer | None
    tag: str | None
    earlier: Sequence[Path]


def run(*argv: str) -> str:
    try:
        return subprocess.run(argv, check=True, stdout=subprocess.PIPE, text=True, cwd=TOP).stdout.strip()
    except (FileNotFoundError, NotADirectoryError, PermissionError):  # the error may be about any entry of PATH
        sys.exit(f"pkg/build: {argv[0]} is not installed on this host, or you may not run it; install it or check PATH")
    except subprocess.CalledProcessError:
        sys.exit(f"pkg/build: '{' '.join(argv[:4])} …' failed; see its output above")


def read_options(arguments: Sequence[str]) -> Options:
    """Return the options, or exit if this host cannot carry them out."""

    def absolute(path: str) -> Path:
        return Path(path).absolute()

    parser = argparse.ArgumentParser(prog="pkg/build", usage="see 'pkg/build --help'", add_help=False)
    parser.add_argument("--key", type=absolute)
    parser.add_argument("--certificate", type=absolute)
    parser.add_argument("--chain", type=absolute, action="append", default=[])
    parser.add_argument("--release")
    parser.add_argument("--earlier", type=absolute)
    given = parser.parse_args(arguments)
    signer = signing.Signer(given.key, given.certificate, given.chain) if given.key and given.certificate else None
    if not signer and (given.key or given.certificate or given.chain):
        parser.error("signing needs both --key and --certificate")
    if given.earlier and (given.release is None or not given.earlier.is_dir()):
        parser.error("--earlier needs --release, and names a directory")
    problem = signing.find_problem(signer) if signer else ""
    if problem:
        sys.exit(f"pkg/build: {problem}")
    if arguments and not shutil.which("pkgsend"):
        sys.exit("pkg/build: signing and releasing need the tools of IPS; run pkg/build on a Solaris or illumos host")
    return Options(signer, given.release, sorted(given.earlier.glob("*.p5p")) if given.earlier else [])


def check_release(options: Options, version: str) -> None:
    """Exit unless the tag names this version and commit, and the version is not released yet."""
    expected = f"v{version.partition('-')[0]}"
    if options.tag != expected:
        sys.exit(f"pkg/build: the tag is '{options.tag}', but lib/sundog/version.py requires {expected}")
    if options.tag not in run("git", "tag", "--points-at", "HEAD").split():
        sys.exit(f"pkg/build: the checked-out commit does not have the tag {options.tag}")
    if any(archive.name.startswith(f"sundog-{expected[1:]}-") for archive in options.earlier):
        sys.exit(f"pkg/build: {options.tag} is already released; raise the version in lib/sundog/version.py")


def publish(manifests: Sequence[Path], proto: Path, archive: Path, signer: signing.Signer | None) -> None:
    """Add the packages to the repository beside `archive`, and write them to `archive`.

    The work is done on a copy, so a failure leaves no unsigned or partly signed packages.
    """
    repository = archive.with_name("repo")
    with tempfile.TemporaryDirectory(dir=archive.parent) as scratch:
        new_repository, new_archive = Path(scratch, "repo"), Path(scratch, archive.name)
        if repository.exists():
            shutil.copytree(repository, new_repository)
        else:
            _create_repository(new_repository)
        source = ("-s", str(new_repository))
        fmris = [run("pkgsend", "publish", *source, "-d", str(proto), str(path)).split()[0] for path in manifests]
        if signer:
            run("pkgsign", *source, *signer.pkgsign_options, *fmris)
        run("pkgrecv", *source, "-a", "-d", str(new_archive), *fmris)
        if repository.exists():
            repository.rename(Path(scratch, "previous"))
        new_repository.rename(repository)
        new_archive.rename(archive)
    print(f"on a host: pkg install -I -g {archive} sundog")
    print(f"and once, after the first installation: pkg set-publisher --set-property nochild=True {PUBLISHER}")


def write_release(archive: Path, earlier: Sequence[Path], target: Path) -> None:
    """Write the files of a release to `target`/files, and a repository of all releases to `target`/origin."""
    with tempfile.TemporaryDirectory(dir=target.parent) as scratch:
        repository, release = Path(scratch, "repo"), Path(scratch, "release")
        _create_repository(repository)
        for path in (*earlier, archive):
            run("pkgrecv", "-s", str(path), "-d", str(repository), "*")
        _write_origin(repository / "publisher" / PUBLISHER, release / "origin")
        (release / "files").mkdir()
        checksums = ""
        for path in (archive, TOP / "pkg/carried.txt"):
            shutil.copy(path, release / "files")
            checksums += f"{hashlib.sha256(path.read_bytes()).hexdigest()}  {path.name}\n"
        (release / "files/SHA256SUMS").write_text(checksums, encoding="utf-8")
        shutil.rmtree(target, ignore_errors=True)
        release.rename(target)
    print(f"the release is in {target}")


def _create_repository(path: Path) -> None:
    run("pkgrepo", "create", str(path))
    run("pkgrepo", "set", "-s", str(path), f"publisher/prefix={PUBLISHER}")


def _write_origin(packages: Path, origin: Path) -> None:
    """Copy a publisher's files to the paths that pkg requests from an HTTP origin."""

    def write(name: str, content: bytes) -> None:
        (origin / name).parent.mkdir(parents=True, exist_ok=True)
        (origin / name).write_bytes(content)

    publishers = {"version": 1, "packages": [], "publishers": [{"name": PUBLISHER, "packages": [], "repositories": []}]}
    write("versions/0/index.html", OPERATIONS.encode())
    write("publisher/0/index.html", json.dumps(publishers).encode())
    for path in packages.glob("catalog/*"):
        write(f"catalog/1/{path.name}", path.read_bytes())
    for path in packages.glob("pkg/*/*"):
        write(f"manifest/0/{unquote(path.parent.name)}@{unquote(path.name)}", path.read_bytes())
    for path in packages.glob("file/*/*"):
        write(f"file/1/{path.name}", path.read_bytes())
