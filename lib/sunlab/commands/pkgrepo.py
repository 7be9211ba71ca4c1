"""pkgrepo(1): creates a repository, sets its default publisher, and takes in the downloads of an image."""

from sunlab.ips.command import USAGE, dispatch, parse, require_option
from sunlab.ips.manifest import PkgError
from sunlab.ips.repository import Repository


def create(argv: list[str]) -> int:
    _, operands = parse(argv, "")
    if len(operands) != 1:
        raise PkgError("One repository location must be specified.", USAGE)
    Repository.create(operands[0])
    return 0


def set_property(argv: list[str]) -> int:
    options, operands = parse(argv, "s:")
    if len(operands) != 1 or not operands[0].startswith("publisher/prefix="):
        raise PkgError("sunlab: only publisher/prefix=NAME is modelled in this lab", USAGE)
    Repository(require_option(options, "-s")).set_publisher(operands[0].partition("=")[2])
    return 0


def _rebuild(argv: list[str]) -> int:
    options, _ = parse(argv, "s:", ("no-index",))
    path = Repository(require_option(options, "-s")).path
    for file in path.glob("publisher/*/*"):
        file.rename(path / file.parent.name / file.name)
    return 0


def main(argv: list[str]) -> int:
    return dispatch("pkgrepo", {"create": create, "set": set_property, "rebuild": _rebuild}, argv)
