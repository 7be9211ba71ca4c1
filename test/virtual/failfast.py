"""The failfast of a virtual host: the real state and protocol, with a timer that resets the host."""

import contextlib
import os
import socket

from sundog.failfast.server import FailfastState
from virtual.process import Process


class VirtualFailfast:
    def __init__(self, machine):
        self._machine = machine
        self.state = FailfastState(os.path.join(machine.paths.run, "deadline"))
        self.ignores = lambda datagram: False  # which requests are lost, as during a restart of failfast
        self.is_hung = False  # until `revive`
        self.reply_s = 0.0  # the delay of each reply
        self._process = Process(machine)
        self._socket = self._process.create_socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self._socket.bind(os.path.join(machine.paths.run, "failfast"))
        self._socket.deliver = lambda request: self._serve(*request)

    @property
    def has_expired(self):
        return self.state.at is not None and self._machine.clock.monotonic() >= self.state.at

    def revive(self):
        self.is_hung = False
        self._check(self.state.at)

    def _serve(self, datagram, sender):
        if self.is_hung or self.has_expired or self.ignores(datagram):
            return
        before = self.state.at
        reply = self.state.handle_request(datagram)
        if self.reply_s:
            self._process.call_later(self.reply_s, lambda: self._send(reply, sender))
        else:
            self._send(reply, sender)
        self._machine.cluster.invariants.check_deadline(self._machine)
        if self.state.at != before:
            self._set_timer(self.state.at)

    def _send(self, reply, receiver):
        with contextlib.suppress(ConnectionRefusedError):
            self._socket.sendto(reply, receiver)

    def _set_timer(self, at):
        if at is not None:
            self._process.call_later(self._machine.clock.delay_until(at), lambda: self._check(at))

    def _check(self, at):
        before = self.state.at
        if self.is_hung:
            return
        if self.state.has_expired(self._machine.clock.monotonic()):
            self._machine.reset("failfast", self.state.expiry)
        elif at == before:
            self._set_timer(self.state.at)  # the clock has stood still, or a request was lost
