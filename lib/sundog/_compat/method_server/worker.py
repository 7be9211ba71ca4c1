"""A worker of the method server: the process that runs the logic of one SMF method."""

import os
import select
import threading
from typing import NoReturn

from sundog import method
from sundog._compat.method_server.files import lock_instance
from sundog._compat.method_server.method_shell import MethodShell
from sundog._compat.method_server.served_types import SERVED_TYPES
from sundog._compat.method_server.shell_starter import start_through_shell
from sundog.system import log

#: A shell that has not sent its whole call after this long starts its own interpreter.
CALL_TIMEOUT_S = 15.0


def serve_method(directory: str, control: str, call: int, orders: int, events: int) -> None:
    """Run the method of the shell behind these FIFOs, and send it the exit status.

    If this returns or raises before the method is accepted, the shell starts its own interpreter.
    """
    shell = MethodShell(directory, orders, events)
    shell.send(b"hello")
    fmri, *arguments = read_call(call)
    threading.Thread(target=exit_with_method, args=(call,), daemon=True).start()
    if not is_served(arguments[0]):
        return
    lock_instance(fmri, directory, os.O_CREAT)  # held until this process exits
    os.environ["SMF_FMRI"] = fmri
    start_through_shell(shell)
    vars(log)["write_lines"] = shell.write_log
    shell.send(b"accepted")
    shell.send(b"exit %d" % method.main(arguments, control))


def is_served(type_name: str) -> bool:
    return type_name == "group" or type_name in SERVED_TYPES


def read_call(call: int) -> list[str]:
    """Return the FMRI and the arguments of the method. Raises EOFError if the shell does not send them."""
    poll = select.poll()
    poll.register(call, select.POLLIN)
    data = b""
    while poll.poll(CALL_TIMEOUT_S * 1000) and (chunk := os.read(call, 4096)):
        data += chunk
        fields = data.split(b"\0")[:-1]
        if fields and len(fields) > int(fields[0]):
            return [os.fsdecode(field) for field in fields[1:]]
    raise EOFError


def exit_with_method(call: int) -> NoReturn:
    """End this process as soon as the method's shell has ended, even if the server is no longer there to kill it."""
    try:
        os.read(call, 1)
    finally:
        os._exit(1)
