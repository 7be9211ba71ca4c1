"""The method server of 0.6.0 and earlier, which spared SMF methods the start of Python and their imports.

A coordinator of those releases starts the server when it expects a start or stop, and the server exits when it is idle.
For each method it forks a worker. The worker runs method.py, but starts no process, because it is outside the method's
process contract. The method's shell runs each command for it. Only the method script of those releases is such a shell.

The server reads lines from the FIFO files.REQUESTS: "stay SECONDS" and "leave" from the coordinator, and
"method PID" from a shell that has created three FIFOs:

* method.PID.call, which only the shell itself has open. It carries the number of fields, the FMRI and the method's
  arguments, each ended by NUL. Its end of file means that the method has ended.
* method.PID.orders, to the shell. "hello" asks for the call, and "accepted" commits both sides: after any other line,
  or end of file, the shell starts its own interpreter. Then follow "log TEXT", "exit STATUS" and commands. A command is
  "argument TEXT" for each argument, preceded by "line TEXT" for each line of it that ends with a newline; "output FIFO"
  and "error FIFO"; and "run NUMBER".
* method.PID.events, from the shell: "started NUMBER PID" and "exited NUMBER STATUS". PID is 0 if the shell
  could not start the command.
"""
