"""Checks that no reactive network profile will remove the cluster's addresses.

nwamd(8) removes every address that it did not configure (nwamd_ncu_handle_if_state_event of illumos). It runs if
svc:/network/physical:nwam is enabled. Solaris 11.4 has neither that instance nor reactive profiles (netadm(8)).
"""

from sundog._cautions import after_drain
from sundog.kinds import Problem
from sundog.messages import msg
from sundog.platforms.problems import CodedProblem
from sundog.solaris import smf
from sundog.solaris.host import Host

NWAM = "svc:/network/physical:nwam"


def profile_problems(host: Host) -> list[Problem]:
    instance = smf.read_states(host.run, NWAM).get(NWAM)
    if instance is None or instance.state == smf.DISABLED:
        return []
    return [
        CodedProblem(
            "network-unusable",
            msg("{nwam} is enabled on this host, and removes addresses that it did not configure", nwam=NWAM),
            after_drain(f"svcadm disable {NWAM}; svcadm enable svc:/network/physical:default"),
        )
    ]
