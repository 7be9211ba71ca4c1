"""A host whose commands answer from a script of what real ones print."""

from itertools import takewhile
from pathlib import Path
from typing import Any, Optional, Sequence, Union

from sundog.solaris.host import Host
from sundog.solaris.run import Done

#: (exit status, stdout, stderr); or several, one for each call, the last for all that follow. Status -9: not in time.
Answer = tuple[int, str, str]


#: What a host says that has neither IPMP nor network profiles.
ORDINARY = {
    "ipmpstat -g -P -o group,interfaces": "ipmpstat: cannot contact in.mpathd(8) -- is IPMP in use?\n",
    "svcs -H -o state,nstate,fmri svc:/network/physical:nwam": "svcs: Pattern 'svc:/network/physical:nwam' doesn't "
    "match any instances\n",
    "zpool get -H -o value feature@encryption": "bad property list: invalid property 'feature@encryption'\n",
    "zfs get -H -r -o name,value keystatus": "bad property list: invalid property 'keystatus'\n",
    "zfs get -H -r -o name,value inconsistent": "bad property list: invalid property 'inconsistent'\n",
    "svcprop -p stop/timeout_seconds svc:/system/zones:default": "svcprop: Couldn't find property "
    "`stop/timeout_seconds' for instance `svc:/system/zones:default'.\n",
}


class Script:
    """`answers` by the command's words, beginning with its name without directory; the longest beginning wins."""

    def __init__(self, answers: dict[str, Union[Answer, list[Answer]]]) -> None:
        self.answers = answers
        self.asked: list[str] = []
        self.environments: dict[str, list[str]] = {}  # of the commands that env(1) has run

    def __call__(self, argv: Sequence[str], *, timeout_s: float, input: Optional[str] = None) -> Done:
        assert argv[0].startswith("/"), "commands are named by their absolute path"
        if argv[0] == "/usr/bin/env":
            settings = list(takewhile(lambda word: not word.startswith("/"), argv[1:]))
            done = self(argv[1 + len(settings) :], timeout_s=timeout_s, input=input)
            self.environments[self.asked[-1]] = settings
            return done
        line = " ".join([argv[0].rsplit("/", 1)[1], *argv[1:]])
        self.asked.append(line)
        known = [key for key in self.answers if line == key or line.startswith(key + " ")]
        ordinary = [said for beginning, said in ORDINARY.items() if f"{line} ".startswith(f"{beginning} ")]
        if not known and ordinary:
            return Done(tuple(argv), 1, "", ordinary[0], False, 0.0)
        assert known, f"nobody said what '{line}' answers"
        answer: Any = self.answers[max(known, key=len)]
        if isinstance(answer, list):
            answer = answer.pop(0) if len(answer) > 1 else answer[0]
        return Done(tuple(argv), *answer, answer[0] == -9, 0.0)


def host(**answers: Union[Answer, list[Answer]]) -> tuple[Host, Script]:
    """Underscores in a name stand for blanks: zpool_list=(0, "…", "")."""
    script = Script({name.replace("_", " "): answer for name, answer in answers.items()})
    return Host(script), script


def contract(number: int, fmri: str, *members: int) -> str:
    """A process contract as ctstat -v tells it."""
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
    """Those that run; a zombie has left its contract."""
    stats = {pid: Path(f"/proc/{pid}/stat") for pid in pids}
    return [pid for pid, stat in stats.items() if stat.exists() and stat.read_text().split()[2] not in "ZX"]
