"""fsck for UFS (fsck_ufs(8)). Messages and exit statuses follow ufs/fsck/main.c and setup.c.

e2fsck does the work, and its findings are printed between the phases and the summary. The real fsck asks about each
problem; this one asks once.
"""

from __future__ import annotations

import os
import sys

from sunlab import spawn
from sunlab.fs import superblock, table, vfstab

OKAY = 0
BAD_USE = 1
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
ALTERNATE = (
    "SEARCH FOR ALTERNATE SUPERBLOCKS FAILED. YOU MUST USE THE -o b OPTION\n"
    "TO FSCK TO SPECIFY THE LOCATION OF A VALID ALTERNATE SUPERBLOCK TO\n"
    "SUPPLY NEEDED INFORMATION; SEE fsck(8).\n"
)
USAGE = "ufs usage: fsck [-F ufs] [-m] [-n] [-V] [-v] [-y] [-o p,b=#,w,f] [special ....]\n"


class End(Exception):
    """Ends the check with the exit status `status`."""

    def __init__(self, status: int) -> None:
        super().__init__(status)
        self.status = status


def say(text: str) -> None:
    sys.stdout.write(text)
    sys.stdout.flush()


class Check:
    """The check of one file system.

    `answer` is the reply to every question: "no", "yes", or "" to ask the user. `sanity` is -m, `preen` is -o p, and
    `force` is -o f.
    """

    def __init__(self, special: str, answer: str, sanity: bool, preen: bool, force: bool) -> None:
        self.answer = answer
        self.sanity = sanity
        self.preen = preen
        self.force = force
        self.given = special
        self.device = special

    def run(self) -> int:
        """Run the check. Return the exit status."""
        try:
            self.find()
            self.is_unmounted()
            say("" if self.preen else f"** {self.device}{' (NO WRITE)' if self.answer == 'no' else ''}\n")
            sblock = self.read()
            if self.sanity:
                return self.judge(sblock)
            if self.preen:
                return self.clean_up(sblock)
            return self.check(sblock)
        except End as end:
            return end.status

    def end(self, status: int, text: str) -> End:
        """Print the text, and return the exception that ends the check with this status."""
        say(text if text.endswith("\n") else text + "\n")
        return End(status)

    def ask(self, question: str) -> bool:
        """Ask a question and return whether the reply is yes. Raise `End` in a sanity check, or at the end of input."""
        if self.sanity:
            raise self.end(FATAL, f"\n{self.device}: UNEXPECTED INCONSISTENCY; RUN fsck MANUALLY.")
        say(f"\n{question}? ")
        if self.answer:
            say(f" {self.answer}\n\n")
            return self.answer == "yes"
        line = sys.stdin.readline()
        if not line:
            raise self.end(FATAL, "\n")
        say("\n")
        return line.strip()[:1] in ("y", "Y")

    # ---- finding the device

    def find(self) -> None:
        """Resolve a mount point or a block device to the raw device. Raise `End` if it does not exist."""
        if not os.path.exists(self.given):
            raise self.end(NO_STAT, f"fsck: could not stat {self.given}: No such file or directory")
        if os.path.isdir(self.given):
            mounted = table.last(table.read(), point=os.path.realpath(self.given))
            entry = vfstab.match(vfstab.read()[0], point=self.given)
            if mounted is None and entry is None:
                raise self.end(BAD_USE, f"fsck: could not find mountpoint {self.given} in mnttab nor vfstab")
            if mounted:
                self.device = mounted.special
            elif entry:
                self.device = entry.special
        if self.device.startswith(DSK):
            self.device = RDSK + self.device[len(DSK) :]
        if not os.path.exists(self.device):
            raise self.end(NO_STAT, f"fsck: could not stat {self.device}: No such file or directory")

    def is_unmounted(self) -> None:
        """Raise `End` if the file system is mounted."""
        mounted = table.last(table.read(), special=DSK + os.path.basename(self.device))
        if mounted is None:
            return
        if self.sanity:
            sys.stderr.write(f"ufs fsck: sanity check: {self.device} already mounted\n")
            raise End(MOUNTED)
        write = "ONLY" if mounted.read_only else "WRITE"
        if self.preen:
            only = "" if mounted.read_only else " READ/WRITE"
            raise self.end(
                MOUNTED,
                f"{mounted.special}: {mounted.special} IS CURRENTLY MOUNTED{only}.\n"
                f"{mounted.special}: UNEXPECTED INCONSISTENCY; RUN fsck MANUALLY.",
            )
        say(f"{mounted.special} IS CURRENTLY MOUNTED READ/{write}.")
        if self.ask("CONTINUE"):
            sys.stderr.write("fsck: sunlab: the check of a mounted file system is not modelled in this lab\n")
        raise self.end(MOUNTED, "Program terminated")

    def read(self) -> superblock.Superblock:
        """Roll the log if necessary, and return the superblock. Raise `End` on failure."""
        try:
            sblock = superblock.read(self.device)
            if sblock and sblock.state == "logging" and sblock.unrolled and self.answer != "no":
                if spawn.run([E2FSCK, "-p", "-E", "journal_only", self.device])[0] > 1:
                    raise self.end(FATAL, f"Can't roll the log for {self.device}.")
                sblock = superblock.read(self.device)
        except OSError as error:
            raise self.end(FATAL, f"\nCANNOT READ: DISK BLOCK 16: {error.strerror}") from None
        if sblock is None:
            sblock = self.alternate()
        return sblock

    def alternate(self) -> superblock.Superblock:
        """Recover from a bad superblock with an alternate one. Raise `End` if that is not allowed or there is none."""
        say(f"{self.device + ': ' if self.preen else ''}BAD SUPERBLOCK AT BLOCK 16: MAGIC NUMBER WRONG\n")
        if self.preen:
            raise self.end(
                FATAL,
                f"{self.device}: USE AN ALTERNATE SUPERBLOCK TO SUPPLY NEEDED INFORMATION;\n"
                f"{self.device}: e.g. fsck [-F ufs] -o b=# [special ...] \n"
                f"{self.device}: where # is the alternate super block. SEE fsck_ufs(8). \n\n"
                f"{self.device}: UNEXPECTED INCONSISTENCY; RUN fsck MANUALLY.",
            )
        if self.ask("LOOK FOR ALTERNATE SUPERBLOCKS WITH MKFS") and spawn.run([E2FSCK, "-fy", self.device])[0] < 4:
            sblock = superblock.read(self.device)
            if sblock is not None:
                say("FOUND ALTERNATE SUPERBLOCK 32 WITH MKFS\n")
                return sblock
        raise self.end(FATAL, ALTERNATE)

    # ---- the modes: sanity check, preen, full check

    def judge(self, sblock: superblock.Superblock) -> int:
        sys.stderr.write(f"ufs fsck: sanity check: {self.device} {'okay' if sblock.okay else 'needs checking'}\n")
        return OKAY if sblock.okay else NEEDS_CHECK

    def clean_up(self, sblock: superblock.Superblock) -> int:
        if sblock.okay and not self.force:
            say(f"{self.device}: is {sblock.state}.\n")
            return OKAY
        status, output = spawn.run([E2FSCK, "-fp", self.device])
        if status > 1:
            say("".join(f"{line}\n" for line in own_words(output, self.device)))
            say(f"{self.device}: UNEXPECTED INCONSISTENCY; RUN fsck MANUALLY.\n")
            return FOUND_ERRORS
        say(f"{self.device}: {sums_of(output, sblock.block_kb)}")
        return OKAY

    def check(self, sblock: superblock.Superblock) -> int:
        say(f"** Last Mounted on {sblock.last_mounted}\n")
        say("".join(f"** Phase {phase}\n" for phase in PHASES))
        status, output = spawn.run([E2FSCK, "-fn", self.device])
        if status >= 8:
            raise self.end(FATAL, output)
        summary = sums_of(output, sblock.block_kb)
        corrupt = bool(status & 4)
        modified = False
        if corrupt:
            say("".join(f"{line}\n" for line in own_words(output, self.device)))
            if self.ask("SALVAGE"):
                status, output = spawn.run([E2FSCK, "-fy", self.device])
                corrupt = status > 2
                modified = True
                summary = sums_of(output, sblock.block_kb)
        if corrupt:
            say("FILESYSTEM MAY STILL BE INCONSISTENT.\n")
        elif not modified and not sblock.okay and self.ask("FILE SYSTEM STATE IN SUPERBLOCK IS WRONG; FIX"):
            modified = spawn.run([E2FSCK, "-fy", self.device])[0] <= 2
        say(summary)
        say("\n***** FILE SYSTEM WAS MODIFIED *****\n" if modified else "")
        say("***** FILE SYSTEM IS BAD *****\n\n***** PLEASE RERUN FSCK *****\n" if corrupt else "")
        return FOUND_ERRORS if corrupt else OKAY


def sums_of(output: str, block_kb: int) -> str:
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


def own_words(output: str, device: str) -> list[str]:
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
