"""Checks that no reactive network profile will remove the cluster's addresses.

nwamd(8) removes every address that it did not configure (nwamd_ncu_handle_if_state_event of illumos). On illumos it
runs if svc:/network/physical:nwam is enabled, and on Solaris 11.4 under every profile but DefaultFixed (netadm(8)).
"""

import os

from sundog.kinds import Problem
from sundog.messages import msg
from sundog.platforms.problems import CodedProblem
from sundog.solaris import smf
from sundog.solaris.host import Host
from sundog.system.run import CommandFailed

NETADM = "/usr/sbin/netadm"
FIXED_PROFILE = "DefaultFixed"
NWAM = "svc:/network/physical:nwam"
QUERY_TIMEOUT_S = 30.0


def profile_problems(host: Host) -> list[Problem]:
    if not os.path.exists(NETADM):
        instance = smf.read_states(host.run, NWAM).get(NWAM)
        if instance is None or instance.state == smf.DISABLED:
            return []
        return [
            CodedProblem(
                "network-unusable",
                msg("{nwam} is enabled on this host, and removes addresses that it did not configure", nwam=NWAM),
                f"svcadm disable {NWAM}; svcadm enable svc:/network/physical:default",
            )
        ]
    result = host.run([NETADM, "list", "-p", "ncp"], timeout_s=QUERY_TIMEOUT_S)
    if result.timed_out:
        raise CommandFailed(result)
    rows = [line.split() for line in result.out.splitlines()]
    active = [
        row[1] for row in rows if len(row) > 2 and row[0] == "ncp" and row[2] == "online" and row[1] != FIXED_PROFILE
    ]
    return [
        CodedProblem(
            "network-unusable",
            msg("network profile {name} is reactive: it removes addresses that it did not configure", name=name),
            msg(
                "netadm enable -p ncp {fixed_profile}, and configure this host's addresses with ipadm",
                fixed_profile=FIXED_PROFILE,
            ),
        )
        for name in active
    ]
