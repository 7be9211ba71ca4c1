"""Records the commands that this process runs, and the messages that it sends to replication services."""

import json

from sundog.replication.transport.channel import PeerChannel
from sundog.system.run import RunningCommand


def record_work(path):
    """From now on, append one JSON object with sizes in bytes to the file for each command and message."""
    communicate = RunningCommand.communicate
    send_message = PeerChannel.send_message

    def append(**sizes):
        with open(path, "a") as log:
            log.write(json.dumps(sizes) + "\n")

    def communicate_and_record(self, deadline):
        timed_out = communicate(self, deadline)
        output = sum(len(part) for parts in self.output.values() for part in parts)
        append(commands=1, arguments=len(" ".join(self.argv)), output=output)
        return timed_out

    def record_and_send(self, message):
        append(message=len(json.dumps(message, separators=(",", ":"))))
        send_message(self, message)

    RunningCommand.communicate = communicate_and_record
    PeerChannel.send_message = record_and_send
