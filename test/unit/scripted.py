"""A fake host whose commands return scripted output, modelled on that of the real commands."""

from collections.abc import Sequence
from itertools import takewhile
from typing import Any

from sundog.solaris.host import Host
from sundog.system.run import CommandResult
from unit.proc_files import read_proc_file

#: (exit status, stdout, stderr); status -9 means a timeout. A list gives one result for each call, and its last result
#: is repeated.
Answer = tuple[int, str, str]


#: Default error output, from a host that has no IPMP, network profiles or ZFS encryption.
ORDINARY = {
    "pgrep -z global -x zfs": "",
    "svcprop -f -p sundog/config": "svcprop: Pattern 'svc:/system/sundog/resource/zone:*' doesn't match any entities\n",
    "ipmpstat -g -P -o group,interfaces": "ipmpstat: cannot contact in.mpathd(8) -- is IPMP in use?\n",
    "svcs -H -o state,nstate,fmri svc:/network/physical:nwam": "svcs: Pattern 'svc:/network/physical:nwam' doesn't "
    "match any instances\n",
    "zfs list -H -r -t filesystem -o name": "the zonepath is not a ZFS filesystem\n",
    "zfs get -H -r -o name,value keystatus": "bad property list: invalid property 'keystatus'\n",
    "zfs get -H -r -o name,value inconsistent": "bad property list: invalid property 'inconsistent'\n",
    "svcprop -c -p nfs-props/server_versmax": "svcprop: Couldn't find property `nfs-props/server_versmax' for instance "
    "`svc:/network/nfs/server:default'.\n",
    "svcprop -p stop/timeout_seconds svc:/system/zones:default": "svcprop: Couldn't find property "
    "`stop/timeout_seconds' for instance `svc:/system/zones:default'.\n",
}


def without_repeated_columns(argv: Sequence[str]) -> list[str]:
    """Return a zfs command with only the last of each repeated column. A script names each column once."""
    place = argv.index("-o") + 1
    columns = reversed(dict.fromkeys(reversed(argv[place].split(","))))
    return [*argv[:place], ",".join(columns), *argv[place + 1 :]]


def repeat_columns(argv: Sequence[str], output: str) -> str:
    """Return what `argv` prints, given the output of `without_repeated_columns(argv)`."""
    place = argv.index("-o") + 1
    plain = without_repeated_columns(argv)[place].split(",")
    rows = [dict(zip(plain, line.split("\t"))) for line in output.splitlines()]
    return "".join("\t".join(row.get(column, "-") for column in argv[place].split(",")) + "\n" for row in rows)


class Script:
    """A command runner. The keys of `answers` are prefixes of command lines, without directory; the longest wins."""

    def __init__(self, answers: dict[str, Answer | list[Answer]]) -> None:
        self.answers = answers
        self.asked: list[str] = []
        self.environments: dict[str, list[str]] = {}  # the variables of each command that was run through env(1)

    def __call__(self, argv: Sequence[str], *, timeout_s: float, input: str | None = None) -> CommandResult:
        assert argv[0].startswith("/"), "commands are named by their absolute path"
        if argv[0] == "/usr/bin/env":
            settings = list(takewhile(lambda word: not word.startswith("/"), argv[1:]))
            result = self(argv[1 + len(settings) :], timeout_s=timeout_s, input=input)
            self.environments[self.asked[-1]] = settings
            return result
        if argv[0].endswith("/zfs") and "-o" in argv and (plain := without_repeated_columns(argv)) != list(argv):
            result = self(plain, timeout_s=timeout_s)
            return result._replace(argv=tuple(argv), out=repeat_columns(argv, result.out))
        line = " ".join([argv[0].rsplit("/", 1)[1], *argv[1:]])
        self.asked.append(line)
        prefixes = [key for key in self.answers if line == key or line.startswith(key + " ")]
        ordinary = [error for beginning, error in ORDINARY.items() if f"{line} ".startswith(f"{beginning} ")]
        if "name,sundog:mount-blocked" in line and not any("sundog:mount-blocked" in key for key in prefixes):
            return CommandResult(tuple(argv), 0, "", "", False, 0.0)  # no file system is marked
        if not prefixes and line == "true":
            return CommandResult(tuple(argv), 0, "", "", False, 0.0)
        if not prefixes and line == "uname -v":
            return CommandResult(tuple(argv), 0, "omnios-r151054-6ad70ba62c\n", "", False, 0.0)
        if not prefixes and line.startswith("zpool get -H -o value feature@encryption "):
            return CommandResult(tuple(argv), 0, "enabled\n", "", False, 0.0)
        if not prefixes and ordinary:
            return CommandResult(tuple(argv), 1, "", ordinary[0], False, 0.0)
        assert prefixes, f"the script has no result for '{line}'"
        answer: Any = self.answers[max(prefixes, key=len)]
        if isinstance(answer, list):
            answer = answer.pop(0) if len(answer) > 1 else answer[0]
        return CommandResult(tuple(argv), *answer, answer[0] == -9, 0.0)


def host(**answers: Answer | list[Answer]) -> tuple[Host, Script]:
    """Return a scripted host and its script. Underscores in a keyword stand for spaces: zpool_list=(0, "…", "")."""
    script = Script({name.replace("_", " "): answer for name, answer in answers.items()})
    return Host(script), script


def contract(number: int, fmri: str, *members: int) -> str:
    """Return a process contract as `ctstat -v` prints it."""
    return (
        f"{number:<7d} 0       process orphan  -       0       -       -       \n"
        f"\tcookie:                0x20\n"
        f"\tinformative event set: none\n"
        f"\tcritical event set:    hwerr empty\n"
        f"\tfatal event set:       none\n"
        f"\tparameter set:         inherit regent\n"
        f"\tmember processes:      {' '.join(map(str, members)) or 'none'}\n"
        f"\tinherited contracts:   none\n"
        f"\tservice fmri:          {fmri}\n"
        f"\tservice fmri ctid:     {number}\n"
        f"\tcreator:               svc.startd\n"
        f"\taux:                   start\n"
    )


def alive(*pids: int) -> list[int]:
    """Return the pids that are still running. A zombie does not count, because it has left its contract."""
    stats = {pid: read_proc_file(pid, "stat") for pid in pids}
    return [pid for pid, stat in stats.items() if stat and stat.rpartition(") ")[2][0] not in "ZX"]
