"""What both demos share: a client that polls the groups, and an observer of the nodes."""

import subprocess
import sys
import time
from collections.abc import Iterable, Sequence
from pathlib import Path

from sunlab.demo import shop
from sunlab.demo.shop import ADDRESSES, PORTS
from sunlab.lab import Lab
from sunlab.measure import poll_results
from sunlab.measure.observer import Observer

SETTLE_S = 2.0  # Steady polling before and after each event, so that an outage has a start and an end.


def log_step(text: str) -> None:
    print(f"{time.strftime('%H:%M:%S')} {text}", flush=True)


class PolledDemo:
    """The client polls `groups`. The observer watches their addresses, and the mount points in `mounts`."""

    patience_s = 30.0
    poll_every_s = 0.01

    def __init__(self, lab: Lab, directory: Path, groups: Sequence[str], mounts: Iterable[str] = ()) -> None:
        self.lab = lab
        self.groups = groups
        self.polls = directory / "polls"
        self.observer = Observer(lab.init_pids, {*(ADDRESSES[group] for group in groups), *mounts})
        self.client: subprocess.Popen[bytes] | None = None

    def start_polling(self) -> None:
        log_step(
            f"a client polls {' and '.join(self.groups)} every {1000 * self.poll_every_s:g} ms; every fifth poll "
            "is a write"
        )
        services = [f"{group}={ADDRESSES[group]}:{PORTS[group]}" for group in self.groups]
        options = ["--every", str(self.poll_every_s), "--out", str(self.polls)]
        self.client = self.lab.popen(
            "client", [sys.executable, "-m", "sunlab.measure.poller", *options, *services], cwd="/"
        )
        self.observer.every_s = self.poll_every_s
        for group in self.groups:
            self.wait_for_response(group, 0.0)
        self.observer.start()
        time.sleep(SETTLE_S)

    def first_response_after(self, group: str, moment: float) -> float | None:
        if not self.polls.exists():
            return None
        return poll_results.first_response_time(poll_results.read(self.polls), group, moment)

    def wait_for_response(self, group: str, moment: float) -> float:
        """Return the time of the first response to a poll that was sent after `moment`. Raises DemoFailed."""
        shop.wait_for(
            f"{group} responds", lambda: self.first_response_after(group, moment) is not None, self.patience_s
        )
        answered = self.first_response_after(group, moment)
        assert answered is not None
        return answered

    def measure_outage(self, owner: str, group: str = "web") -> tuple[float, float]:
        """Cut the power of the group's owner.

        Return the times of the cut and of the group's next response, in seconds since the epoch.
        """
        cut = time.time()
        self.lab.kill(owner)
        powered_off = time.time()  # The owner may still have answered a poll that was sent during the kill.
        return cut, self.wait_for_response(group, powered_off)

    def measure_switchover(self, group: str, source: str, target: str) -> float:
        """Move the group, and return its downtime in seconds."""
        log_step(f"switching {group} over from {source} to {target}: sundog group move {group} --node {target}")
        begin = time.time()
        self.lab.exec(source, ["sundog", "group", "move", group, "--node", target], timeout=2 * self.patience_s)
        shop.wait_for(
            f"{group} online on {target}",
            lambda: shop.groups_online(self.lab, source).get(group) == target,
            self.patience_s,
        )
        self.wait_for_response(group, time.time())
        time.sleep(SETTLE_S)
        downtime_s = poll_results.downtime(poll_results.read(self.polls), group, begin, time.time())
        log_step(f"{group} switched over; downtime {downtime_s:.3f} s")
        return downtime_s

    def stop_polling(self) -> None:
        if self.client:
            self.client.terminate()
            self.client.wait(10)
        self.observer.stop()
