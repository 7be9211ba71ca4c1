"""Codes of fence devices."""

from sundog.codes.code import ERROR, NOTICE, WARNING, Code

FENCING: dict[str, Code] = {
    "WAITS-FOR-FENCE": Code(
        50,
        WARNING,
        "leader",
        "a group stays with a node that is gone until it is known to be off; says what the devices answered",
        "see that the node is off, then say so: `sundog fence confirm NODE`",
    ),
    "FENCING": Code(
        51, WARNING, "leader", "the devices of a node are asked to switch it off, or to keep it from its disks, and why"
    ),
    "FENCE-LEVEL": Code(
        52,
        WARNING,
        "leader",
        "one of a node's devices did not do it; the next is tried. The same answer for the same boot is said once",
        "test the device: `sundog fence test NODE`",
    ),
    "FENCED": Code(53, WARNING, "leader", "the node is off, or kept from its disks, by the device's word"),
    "FENCE-FAILED": Code(
        54,
        WARNING,
        "leader",
        "none of a node's devices did it; they are asked again after a pause of L, doubled each time up to 30 s",
        "see that the node is off, then say so: `sundog fence confirm NODE`; test its devices",
    ),
    "FENCE-WRONG": Code(
        55,
        ERROR,
        "leader",
        'a device said "off" of a node that goes on speaking; its word is not believed',
        "correct the address or outlet of that device: it is another host's",
    ),
    "FENCE-STAYS-OFF": Code(
        56, WARNING, "leader", "a node that was switched off could not be switched on again", "switch it on by hand"
    ),
    "SCSI-HELD": Code(57, NOTICE, "the node", "a disk of a device of type scsi has this node's key and is reserved"),
    "SCSI-OPEN": Code(
        58,
        NOTICE,
        "the node",
        "this node's key is on the disk, but the disk is not reserved, and proves nothing, until the nodes that "
        "are named have theirs",
        "start the coordinators of the nodes that are named",
    ),
    "SCSI-KEYLESS": Code(
        59,
        WARNING,
        "the node",
        "this node's key is not on the disk, and why",
        "see whether the disk takes reservations: `sundog fence test NODE`",
    ),
    "SCSI-BARRED": Code(
        60,
        ERROR,
        "the node",
        "this node's key was taken away while something ran: it was fenced, and resets itself",
        "see why the others took it for dead: its links, its load",
    ),
    "FENCE-UNREACHABLE": Code(
        61,
        WARNING,
        "the node",
        'the hourly test found a device of another node silent, unable to tell on from off, saying "off" of a node'
        " that is heard, or not usable here",
        "mend it before it is needed: its network, power and password; `sundog fence test NODE` tries it",
    ),
    "FENCE-REACHABLE": Code(62, NOTICE, "the node", "such a device answers again"),
}
