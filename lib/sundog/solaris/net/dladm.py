"""Manages datalinks through dladm(8): physical links, VNICs, aggregations and etherstubs."""

from sundog.solaris.parsable_output import split_fields
from sundog.system.run import CommandFailed, Run

DLADM = "/usr/sbin/dladm"
COMMAND_TIMEOUT_S = 30.0


def list_datalinks(run: Run) -> set[str]:
    """Return the names of all datalinks. Raises CommandFailed."""
    return _list_names(run, "show-link")


def list_vnics(run: Run) -> set[str]:
    """Return the names of all VNICs. Raises CommandFailed."""
    return _list_names(run, "show-vnic")


def delete_vnic(run: Run, name: str) -> None:
    """Delete a VNIC, also from the persistent configuration. Raises CommandFailed, also if the VNIC is in use."""
    result = run([DLADM, "delete-vnic", name], timeout_s=COMMAND_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)


def _list_names(run: Run, subcommand: str) -> set[str]:
    result = run([DLADM, subcommand, "-p", "-o", "link"], timeout_s=COMMAND_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)
    return {split_fields(line)[0] for line in result.out.splitlines() if line}
