"""The demo measures the outage correctly."""

import json
import time
from pathlib import Path
from typing import Any, cast

from sunlab.demo.main import Demo


class DyingHost:
    """A lab whose node answers one more poll while its power is being cut. Another node answers a second later."""

    init_pids = dict

    def __init__(self, polls: Path) -> None:
        self.polls = polls

    def kill(self, _node: str) -> None:
        now = time.time()
        rows = [
            {"at": at, "done": at + 0.001, "service": "web", "n": None, "ok": True, "by": "web1"}
            for at in (now, now + 1.0)
        ]
        self.polls.write_text("".join(json.dumps(row) + "\n" for row in rows))
        while time.time() <= now:
            pass


def test_last_response_of_the_failing_owner_does_not_end_the_outage(tmp_path: Path) -> None:
    demo = Demo(cast(Any, DyingHost(tmp_path / "polls")), tmp_path)
    cut, answered = demo.measure_outage("n1")
    assert answered - cut >= 1.0
