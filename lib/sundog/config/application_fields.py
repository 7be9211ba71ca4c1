"""The value types and the common keys of the application resource types."""

from typing import Annotated, ClassVar

from sundog.config.fields import AbsPath, Duration, Field, Fmri, ZoneName, strangers
from sundog.messages import msg


class ApplicationZone(ZoneName):
    """The zone in which an application runs. The name is not exclusive here, because the zone is another resource."""

    exclusive = ""
    platform = "solaris"


class ApplicationValue(Field):
    """A value that says which server an application resource manages."""

    #: What the value is, if only one resource may have it in each zone; otherwise empty.
    unique_in_zone: ClassVar[str] = ""


class ZoneFmri(ApplicationValue, Fmri):
    """An SMF instance of a zone. Other zones and the host may have one of the same name."""

    exclusive = ""
    unique_in_zone = msg("service")


class ApplicationPath(ApplicationValue, AbsPath):
    """A path that an application uses, as its zone sees it. The resource depends on the storage of that path."""

    #: True if the application's other files may be on any storage of the group.
    is_incomplete: ClassVar[bool] = False

    @property
    def identity(self) -> str:
        return "/" + "/".join(part for part in self.split("/") if part not in ("", "."))


class DataDirectory(ApplicationPath):
    example = "/shop/db"
    unique_in_zone = msg("data directory")


class ProgramDirectory(ApplicationPath):
    example = "/opt/local/bin"


class WebServerConfig(ApplicationPath):
    example = "/shop/web/server.conf"
    is_incomplete = True
    unique_in_zone = msg("configuration file")


class ApplicationUser(Field):
    """A user of the host, or of the application's zone."""

    kind = msg("the name of a user")
    example = "postgres"

    @classmethod
    def objection(cls, text: str) -> str:
        return msg("it is empty or begins with '-'") if text[:1] in ("", "-") else strangers(text, "-_.")


class ApplicationTimeout(Duration):
    kind = msg("a timeout")
    example = msg("30s or 5m, from 1s to 12h")
    least_s = 1.0
    most_s = 12 * 3600.0


ZoneKey = Annotated[
    ApplicationZone | None, msg("the zone in which it runs, a resource of the same group"), msg("the global zone")
]
StartTimeoutKey = Annotated[ApplicationTimeout, msg("the time for which a start may make no progress")]
StopTimeoutKey = Annotated[ApplicationTimeout, msg("the time after which a stop kills the remaining processes")]
