"""Ordinary administration that runs beside a soak. None of it may interrupt a group or cost a write."""

import random
import subprocess
import threading
from collections import Counter
from collections.abc import Iterator, Mapping
from contextlib import contextmanager

from lab.site import Site
from sunlab.lab import LabError

PAUSE_S = (1.0, 4.0)
TIMEOUT_S = 120
#: Shell scripts for a group's owner. $top is its dataset, and $n is a new number. A fault can end one at any point.
OWNER_CHORES = {
    "rotate snapshots": """zfs snapshot -r $top@hourly-$n
        for old in $(zfs list -H -t snapshot -o name | grep -E "^$top@(hourly|auto)-" | sed "/-$n\\$/d"); do
            retry zfs destroy -r $old
        done""",
    "send a backup": """zfs snapshot $top@backup-$n; zfs hold backup $top@backup-$n
        zfs send $top@backup-$n | cksum
        zfs release backup $top@backup-$n; retry zfs destroy $top@backup-$n""",
    "roll a dataset back": """zfs create $top/try-$n; zfs snapshot $top/try-$n@before; date > /$top/try-$n/mistake
        retry zfs rollback -r $top/try-$n@before; retry zfs destroy -r $top/try-$n""",
    "replace a dataset by its clone": """zfs create $top/a-$n; zfs snapshot $top/a-$n@today
        zfs clone $top/a-$n@today $top/b-$n; retry zfs promote $top/b-$n; retry zfs destroy -r $top/a-$n
        retry zfs rename $top/b-$n $top/a-$n; retry zfs destroy -r $top/a-$n""",
    "change a quota": "zfs set quota=$((1000 + n))M $top",
}
#: These run on every node, as the same crontab would.
HOST_CHORES = {
    "take automatic snapshots": """zfs list -H -o name,com.sun:auto-snapshot | while read name is_chosen; do
            [ $is_chosen != true ] || zfs snapshot $name@auto-$n
        done""",
    "scrub": "for pool in $(zpool list -H -o name); do retry zpool scrub $pool; done",
    "rotate the journal": "[ ! -f /var/sundog/journal ] || mv /var/sundog/journal /var/tmp/journal.$n",
    "truncate service logs": "for log in /var/svc/log/*sundog*; do cat $log >> /var/tmp/logs; : > $log; done",
    "loosen permissions": "chmod -R go+rX /etc/sundog",
    "add a user": "useradd user$n",
    "poll the health": "sundog health || [ $? -le 2 ]",
}
#: A dataset is busy while a round sends it.
RETRY = 'retry() { for i in 1 2 3 4 5 6 7 8 9; do "$@" && return; sleep 1; done; "$@"; }'


class Administrator:
    """Does the chores for the groups in `datasets`, which has the top dataset of each."""

    def __init__(self, site: Site, datasets: Mapping[str, str], seed: int) -> None:
        self.site = site
        self.datasets = datasets
        self.dice = random.Random(seed)
        self.begun = 0
        self.completed: Counter[str] = Counter()

    def do_each_once(self) -> None:
        """Every chore must succeed on an undisturbed cluster."""
        for chore in (*HOST_CHORES, *OWNER_CHORES):
            for group in self.datasets:
                assert self._do(chore, group), f"{group} has no owner"

    @contextmanager
    def working(self) -> Iterator[None]:
        stop = threading.Event()
        thread = threading.Thread(target=self._work, args=(stop,))
        thread.start()
        try:
            yield
        finally:
            stop.set()
            thread.join()

    def _work(self, stop: threading.Event) -> None:
        while not stop.wait(self.dice.uniform(*PAUSE_S)):
            chore = self.dice.choice([*OWNER_CHORES, *HOST_CHORES])
            try:
                self.completed[chore] += self._do(chore, self.dice.choice(list(self.datasets)))
            except (LabError, OSError, subprocess.TimeoutExpired):
                continue  # the host is off, or the group has left it

    def _do(self, chore: str, group: str) -> bool:
        """Return whether any node has done the chore."""
        self.begun += 1
        site = Site(self.site.lab, self.site.nodes, group)
        script = f"{RETRY}; top={self.datasets[group]}; n={self.begun}; {HOST_CHORES.get(chore) or OWNER_CHORES[chore]}"
        nodes = [node for node in site.nodes if chore in HOST_CHORES or site.owner(node) == node]
        for node in nodes:
            site.lab.exec(node, ["/bin/sh", "-ec", script], timeout=TIMEOUT_S)
        return bool(nodes)
