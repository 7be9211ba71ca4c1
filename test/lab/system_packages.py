"""Prepares lab hosts for `sundog upgrade --os`, and publishes updates of their operating system."""

from collections.abc import Sequence

from lab.site import Site

REPOSITORY = "/var/tmp/repository"
#: pkg writes the files in this order.
FILES = ("etc/core", "opt/core/last")


def prepare_hosts(site: Site, local_disks: Sequence[str]) -> None:
    """Give each node a root pool on its own disk, a file system for /var/sundog, and version 1 of SUNWcs.

    Call this before Sundog starts, and before any zone is installed.
    """
    site.sh(site.nodes[0], f"pkgrepo create {REPOSITORY}")
    publish(site, 1)
    for node, disk in zip(site.nodes, local_disks):
        site.sh(
            node,
            f"zpool create rpool {disk} && zfs create -o mountpoint=/var/sundog rpool/sundog && "
            f"pkg set-publisher -g {REPOSITORY} omnios && pkg install SUNWcs",
        )


def publish(site: Site, number: int, more_files: Sequence[str] = ()) -> None:
    """Offer all nodes this version of SUNWcs. Each of its files contains the number."""
    actions = [f"set name=pkg.fmri value=pkg://omnios/SUNWcs@0.5.11-151054.{number}"]
    actions += [f"file number path={path} owner=root group=root mode=0644" for path in (*FILES, *more_files)]
    manifest = "\n".join(actions)
    packed = site.sh(
        site.nodes[0],
        f"cd /var/tmp && echo {number} > number && echo '{manifest}' > core.p5m && "
        f"pkgsend publish -s {REPOSITORY} -d . core.p5m > /dev/null && tar cf - repository | base64",
    )
    for node in site.nodes[1:]:
        site.lab.exec(node, ["/bin/sh", "-c", "cd /var/tmp && base64 -d | tar xf -"], input=packed)
