"""netadm(8) of Solaris 11.4: shows and sets the active network profile.

Under the profile Automatic, addresses that ipadm creates are removed again.
"""

from __future__ import annotations

import sys

from sunlab.net import profile
from sunlab.net.command_line import NetCommandError, NetUsageError, parse_options


def main(argv: list[str]) -> int:
    try:
        opts, names = parse_options(argv[1:], "p", "x")
        if argv[:1] == ["list"] and opts == {"p": "ncp"} and not names:
            active = profile.active()
            sys.stdout.write(
                "TYPE        PROFILE        STATE\n"
                + "".join(
                    f"ncp         {name:<14} {'online' if name == active else 'disabled'}\n" for name in profile.NAMES
                )
            )
        elif argv[:1] == ["enable"] and opts == {"p": "ncp"} and len(names) == 1 and names[0] in profile.NAMES:
            profile.enable(names[0])
            sys.stdout.write(f"Enabling ncp '{names[0]}'\n")
        else:
            raise NetCommandError("sunlab: only list -p ncp and enable -p ncp: the rest is not modelled in this lab")
    except (NetCommandError, NetUsageError) as refused:
        sys.stderr.write(f"netadm: {refused}\n")
        return 1
    return 0
