"""The second host of a self-test, which runs `sundog trial --serve` over ssh. Requests and replies are lines of JSON.

The remote side removes everything that it has created when the connection ends, for whatever reason.
"""

import contextlib
import os
import queue
import select
import shlex
import signal
import subprocess
import threading
from collections.abc import Callable
from typing import Any

from sundog.errors import SundogError
from sundog.json_lines import LineBuffer, decode_line, encode_line
from sundog.message_codec import attach, restore
from sundog.messages import msg, strerror, text_of
from sundog.system.run import CommandResult
from sundog.trial.cleanup import TrialFailed
from sundog.trial.command_recorder import CommandRecorder, TrialInterrupted
from sundog.trial.host_actions import CLEAN_COMMAND, TrialActions
from sundog.trial.steps import Log

COMMAND = ("/usr/sbin/sundog", "trial", "--serve")
POLL_S = 0.1
END = "end"


class RemoteTrialHost:
    """The client side. When `ended` reports that the operator has interrupted the test, the remote command is killed
    too.
    """

    def __init__(self, host: str, ssh: str, ended: Callable[[], bool], log: Log) -> None:
        self.host = host
        self.name = host
        self.ssh = ssh
        self.ended = ended
        self.log = log
        self.buffer = LineBuffer()
        self.has_sent_end = False
        # Ctrl-C goes to every process of the terminal. If ssh starts with SIGINT ignored, only this process handles it.
        before = signal.signal(signal.SIGINT, signal.SIG_IGN)
        try:
            self.process = subprocess.Popen(
                [*shlex.split(ssh), host, *COMMAND], stdin=subprocess.PIPE, stdout=subprocess.PIPE
            )
        except OSError as error:
            raise TrialFailed(
                msg("{ssh} cannot be run: {error}", ssh=ssh, error=strerror(error)),
                msg("give the command with --ssh COMMAND"),
            ) from None
        finally:
            signal.signal(signal.SIGINT, before)
        try:
            self.name = str(self.do("facts")["name"])
        except TrialFailed:
            self.close()
            raise

    def do(self, name: str, **given: Any) -> Any:
        """Run an action on the remote host, and return its result. Raises Ended, TrialFailed."""
        self.send_request({"do": name, "given": given})
        answer = restore(decode_line(self.read_line()))
        self.log += [(self.name, CommandResult(tuple(done[0]), *done[1:])) for done in answer["commands"]]
        if answer.get("ended") or self.ended():
            raise TrialInterrupted
        if "error" in answer:
            raise TrialFailed(
                msg("{host}: {error}", host=self.host, error=answer["error"]), answer["remedy"], answer["said"]
            )
        return answer["answer"]

    def send_request(self, request: dict[str, Any]) -> None:
        assert self.process.stdin is not None
        try:
            self.process.stdin.write(encode_line(request))
            self.process.stdin.flush()
        except OSError:
            raise self.connection_error() from None

    def read_line(self) -> bytes:
        try:
            return self.buffer.read_line(self._receive)
        except EOFError:
            raise self.connection_error() from None

    def _receive(self) -> bytes:
        assert self.process.stdout is not None
        while True:
            if self.ended() and not self.has_sent_end:
                self.has_sent_end = True
                self.send_request({"do": END})
            if select.select([self.process.stdout], [], [], POLL_S)[0]:
                return os.read(self.process.stdout.fileno(), 1 << 20)

    def connection_error(self) -> TrialFailed:
        return TrialFailed(
            msg("{host} does not answer, or the connection was lost", host=self.host),
            msg(
                "'{ssh} {host} {command} --version' must work and log in as root; run '{clean_command}' on "
                "that host to remove any leftovers",
                ssh=self.ssh,
                host=self.host,
                command=COMMAND[0],
                clean_command=CLEAN_COMMAND,
            ),
        )

    def close(self) -> None:
        """Close the connection, and wait until the remote side has cleaned up and exited."""
        assert self.process.stdin is not None
        with contextlib.suppress(OSError):
            self.process.stdin.close()
        self.process.wait()


class TrialServer:
    """The remote side, which runs the requested actions one at a time."""

    def __init__(self, run: CommandRecorder, player: TrialActions) -> None:
        self.run = run
        self.player = player
        self.requests: queue.Queue[dict[str, Any] | None] = queue.Queue()

    def serve(self, source: int, target: int) -> None:
        """Serve requests until the connection ends, then remove everything that the self-test has created."""
        threading.Thread(target=self.listen, args=(source,), daemon=True).start()
        try:
            for request in iter(self.requests.get, None):
                if request["do"] == "clean":
                    self.run.finish()
                answer, commands = self.answer(request)
                text = encode_line({**attach(answer), "commands": commands})
                while text:
                    text = text[os.write(target, text) :]
        except OSError:
            pass  # the client has disconnected
        finally:
            self.run.finish()
            if self.player.begun:
                self.player.do("clean")
            self.player.made.close()

    def listen(self, source: int) -> None:
        buffer = LineBuffer()
        while part := os.read(source, 1 << 20):
            for request in map(decode_line, buffer.feed(part)):
                if request["do"] == END:
                    self.run.end()
                else:
                    self.requests.put(request)
        self.run.end()
        self.requests.put(None)

    def answer(self, request: dict[str, Any]) -> tuple[dict[str, Any], list[CommandResult]]:
        try:
            answer = {"answer": self.player.do(request["do"], **request["given"])}
        except TrialInterrupted:
            answer = {"ended": True}
        except SundogError as error:
            answer = {"error": error.what, "remedy": error.remedy, "said": error.said}
        except OSError as error:
            answer = {"error": text_of(error), "remedy": "", "said": None}
        return answer, self.run.take()
