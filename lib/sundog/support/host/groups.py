"""Which groups could not come to this host now? By what a node asks itself twice a minute, without a cluster."""

import os
from dataclasses import replace

from sundog.config.fields import FileName
from sundog.config.model import Cluster, Resource
from sundog.kinds import CARRIED
from sundog.solaris.host import Host


def refused(cluster: Cluster, name: str, host: Host) -> list[str]:
    """Those that this host, `name`, could not take, each with the reasons. Raises CommandFailed."""
    from sundog.resource.parts.instances import running
    from sundog.resource.parts.preflight import once, problems_of

    here = running(host.run)
    looks = Host(once(host.run))
    asked = [
        replace(group, resources=tuple(filter(laid_out, group.resources)))
        for group in cluster.groups.values()
        if name in group.nodes and group.name not in here
    ]
    found = {group.name: [f"{one}: {text}" for one, text in problems_of(looks, group)] for group in asked}
    return [
        f"group {group} could not come here now: {'; '.join(problems)}" for group, problems in found.items() if problems
    ]


def laid_out(one: Resource) -> bool:
    """Has this host the files that it names? It gets them when its coordinator starts with this configuration."""
    return all(os.path.exists(f"{CARRIED}/{word}") for word in one.words if isinstance(word, FileName))
