"""The keys for retries, timeouts and group restarts: where they are allowed, and that they need format 4."""

from types import SimpleNamespace

import pytest

from sundog import resource
from sundog.config.load import parse
from sundog.core.ledger import formats
from sundog.daemon.config.version_compatibility import check_readable_by_all_nodes
from sundog.errors import ConfigProblem, SundogError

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


@pytest.mark.parametrize(
    ("place", "key"),
    [
        *(
            (place, key)
            for place in ("host", "watch", "monitor")
            for key in ("retry_every: 5s", "on_timeout: warn", "on_timeout: confirm")
        ),
        ("watch", "tries: 2"),
        ("watch", "tries: 3"),
        ("monitor", "recovery: {restart_scope: group}"),
        ("monitor", "recovery: {restart_scope: resource}"),
    ],
)
def test_key_needs_format_4_even_with_its_default_value(place, key):
    check_readable_by_all_nodes(load(**{place: f"# {key}"}), SimpleNamespace(format=formats.THIRD))
    check_readable_by_all_nodes(load(**{place: key}), SimpleNamespace(format=formats.FOURTH))
    with pytest.raises(ConfigProblem):
        check_readable_by_all_nodes(load(**{place: key}), SimpleNamespace(format=formats.THIRD))


def test_host_monitor_has_no_group_to_restart():
    with pytest.raises(SundogError, match="cannot act on a resource or group"):
        load(host="recovery: {restart_scope: group}")


def test_new_key_of_a_monitor_type_needs_format_4():
    text = SOURCE.format(host="", watch="", monitor="starting_is_bad: false")
    text = text.replace("type: tcp", "type: postgresql\n        user: shop")
    cluster = parse(text, name="c", types=resource.parameters(), files={})
    with pytest.raises(ConfigProblem, match="starting_is_bad"):
        check_readable_by_all_nodes(cluster, SimpleNamespace(format=formats.THIRD))
