"""Lets resource types compare their parameters with what is installed on this host, for `sundog check`.

A parameter class takes part by defining `review()`, or `review_replica(spec, timing)` if it needs its group's
`ReplicaSpec`, or `review_as(type_name)` if several types share it. All may run commands. The daemons never do this,
because a configuration must load in the same way on every node.
"""

import os
from collections.abc import Iterator
from typing import NamedTuple

from sundog.config._resource_values import values_of_resource
from sundog.config.fields import Assignment
from sundog.config.model import Cluster
from sundog.config.schema_shapes import ParsedSection
from sundog.config.validation_errors import ERROR, Problem
from sundog.messages import msg


class ReviewFinding(NamedTuple):
    """A problem with a resource. `name` is that of the `Assignment` at fault, or ""."""

    name: str
    what: str
    remedy: str
    severity: str = ERROR


def is_solaris_host() -> bool:
    """Return whether this host runs Oracle Solaris, as solaris/os_release.py does, which this layer cannot import."""
    return os.uname().version.startswith("11.")


def review_resources(top: ParsedSection, cluster: Cluster, file: str) -> Iterator[Problem]:
    for group in cluster.groups.values():
        for resource in group.resources:
            if hasattr(resource.params, "review"):
                findings = resource.params.review()
            elif hasattr(resource.params, "review_replica"):
                findings = resource.params.review_replica(group.replica, cluster.timing)
            elif hasattr(resource.params, "review_as"):
                findings = resource.params.review_as(resource.type)
            else:
                continue
            section = top.record("groups").record(group.name).record("resources").record(resource.name)
            values = values_of_resource(group.name, resource.name, section)
            marks = {value.word.name: value.mark for value in values if isinstance(value.word, Assignment)}
            for finding in findings:
                text = msg("{group}.{resource}: {what}", group=group.name, resource=resource.name, what=finding.what)
                yield Problem(finding.severity, file, marks.get(finding.name, section.mark), text, finding.remedy)
