"""halt(8), poweroff(8) and reboot(8): kill all processes and flush the disks, without running any stop method."""

import os
import sys

from sunlab import system_halt


def shut_down(name: str, action: str, argv: "list[str]") -> int:
    """Run the command `name`, whose final step is `action`.

    -q acts at once and -n skips the flush. -d, -f, -l, -p and -y have no effect in the lab.
    """
    letters = "".join(word[1:] for word in argv if word.startswith("-"))
    if set(letters) - set("dflnpqy"):
        sys.stderr.write(f"usage: {name} [ -dlnqy ]\n")
        return 1
    if os.getuid() != 0:
        sys.stderr.write(f"{name}: permission denied\n")
        return 1
    if "q" not in letters:
        system_halt.kill_all()
    if "n" not in letters and "q" not in letters:
        system_halt.flush_file_systems()
    system_halt.freeze_devices()
    system_halt.reboot_or_power_off(action)
    return 1


def main(argv: "list[str]") -> int:
    return shut_down("halt", "halt", argv)
