"""pkgrecv(1) with -a: copies packages from a repository into an archive."""

from pathlib import Path

from sunlab.ips.command import USAGE, parse, require_option, run
from sunlab.ips.manifest import PkgError
from sunlab.ips.repository import Repository


def receive(argv: list[str]) -> int:
    options, patterns = parse(argv, "ad:s:")
    if "-a" not in options or not patterns:
        raise PkgError("sunlab: only pkgrecv -s SOURCE -a -d ARCHIVE PATTERN… is modelled in this lab", USAGE)
    repository = Repository(require_option(options, "-s"))
    target = Path(require_option(options, "-d"))
    if target.exists():
        raise PkgError(f"Target archive '{target}' already exists.")
    matches = {pattern: [fmri for fmri in repository.fmris() if fmri.matches(pattern)] for pattern in patterns}
    unmatched = [pattern for pattern, fmris in matches.items() if not fmris]
    if unmatched:
        raise PkgError("The following pattern(s) did not match any packages:\n\t" + "\n\t".join(unmatched))
    repository.archive({fmri for fmris in matches.values() for fmri in fmris}, target)
    return 0


def main(argv: list[str]) -> int:
    return run("pkgrecv", receive, argv)
