"""Resource types: what a group is made of. Each file here is one (sundog/kinds.py); parts/ has what several share.

A type has `Params`, `start(host, p, permit)`, `stop(host, p)`, `probe(host, p) -> State` and `preflight(host, p,
known={}) -> list[Problem]`. All are idempotent: start of what is started is success. It may have

* `second_look(host, p) -> State`: another way to find out, for when `probe` cannot tell;
* `known(host, p) -> dict[str, str]`: what tells the thing from others of its name: "pool tank" -> its GUID;
* `holders(host, p) -> list[str]`: who would hold up a stop, one sentence each;
* `lost(host, p) -> str`: why neither it nor what is on it can stop before a reset of the host; "" if they can;
* `links_down(host, p) -> list[str]`: links that it is on and that are down, if its preflight lets that pass;
* `settles_s(p)`: so long after its start it may yet be about to come up;
* `can_die(p) -> bool`: SMF restarts its instance when its processes end, which counts against `recovery.restarts`;
* `stands_for(p) -> str`: the SMF instance of the host that has its processes;
* `newer_keys(p) -> list[str]`: what a version that does not know format 3 of the ledger cannot read of it;
* `lacks(p, files) -> list[Problem]`: what this host lacks for it, told from its configuration alone;
* `prerequisites(host, p, known, files) -> list[Problem]`: the part of `preflight` that also holds while the resource is
  active here by the previous configuration, or while its file is only in `files`. This and the next two check a change;
* `check_start(host, p, files)`: raises what `start` would refuse; asked where all that it needs is running;
* `conflicts(host, p) -> list[Problem]`: who outside the cluster has the thing, asked while no group has it;
* `leaves(p) -> Problem`: what stays when it is taken out of the configuration; `diff` and `apply` warn of it;
* `brings(host, p) -> dict[str, str]`: what its start would make here; the preflights of its group find it in `known`;
* `activity(host, p, known) -> Optional[Activity]`: is it active on this host, where its group does not run?
* `probe_command(p) -> str`: the operator's own command that `probe` runs; it answers the same question once trusted;

which change nothing, and

* `before_start(host, p)`: in its start method: prepare SMF for it;
* `came_up(host, p) -> bool`: after a boot: is it here, where no start has been? It tidies what the last crash left;
* `keep(host, p)`: after good looks: note with the group's data what its next host needs to know. One at a time, and
  without a time limit;
* `tidy(host, p)`: before each preflight of a standby: bring up to date what an earlier start has left here;
* `end(host, p, fmri)`: stop what SMF has given up; without it its processes are ended, then `stop` is called;
* `has_ended(host, p) -> bool`: in its stop method: has it stopped by itself?
* `stopped_within_s(p)`: all that a good stop takes;
* `in_smf(p)`: what its instance has besides its parameters: {"GROUP TYPE": {"PROPERTY": "TYPE: VALUE"}}.

Each may raise SundogError. What a type says of itself, and what holds for those that do not:
"""

from typing import Any

from sundog.errors import ConfigProblem
from sundog.kinds import Family

RESOURCES = Family(
    "sundog.resource",
    "resource",
    {
        "METHODS_S": (600, 600),  # SMF ends a start and a stop method after so long
        "STARTING": "starts",  # "pool tank starts"
        "STOPPING": "stops",
        "IN_CONTRACT": False,  # what it leaves running is in the contract of its instance, and SMF ends it
        "CARRIES": False,  # programs of what needs it may be on it
        "ASKS_ALONE": False,  # its probe asks a command of its own, which no other look shares
        "ON_NETWORK": False,  # it is looked at as soon as an address or a link of the host changes
        "CLUSTER_WIDE": False,  # its `activity` also counts on hosts that are not among its group's nodes
        "STOP_MAY_MISS": False,  # its stop leaves alone a copy that was made by hand
    },
)
module = RESOURCES.module
names = RESOURCES.names
parameters = RESOURCES.parameters
trait = RESOURCES.trait
hook = RESOURCES.hook


def by_hook(type_name: str, name: str, params: Any) -> Any:
    """What a hook that takes only the parameters returns; None if the type has none, or this version not that type."""
    try:
        found = hook(type_name, name)
    except ConfigProblem:
        return None
    return found(params) if found is not None else None
