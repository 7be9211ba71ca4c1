"""A password in the configuration is a warning, and a secret file that would be distributed is an error."""

import pytest

from sundog.config.load import ValidationResult, validate
from sundog.errors import ConfigProblem
from sundog.method_args import parse_args
from sundog.resource import parameters

SHOP = """\
cluster: shop
nodes:
  n1: {{addresses: [10.0.0.1]}}
  n2: {{addresses: [10.0.0.2]}}
links: {{lan1: {{type: lan, network: 10.0.0.0/24}}}}
fence:
  n1: [{{type: ipmi, address: 10.9.0.1, user: sundog, password_file: /etc/sundog/bmc}}]
groups:
  web:
    nodes: [n1, n2]
    resources:
      zone: {{type: zone, zone: web1, config: {file}}}
      app: {{type: exec, start: '{command}'}}
"""


def read(file: str = "zones/web1.cfg", command: str = "/opt/app/start") -> ValidationResult:
    return validate(
        SHOP.format(file=file, command=command),
        name="cluster.yaml",
        types=parameters(),
        fetch=lambda name: "create -b\n",
    )


@pytest.mark.parametrize(
    "command",
    [
        "/usr/bin/env PGPASSWORD=sesame /opt/pg/start",
        "/opt/app/start --password sesame",
        "/opt/app/start --db-password=sesame",
        "/opt/app/start -passwd sesame &",
        "/opt/app/start postgres://shop:sesame@db/shop",
        "/opt/app/start api_key=0a1b",
    ],
)
def test_a_password_in_a_command_is_warned_of_and_not_repeated(command: str) -> None:
    said = [str(one) for one in read(command=command).problems if "password" in one.text]
    assert len(said) == 1 and "warning: web.app: a command seems to contain a password" in said[0]
    assert "mode 0600" in said[0] and "sesame" not in said[0]


@pytest.mark.parametrize(
    "command",
    [
        "/opt/app/start --password-file /etc/sundog/app",
        "/opt/app/start --password $(cat /etc/sundog/app)",
        "/opt/app/start --password=/etc/sundog/app",
        "/usr/bin/passwd -l shop",
        "/opt/app/start -passin file:/etc/sundog/app",
        "/opt/app/start http://db:8080/shop",
        "/opt/app/start --password --quiet",
        "/opt/token/start",
    ],
)
def test_command_that_refers_to_a_password_indirectly_is_accepted(command: str) -> None:
    assert [one for one in read(command=command).problems if "password" in one.text] == []


def test_errors_never_quote_command_arguments() -> None:
    """Other nodes write these errors to their journals."""
    said = [str(one) for one in read(command="start --password sesame").problems if one.severity == "error"]
    assert "'start …' is not a command: it does not begin with an absolute path" in said[0] and "sesame" not in said[0]
    for word in ("sesame", "start=sesame%zz"):
        with pytest.raises(ConfigProblem) as refused:
            parse_args([word])
        assert "sesame" not in str(refused.value)


def test_distributed_file_cannot_also_be_a_local_secret() -> None:
    said = [str(one) for one in read(file="bmc").problems if "is copied to" in one.text]
    assert said == [
        "cluster.yaml:12:46: error: web.zone: 'bmc' is copied to every node, but line 7 uses /etc/sundog/bmc as a "
        "local file of each host; rename one of the files"
    ]
    assert not [one for one in read().problems if "is copied to" in one.text]
