"""The key `critical` of a resource."""

import pytest

from sundog.config.diff import diff
from sundog.config.load import ValidationResult, validate
from sundog.config.validation_errors import ERROR, WARNING
from sundog.resource import parameters

TEXT = """
cluster: shop
nodes: {{n1: {{addresses: [10.0.0.1]}}}}
links: {{lan: {{type: lan, network: 10.0.0.0/24}}}}
groups:
  web:
    nodes: [n1]
    resources:
      login: {{type: service, fmri: "svc:/site/login:default"{login}}}
      data: {{type: zpool, pool: tank, needs: [login]{data}}}
      wiki: {{type: zone, zone: wiki, config: wiki.cfg, needs: [data]{wiki}}}
      httpd: {{type: service, fmri: "svc:/site/httpd:default", zone: wiki, needs: [wiki]{httpd}}}
      cache: {{type: service, fmri: "svc:/site/cache:default"{cache}}}
      shop: {{type: service, fmri: "svc:/site/shop:default", needs: [cache]{shop}}}
"""
ZONE = "create -b\nset zonepath=/tank/wiki\n"
NAMES = ("login", "data", "wiki", "httpd", "cache", "shop")


def read(**values: str) -> ValidationResult:
    keys = {name: f", critical: {values[name]}" if name in values else "" for name in NAMES}
    return validate(TEXT.format(**keys), name="cluster.yaml", types=parameters(), fetch=lambda name: ZONE)


def not_critical(reading: ValidationResult) -> list[str]:
    return [resource.name for resource in reading.cluster.groups["web"].resources if not resource.critical]


def new_problems(reading: ValidationResult) -> list[str]:
    return [problem.severity for problem in reading.problems if "critical" in str(problem)]


def test_resources_are_critical_by_default():
    assert not_critical(read()) == []


def test_key_on_a_zone_covers_its_contents():
    reading = read(wiki="false")
    assert (not_critical(reading), new_problems(reading)) == (["wiki", "httpd"], [])


def test_application_that_inherits_from_another_gets_a_warning():
    reading = read(cache="no")
    assert (not_critical(reading), new_problems(reading)) == (["cache", "shop"], [WARNING])
    assert new_problems(read(cache="false", shop="false")) == []


@pytest.mark.parametrize(
    "values", [{"data": "false"}, {"login": "false"}, {"wiki": "false", "httpd": "true"}, {"shop": "maybe"}]
)
def test_contradictions_are_refused(values):
    assert ERROR in new_problems(read(**values))


def test_change_restarts_nothing():
    change = diff(read().cluster, read(wiki="false").cluster)
    assert (change.changed, change.live) == ((), ("watch",))
