"""Does the host leave addresses alone that it has not made itself?

nwamd(8) takes away each address that it does not know (nwamd_ncu_handle_if_state_event of illumos). On illumos it runs
where svc:/network/physical:nwam is enabled; on Solaris 11.4 under every profile but DefaultFixed (netadm(8)).
"""

import os

from sundog.kinds import Problem
from sundog.solaris import smf
from sundog.solaris.host import Host

NETADM = "/usr/sbin/netadm"
FIXED = "DefaultFixed"
NWAM = "svc:/network/physical:nwam"
LOOK_S = 30.0


def problems(host: Host) -> list[Problem]:
    if not os.path.exists(NETADM):
        seen = smf.states(host.run, NWAM).get(NWAM)
        if seen is None or seen.state == smf.DISABLED:
            return []
        return [
            Problem(
                f"{NWAM} runs on this host, which takes addresses away that it has not made",
                f"svcadm disable {NWAM}; svcadm enable svc:/network/physical:default",
            )
        ]
    done = host.run([NETADM, "list", "-p", "ncp"], timeout_s=LOOK_S)
    rows = [line.split() for line in done.out.splitlines()]
    active = [row[1] for row in rows if len(row) > 2 and row[0] == "ncp" and row[2] == "online" and row[1] != FIXED]
    return [
        Problem(
            f"network profile {name} is reactive: it takes addresses away that it has not made",
            f"netadm enable -p ncp {FIXED}, and configure this host's addresses by ipadm",
        )
        for name in active
    ]
