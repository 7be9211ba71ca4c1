"""The keys of what is encrypted in a pool (zfs load-key, illumos). An import loads none, and says nothing of that.

One that is in a file must be so on each host; one that is given by hand is not given at a start.
"""

import os
from typing import Iterator, Mapping

from sundog.kinds import Problem
from sundog.resource.parts import programs, zoneneeds
from sundog.solaris.host import Host
from sundog.solaris.log import log
from sundog.solaris.storage import zfs, zpool

FILE = "file://"


def thing(pool: str) -> str:
    """Their files among what is known of a group: as programs, they are to be on each host."""
    return programs.thing(f"keys of pool {pool}")


def load(host: Host, pool: str) -> bool:
    """Load those that are in files; was there one? Raises CommandFailed."""
    lacking = [one for one in zfs.keys(host.run, pool) if one.status == "unavailable" and one.place != "none"]
    for one in lacking:
        if one.place == "prompt":
            log(f"sundog: {one.name} stays locked, as its key is given by hand: zfs load-key {one.name}; zfs mount -a")
        else:
            zfs.load_key(host.run, one)
    return any(one.place != "prompt" for one in lacking)


def told(host: Host, pool: str) -> dict[str, str]:
    """Where the host itself has those that are in files, if anything in its pool is encrypted. Raises CommandFailed."""
    if not zpool.encrypts(host.run, pool):
        return {}
    places = [one.place[len(FILE) :] for one in zfs.keys(host.run, pool) if one.place.startswith(FILE)]
    own = zoneneeds.own(host, list(dict.fromkeys(places)))
    return {thing(pool): " ".join(place for place in own if " " not in place)}


def problems(pool: str, known: Mapping[str, str]) -> Iterator[Problem]:
    """Those that this host lacks."""
    for place in known.get(thing(pool), "").split():
        if not os.path.exists(place):
            yield Problem(
                f"this host has no {place}, a key of what is encrypted in pool {pool}",
                "copy it from the host that has the pool, for root alone",
            )
