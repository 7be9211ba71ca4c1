"""Manages datalinks through dladm(8): physical links, VNICs, aggregations and etherstubs."""

from sundog.solaris.columns import fields
from sundog.solaris.run import CommandFailed, Run

DLADM = "/usr/sbin/dladm"
LOOK_S = 30.0


def links(run: Run) -> set[str]:
    """Return the names of all datalinks. Raises CommandFailed."""
    return _names(run, "show-link")


def vnics(run: Run) -> set[str]:
    """Return the names of all VNICs. Raises CommandFailed."""
    return _names(run, "show-vnic")


def delete_vnic(run: Run, name: str) -> None:
    """Delete a VNIC, also from the persistent configuration. Raises CommandFailed, also if the VNIC is in use."""
    result = run([DLADM, "delete-vnic", name], timeout_s=LOOK_S)
    if not result.ok:
        raise CommandFailed(result)


def _names(run: Run, subcommand: str) -> set[str]:
    result = run([DLADM, subcommand, "-p", "-o", "link"], timeout_s=LOOK_S)
    if not result.ok:
        raise CommandFailed(result)
    return {fields(line)[0] for line in result.out.splitlines() if line}
