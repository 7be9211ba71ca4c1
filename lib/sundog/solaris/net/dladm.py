"""Data links through dladm(8): physical ones, VNICs, aggregations, etherstubs."""

from sundog.solaris.columns import fields
from sundog.solaris.run import CommandFailed, Run

DLADM = "/usr/sbin/dladm"
LOOK_S = 30.0


def links(run: Run) -> set[str]:
    """Their names. Raises CommandFailed."""
    return _names(run, "show-link")


def vnics(run: Run) -> set[str]:
    """The names of the VNICs among them. Raises CommandFailed."""
    return _names(run, "show-vnic")


def delete_vnic(run: Run, name: str) -> None:
    """Also from the persistent configuration. dladm refuses one that is in use. Raises CommandFailed."""
    done = run([DLADM, "delete-vnic", name], timeout_s=LOOK_S)
    if not done.ok:
        raise CommandFailed(done)


def _names(run: Run, subcommand: str) -> set[str]:
    done = run([DLADM, subcommand, "-p", "-o", "link"], timeout_s=LOOK_S)
    if not done.ok:
        raise CommandFailed(done)
    return {fields(line)[0] for line in done.out.splitlines() if line}
