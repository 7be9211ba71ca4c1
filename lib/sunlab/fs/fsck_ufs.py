"""fsck for UFS (fsck_ufs(8)). Messages and exit statuses follow ufs/fsck/main.c and setup.c.

e2fsck does the work, and its findings are printed between the phases and the summary. The real fsck asks about each
problem; this one asks once.
"""

from __future__ import annotations

import os
import sys

from sunlab import spawn
from sunlab.fs import mount_table, superblock, vfstab

OKAY = 0
USAGE_ERROR = 1
NEEDS_CHECK = 32
MOUNTED = 33
NO_STAT = 34
FOUND_ERRORS = 36
FATAL = 39
DSK = "/dev/dsk/"
RDSK = "/dev/rdsk/"
E2FSCK = "/usr/sbin/e2fsck"
PHASES = (
    "1 - Check Blocks and Sizes",
    "2 - Check Pathnames",
    "3a - Check Connectivity",
    "3b - Verify Shadows/ACLs",
    "4 - Check Reference Counts",
    "5 - Check Cylinder Groups",
)
NO_ALTERNATE_MESSAGE = (
    "SEARCH FOR ALTERNATE SUPERBLOCKS FAILED. YOU MUST USE THE -o b OPTION\n"
    "TO FSCK TO SPECIFY THE LOCATION OF A VALID ALTERNATE SUPERBLOCK TO\n"
    "SUPPLY NEEDED INFORMATION; SEE fsck(8).\n"
)
USAGE = "ufs usage: fsck [-F ufs] [-m] [-n] [-V] [-v] [-y] [-o p,b=#,w,f] [special ....]\n"


class FsckExit(Exception):
    """Ends the check with the exit status `status`."""

    def __init__(self, status: int) -> None:
        super().__init__(status)
        self.status = status


def write_output(text: str) -> None:
    sys.stdout.write(text)
    sys.stdout.flush()


class UfsCheck:
    """The check of one file system.

    `answer` is the reply to every question: "no", "yes", or "" to ask the user. `sanity` is -m, `preen` is -o p, and
    `force` is -o f.
    """

    def __init__(self, special: str, answer: str, sanity: bool, preen: bool, force: bool) -> None:
        self.answer = answer
        self.sanity = sanity
        self.preen = preen
        self.force = force
        self.operand = special
        self.device = special

    def run(self) -> int:
        """Run the check. Return the exit status."""
        try:
            self.resolve_device()
            self.require_unmounted()
            write_output("" if self.preen else f"** {self.device}{' (NO WRITE)' if self.answer == 'no' else ''}\n")
            sblock = self.read_superblock()
            if self.sanity:
                return self.run_sanity_check(sblock)
            if self.preen:
                return self.run_preen(sblock)
            return self.run_full_check(sblock)
        except FsckExit as end:
            return end.status

    def exit_with(self, status: int, text: str) -> FsckExit:
        """Print the text, and return the exception that ends the check with this status."""
        write_output(text if text.endswith("\n") else text + "\n")
        return FsckExit(status)

    def confirm(self, question: str) -> bool:
        """Ask a question and return whether the reply is yes. Raise `FsckExit` in a sanity check, or at the end of
        input.
        """
        if self.sanity:
            raise self.exit_with(FATAL, f"\n{self.device}: UNEXPECTED INCONSISTENCY; RUN fsck MANUALLY.")
        write_output(f"\n{question}? ")
        if self.answer:
            write_output(f" {self.answer}\n\n")
            return self.answer == "yes"
        line = sys.stdin.readline()
        if not line:
            raise self.exit_with(FATAL, "\n")
        write_output("\n")
        return line.strip()[:1] in ("y", "Y")

    # ---- finding the device

    def resolve_device(self) -> None:
        """Resolve a mount point or a block device to the raw device. Raise `FsckExit` if it does not exist."""
        if not os.path.exists(self.operand):
            raise self.exit_with(NO_STAT, f"fsck: could not stat {self.operand}: No such file or directory")
        if os.path.isdir(self.operand):
            mounted = mount_table.find_newest(mount_table.read(), point=os.path.realpath(self.operand))
            entry = vfstab.match(vfstab.read()[0], point=self.operand)
            if mounted is None and entry is None:
                raise self.exit_with(
                    USAGE_ERROR, f"fsck: could not find mountpoint {self.operand} in mnttab nor vfstab"
                )
            if mounted:
                self.device = mounted.special
            elif entry:
                self.device = entry.special
        if self.device.startswith(DSK):
            self.device = RDSK + self.device[len(DSK) :]
        if not os.path.exists(self.device):
            raise self.exit_with(NO_STAT, f"fsck: could not stat {self.device}: No such file or directory")

    def require_unmounted(self) -> None:
        """Raise `FsckExit` if the file system is mounted."""
        mounted = mount_table.find_newest(mount_table.read(), special=DSK + os.path.basename(self.device))
        if mounted is None:
            return
        if self.sanity:
            sys.stderr.write(f"ufs fsck: sanity check: {self.device} already mounted\n")
            raise FsckExit(MOUNTED)
        write = "ONLY" if mounted.read_only else "WRITE"
        if self.preen:
            only = "" if mounted.read_only else " READ/WRITE"
            raise self.exit_with(
                MOUNTED,
                f"{mounted.special}: {mounted.special} IS CURRENTLY MOUNTED{only}.\n"
                f"{mounted.special}: UNEXPECTED INCONSISTENCY; RUN fsck MANUALLY.",
            )
        write_output(f"{mounted.special} IS CURRENTLY MOUNTED READ/{write}.")
        if self.confirm("CONTINUE"):
            sys.stderr.write("fsck: sunlab: the check of a mounted file system is not modelled in this lab\n")
        raise self.exit_with(MOUNTED, "Program terminated")

    def read_superblock(self) -> superblock.Superblock:
        """Roll the log if necessary, and return the superblock. Raise `FsckExit` on failure."""
        try:
            sblock = superblock.read(self.device)
            if sblock and sblock.state == "logging" and sblock.needs_log_replay and self.answer != "no":
                if spawn.run([E2FSCK, "-p", "-E", "journal_only", self.device])[0] > 1:
                    raise self.exit_with(FATAL, f"Can't roll the log for {self.device}.")
                sblock = superblock.read(self.device)
        except OSError as error:
            raise self.exit_with(FATAL, f"\nCANNOT READ: DISK BLOCK 16: {error.strerror}") from None
        if sblock is None:
            sblock = self.use_alternate_superblock()
        return sblock

    def use_alternate_superblock(self) -> superblock.Superblock:
        """Recover from a bad superblock with an alternate one. Raise `FsckExit` if that is not allowed or there is
        none.
        """
        write_output(f"{self.device + ': ' if self.preen else ''}BAD SUPERBLOCK AT BLOCK 16: MAGIC NUMBER WRONG\n")
        if self.preen:
            raise self.exit_with(
                FATAL,
                f"{self.device}: USE AN ALTERNATE SUPERBLOCK TO SUPPLY NEEDED INFORMATION;\n"
                f"{self.device}: e.g. fsck [-F ufs] -o b=# [special ...] \n"
                f"{self.device}: where # is the alternate super block. SEE fsck_ufs(8). \n\n"
                f"{self.device}: UNEXPECTED INCONSISTENCY; RUN fsck MANUALLY.",
            )
        if self.confirm("LOOK FOR ALTERNATE SUPERBLOCKS WITH MKFS") and spawn.run([E2FSCK, "-fy", self.device])[0] < 4:
            sblock = superblock.read(self.device)
            if sblock is not None:
                write_output("FOUND ALTERNATE SUPERBLOCK 32 WITH MKFS\n")
                return sblock
        raise self.exit_with(FATAL, NO_ALTERNATE_MESSAGE)

    # ---- the modes: sanity check, preen, full check

    def run_sanity_check(self, sblock: superblock.Superblock) -> int:
        sys.stderr.write(
            f"ufs fsck: sanity check: {self.device} {'okay' if sblock.is_mountable else 'needs checking'}\n"
        )
        return OKAY if sblock.is_mountable else NEEDS_CHECK

    def run_preen(self, sblock: superblock.Superblock) -> int:
        if sblock.is_mountable and not self.force:
            write_output(f"{self.device}: is {sblock.state}.\n")
            return OKAY
        status, output = spawn.run([E2FSCK, "-fp", self.device])
        if status > 1:
            write_output("".join(f"{line}\n" for line in problem_lines(output, self.device)))
            write_output(f"{self.device}: UNEXPECTED INCONSISTENCY; RUN fsck MANUALLY.\n")
            return FOUND_ERRORS
        write_output(f"{self.device}: {format_summary(output, sblock.block_kb)}")
        return OKAY

    def run_full_check(self, sblock: superblock.Superblock) -> int:
        write_output(f"** Last Mounted on {sblock.last_mounted}\n")
        write_output("".join(f"** Phase {phase}\n" for phase in PHASES))
        status, output = spawn.run([E2FSCK, "-fn", self.device])
        if status >= 8:
            raise self.exit_with(FATAL, output)
        summary = format_summary(output, sblock.block_kb)
        corrupt = bool(status & 4)
        modified = False
        if corrupt:
            write_output("".join(f"{line}\n" for line in problem_lines(output, self.device)))
            if self.confirm("SALVAGE"):
                status, output = spawn.run([E2FSCK, "-fy", self.device])
                corrupt = status > 2
                modified = True
                summary = format_summary(output, sblock.block_kb)
        if corrupt:
            write_output("FILESYSTEM MAY STILL BE INCONSISTENT.\n")
        elif not modified and not sblock.is_mountable and self.confirm("FILE SYSTEM STATE IN SUPERBLOCK IS WRONG; FIX"):
            modified = spawn.run([E2FSCK, "-fy", self.device])[0] <= 2
        write_output(summary)
        write_output("\n***** FILE SYSTEM WAS MODIFIED *****\n" if modified else "")
        write_output("***** FILE SYSTEM IS BAD *****\n\n***** PLEASE RERUN FSCK *****\n" if corrupt else "")
        return FOUND_ERRORS if corrupt else OKAY


def format_summary(output: str, block_kb: int) -> str:
    """Return fsck's summary line, computed from the last line of e2fsck's output.

    That line looks like `DEVICE: 12/16384 files (0.0% non-contiguous), 3379/65536 blocks`. ext4 reserves nine inodes,
    which are subtracted, so a new file system has 2 files: the root and lost+found.
    """
    fields = (
        next((line for line in reversed(output.splitlines()) if " files (" in line), "").rpartition(": ")[2].split()
    )
    if len(fields) < 5:
        return ""
    files = fields[0].split("/")[0]
    blocks = fields[4].split("/")
    used = int(blocks[0]) * block_kb
    free = int(blocks[1]) * block_kb - used
    return (
        f"{max(int(files) - 9, 0)} files, {used} used, {free} free "
        f"({free % 8} frags, {free // 8} blocks, {fields[2].lstrip('(')} fragmentation)\n"
    )


def problem_lines(output: str, device: str) -> list[str]:
    """Return the lines in which e2fsck reports problems, without its passes and its summary."""
    noise = ("e2fsck ", "Pass ", "\t", "Warning!  Running e2fsck")
    return [
        line
        for line in output.splitlines()
        if line.strip()
        and not line.startswith(noise)
        and not line.startswith(f"{device}: ***")
        and " files (" not in line
    ]
