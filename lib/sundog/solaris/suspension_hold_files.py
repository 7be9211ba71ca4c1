"""The exclude_all dependency by which SMF does not start a service while its hold file exists."""

from sundog.platforms.hold_files import HoldFiles as HoldFiles
from sundog.solaris import smf
from sundog.system.run import Run

DEPENDENCY = "sundog-suspended"


def has_dependency(run: Run, fmri: str) -> bool:
    """Return whether the service has the dependency on its hold file. Raises CommandFailed."""
    return bool(smf.read_property(run, fmri, f"{DEPENDENCY}/entities"))


def add_dependency(run: Run, fmri: str) -> None:
    """Make a stopped service depend on the absence of its hold file. Raises CommandFailed.

    The dependency is never removed, because it has no effect without the file.
    """
    has_group = f"{DEPENDENCY} " in smf.run_svccfg(run, f"select {fmri}\nlistpg {DEPENDENCY}\n")
    properties = {
        "grouping": "astring: exclude_all",
        "restart_on": "astring: none",
        "type": "astring: path",
        "entities": f"fmri: {smf.quote_value('file://localhost' + HoldFiles().path(fmri))}",
    }
    lines = [
        f"select {fmri}",
        *([] if has_group else [f"addpg {DEPENDENCY} dependency"]),
        *(f"setprop {DEPENDENCY}/{name} = {value}" for name, value in properties.items()),
        "refresh",
    ]
    smf.run_svccfg(run, "".join(line + "\n" for line in lines))
