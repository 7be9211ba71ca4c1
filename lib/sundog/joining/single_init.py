"""Gives this host a configuration in single mode, unless it has one."""

import os
from typing import NamedTuple

from sundog.config.fields import BadValue, Name
from sundog.config.install import install
from sundog.config.load import validate_file
from sundog.config.model import Cluster
from sundog.config.validation_errors import ConfigError
from sundog.errors import SundogError
from sundog.joining.node_paths import LocalCoordinator, NodePaths
from sundog.messages import msg
from sundog.resource import parameters

TEMPLATE = """\
# Sundog on a single host. To change this file, export and edit a copy:
#   sundog export new; vi new/cluster.yaml; sundog apply new/cluster.yaml

cluster: "{name}"
mode: single

# A group is started, checked and restarted as a whole. 'sundog builder' offers every type of resource and monitor.
#groups:
#  web:
#    resources:
#      server: {{type: exec, start: /opt/web/start}}
#    monitors:
#      page: {{type: http, url: "http://127.0.0.1:8080/"}}

# Host monitors belong to no group.
#monitors:
#  root: {{type: root-disk}}

#alerts:
#  operator: {{type: command, run: /opt/web/page-operator}}
"""


class SingleConfig(NamedTuple):
    cluster: Cluster
    is_new: bool


def ensure_single_config(name: str | None, places: NodePaths, coordinator: LocalCoordinator) -> SingleConfig:
    """Load this host's configuration, or write a first one without groups. Raises ConfigError, SundogError."""
    is_new = not os.path.exists(places.file)
    if is_new:
        places.check_not_in_cluster(coordinator)
        install(TEMPLATE.format(name=name or _name_of_host()), {}, places.etc)
    reading = validate_file(places.file, parameters())
    if reading.cluster is None:
        raise ConfigError(reading.problems)
    if not reading.cluster.single:
        places.check_not_in_cluster(coordinator)  # raises, because the file exists
    if name not in (None, reading.cluster.name):
        raise SundogError(
            msg("this host is set up as {cluster} already: {file}", cluster=reading.cluster.name, file=places.file),
            msg("repeat the command without --name"),
        )
    return SingleConfig(reading.cluster, is_new)


def _name_of_host() -> str:
    try:
        return str(Name.parse(os.uname().nodename.split(".")[0]))
    except BadValue as error:
        raise SundogError(
            msg("the host name is not a valid node name: {what}", what=error.what), msg("choose one with --name")
        ) from None
