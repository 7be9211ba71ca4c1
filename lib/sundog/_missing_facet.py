"""The error that names an optional part which this host lacks (_facets.py)."""

import os

from sundog.errors import ConfigProblem
from sundog.messages import msg


class MissingFacet(ConfigProblem, ModuleNotFoundError):
    """A library that merely tries an import takes this as the ModuleNotFoundError that it expects."""

    code = "part-missing"

    def __init__(self, facet: str) -> None:
        super().__init__(
            msg("the optional part {facet} is not installed on {host}", facet=facet, host=os.uname().nodename),
            msg(
                "to add it, run '{command}' there, with '-I -g FILE' before the name if Sundog came from a file",
                command=f"pkg change-facet {facet}=true",
            ),
            fields={"facet": facet},
        )
