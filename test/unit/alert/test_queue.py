"""What the queue says of the messages that wait."""
import time
from pathlib import Path
from unittest.mock import Mock

from sundog.alertd.queue import Queue
from unit.alert.test_types import DOWN


def test_a_repetition_is_counted_as_held_back(tmp_path: Path) -> None:
    queue, now = Queue(str(tmp_path)), time.time()
    for held in (0, 1):
        queue.put("ops", DOWN, now)
        row, = queue.summary({"ops": Mock(when=(), groups=())})
        assert (row["waiting"], row["held"], row["trouble"]) == (1, held, "")
        queue.gone(queue.items()[0], now)
