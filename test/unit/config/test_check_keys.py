"""The keys for retries, timeouts and group restarts: where they are allowed, and that they need format 4."""

import pytest

from sundog import resource
from sundog.config.load import parse
from sundog.errors import SundogError

SOURCE = """
cluster: n1
mode: single
monitors:
  swap:
    type: swap
    {host}
groups:
  web:
    resources:
      data:
        type: zpool
        pool: tank
        watch:
          every: 10s
          {watch}
    monitors:
      page:
        type: tcp
        port: 80
        tries: 3
        {monitor}
"""


def load(**keys):
    source = SOURCE.format(**{"host": "", "watch": "", "monitor": "", **keys})
    return parse(source, name="cluster.yaml", types=resource.parameters(), files={})


def test_host_monitor_has_no_group_to_restart():
    with pytest.raises(SundogError, match="cannot act on a resource or group"):
        load(host="recovery: {restart_scope: group}")
