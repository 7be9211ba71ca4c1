"""project(5): finds a user's default project (getdefaultproj), and the only resource control that has an effect in the
lab.
"""

from __future__ import annotations

import re
from typing import NamedTuple

from sunlab.rbac import records
from sunlab.rbac.files import read_lines

FILE = "/etc/project"
DESCRIPTORS = "process.max-file-descriptor"


class Project(NamedTuple):
    name: str
    attributes: records.Attributes
    number: str


def load() -> dict[str, Project]:
    return {
        parts[0]: Project(parts[0], records.parse_attributes(parts[5]), parts[1])
        for parts in records.split_fields(read_lines(FILE), 6)
    }


def find_default_project(user: str, group: str, assigned: str) -> Project | None:
    """Return the user's default project, or None. `assigned` is the project that user_attr names, or ""."""
    projects = load()
    return next(
        (projects[name] for name in (assigned, f"user.{user}", f"group.{group}", "default") if name in projects), None
    )


def descriptor_limits(project: Project) -> tuple[int, int]:
    """Return the soft (basic) and hard (privileged) descriptor limits. A limit that the project does not set is 0."""
    values = dict(re.findall(r"\((basic|priv)\w*,(\d+),deny\)", project.attributes.get(DESCRIPTORS, "")))
    return int(values.get("basic", 0)), int(values.get("priv", 0))
