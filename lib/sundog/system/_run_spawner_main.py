"""Runs spawner_main.py from its byte code. Compiled as a script, that file would leave 0.7 MB more in the process.

After a package upgrade, a running daemon of 0.7.0 may start this file, so it must keep its name.
"""

import sys

if __name__ == "__main__":
    sys.path.append(__file__.rpartition("/")[0])
    sys.exit(__import__("spawner_main").main())
