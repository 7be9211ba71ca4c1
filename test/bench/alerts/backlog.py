"""Measures the CPU time that a backlog of messages costs alertd.

usage: python test/bench/alerts/backlog.py
"""

import tempfile
import time

from sundog.alert import Message
from sundog.alertd.delivery_records import Deliveries
from sundog.alertd.queue import AlertQueue
from sundog.alertd.queue_delivery import AlertChannel
from sundog.alertd.rate_limit import RepeatLimiter
from sundog.alertd.sender_thread import SenderThread
from sundog.config.model import Alert


def measure(folder, count):
    queue = AlertQueue(folder, 0.0)
    began = time.process_time()
    for number in range(count):
        facts = {"groups": [{"group": f"g{number}"}], "nodes": []}
        queue.put("ops", Message("shop", str(number), 0, ("down",), "error", "down", "x" * 500, facts), 0.0, 0.0)
        queue.save()
    queued = time.process_time()
    channel = AlertChannel(
        Alert("ops", "syslog", None),
        queue,
        Deliveries(folder),
        RepeatLimiter(folder, "ops", 0.0),
        SenderThread(time.monotonic, lambda: None),
        0.0,
    )
    channel.update(1.0)
    return queued - began, time.process_time() - queued


if __name__ == "__main__":
    for count in (250, 500, 1000):
        with tempfile.TemporaryDirectory() as folder:
            print("| {:,} | {:.2f} | {:.3f} |".format(count, *measure(folder, count)))
