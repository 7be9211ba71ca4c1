"""The value types of the resource type ocf."""

import re

from sundog.config.application_fields import ApplicationPath
from sundog.config.fields import AbsPath, Assignment, Boolean, Field, Word, strangers
from sundog.messages import msg

OCF_ROOT = "/usr/lib/ocf"
_AGENT_NAME = re.compile(r"(?:ocf::?)?(\w[\w.+-]*):(\w[\w.+-]*)", re.ASCII)
#: Pacemaker's other classes of resources, and what replaces each.
_OTHER_CLASSES = {
    "lsb": "type: exec",
    "nagios": msg("a monitor of type command"),
    "service": "type: service",
    "stonith": msg("the section fence"),
    "systemd": "type: service",
    "upstart": "type: service",
}


class OcfAgentName(ApplicationPath):
    """A resource agent. Its parameters may refer to any storage of the group."""

    kind = msg("an OCF resource agent")
    example = msg("heartbeat:symlink or /opt/ocf/shop")
    is_incomplete = True

    @classmethod
    def objection(cls, text: str) -> str:
        if text.startswith("/"):
            return super().objection(text)
        prefix = text.partition(":")[0]
        if prefix in _OTHER_CLASSES:
            return msg(
                "{prefix} is another class of resource, for which Sundog has {alternative}",
                prefix=prefix,
                alternative=_OTHER_CLASSES[prefix],
            )
        name = _AGENT_NAME.fullmatch(text)
        return "" if name and name[1] != "ocf" else msg("it is neither PROVIDER:NAME nor an absolute path")

    @property
    def identity(self) -> str:
        """The agent's path."""
        name = _AGENT_NAME.fullmatch(self)
        return f"{OCF_ROOT}/resource.d/{name[1]}/{name[2]}" if name else super().identity


class OcfParameterName(Field):
    kind = msg("the name of an agent's parameter")
    example = "config_file"

    @classmethod
    def objection(cls, text: str) -> str:
        if text.startswith("CRM_meta_"):
            return msg("Sundog sets the meta attributes itself")
        return strangers(text, "_-") if text else msg("it is empty")


class OcfParameterValue(Field):
    """A value, which reaches the agent as it is written, even if YAML would read it as a boolean."""

    example = msg("text, a number or true")
    is_boolean = True

    @classmethod
    def objection(cls, text: str) -> str:
        return "" if text.isprintable() else msg("it contains a line break or another unprintable character")


class OcfParameter(Assignment):
    example = "port=873"
    name_type = OcfParameterName
    value_type = OcfParameterValue


class OcfSecret(Assignment):
    """A parameter, and the file that contains its value."""

    example = "password=/etc/sundog/shop"
    name_type = OcfParameterName
    value_type = AbsPath


class OcfInstanceName(Field):
    kind = msg("an instance name")
    example = "shop-db"

    @classmethod
    def objection(cls, text: str) -> str:
        return strangers(text, "-_.") if text else msg("it is empty")


class OcfShell(AbsPath):
    example = "/usr/bin/ksh"


class OcfCheckDepth(int):
    bounds = (0, 100)


class OcfValidation(Word):
    allowed = ("all", "meta-data", "none")


class OcfPromotable(Word):
    kind = msg("a supported value")
    allowed = ("false",)
    is_boolean = True

    @classmethod
    def parse(cls, text: str) -> "OcfPromotable":
        return super().parse(str(Boolean.parse(text)))

    @classmethod
    def objection(cls, text: str) -> str:
        return (
            "" if text == "false" else msg("a resource runs on one node at a time, so there are no promotable clones")
        )
