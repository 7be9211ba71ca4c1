"""pkgsend(1): publishes a package from its manifest."""

import sys
from pathlib import Path

from sunlab.ips.command import dispatch, parse, require_option
from sunlab.ips.manifest import Manifest
from sunlab.ips.repository import Repository


def publish(argv: list[str]) -> int:
    options, files = parse(argv, "d:s:")
    repository = Repository(require_option(options, "-s"))
    text = "\n".join(Path(name).read_text(encoding="utf-8") for name in files) if files else sys.stdin.read()
    fmri = repository.publish(Manifest.parse(text), [Path(folder) for folder in options.get("-d", ["."])])
    sys.stdout.write(f"{fmri}\nPUBLISHED\n")
    return 0


def main(argv: list[str]) -> int:
    return dispatch("pkgsend", {"publish": publish}, argv)
