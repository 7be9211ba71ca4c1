"""The steps of pkg/build."""

import runpy
import shutil
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path

import layout
import pkgfmt
import publishing
import wheels
from publishing import run

TOP = Path(__file__).resolve().parents[1]
OUT = TOP / "build/pkg"
PROTO = OUT / "proto"


def current_release() -> layout.Release:
    if run("git", "status", "--porcelain"):
        sys.exit(
            "pkg/build: the work tree has uncommitted changes; commit them, because the package records its commit"
        )
    if run("git", "rev-parse", "--is-shallow-repository") == "true":
        sys.exit(
            "pkg/build: this is a shallow clone, and the package's version includes the number of commits; run 'git "
            "fetch --unshallow'"
        )
    # The commit count makes each commit a later version, so that pkg upgrades to it.
    version = "{VERSION}-0.".format(**runpy.run_path(str(TOP / "lib/sundog/version.py")))
    version += run("git", "rev-list", "--count", "HEAD")
    return layout.Release(version, run("git", "rev-parse", "HEAD"), run("git", "log", "-1", "--format=%cs"))


def main(arguments: Sequence[str] = ()) -> None:
    options = publishing.read_options(arguments)
    release = current_release()
    if options.tag is not None:
        publishing.check_release(options, release.version)
    try:
        carried = wheels.fetch()
    except wheels.FetchError as error:
        sys.exit(f"pkg/build: {error}")
    best = subprocess.run(["/bin/sh", TOP / "pkg/python", "--best"], capture_output=True, text=True, check=False)
    python = best.stdout.strip() or sys.executable  # a node like this host runs only that Python
    actions = layout.lay_out(layout.Source(TOP, TOP / "lib"), release, carried, [python], PROTO)
    print(f"byte code for: {python}")
    manifest = OUT / "sundog.p5m"
    manifest.write_text(pkgfmt.formatted(actions), encoding="utf-8")
    commands = OUT / "sundog-clusterpro.p5m"
    command_actions = layout.lay_out_clusterpro(layout.Source(TOP, TOP / "lib"), release, PROTO)
    commands.write_text(pkgfmt.formatted(command_actions), encoding="utf-8")
    if shutil.which("pkgsend"):
        archive = OUT / f"sundog-{release.version}.p5p"
        publishing.publish([TOP / "pkg/state.p5m", manifest, commands], PROTO, archive, options.signer)
        if options.tag is not None:
            publishing.write_release(archive, options.earlier, TOP / "build/release")
    else:
        print(f"{manifest} is written; run pkg/build on a Solaris or illumos host to publish it")
