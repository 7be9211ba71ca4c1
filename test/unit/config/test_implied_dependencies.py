"""Warnings of `sundog check` about missing dependencies of zones and commands, and the validation of a
zone's address.
"""

import pytest

from sundog.config.load import ValidationResult, validate
from sundog.config.validation_errors import RISK, WARNING
from sundog.resource import parameters
from unit.two_nodes import TWO

POOL = "type: zpool, pool: zp1"
NIC = "type: vnic, vnic: app0, over: net0"
DISK = "type: filesystem, device: /dev/dsk/c0t1d0s0, mountpoint: /u"
ZONE = "type: zone, zone: web1, config: web1.cfg"
NET = "add net; set physical=app0; set allowed-address={}; end\n"


def read(file: str, *groups: str, in_force: bool = False) -> ValidationResult:
    text = (
        TWO
        + "groups:\n"
        + "".join(
            f"  g{number}: {{nodes: [n1, n2], resources: {{{resources}}}}}\n" for number, resources in enumerate(groups)
        )
    )
    return validate(text, name="c.yaml", types=parameters(), fetch=lambda name: f"create -b\n{file}", in_force=in_force)


def warnings(file: str, *groups: str, in_force: bool = False) -> list[str]:
    found = read(file, *groups, in_force=in_force)
    said = [one for one in found.problems if one.severity != RISK and " g" in str(one)]
    assert found.cluster is not None and all(one.severity == WARNING for one in said), found.problems
    return [f"{one} {one.remedy}" for one in said]


@pytest.mark.parametrize(
    ("base", "upper", "file", "named"),
    [
        (POOL, ZONE, "set zonepath=/zp1/web1", "/zp1/web1"),
        (POOL, ZONE, 'set zonepath="/zp1/%{zonename}/"', "/zp1/%{zonename}"),
        (DISK, ZONE, "set zonepath=/u/web1", "/u/web1"),
        (DISK, ZONE, "add fs; set dir=/a; set special=/u/a; set type=lofs; add options [ro]; end", "/u/a"),
        (POOL, ZONE, "add dataset; set name=zp1/a/b; end", "zp1/a/b"),
        (POOL, ZONE, "add device; set match=/dev/zvol/rdsk/zp1/disk; end", "zp1/disk"),
        (NIC, ZONE, "add net; set physical=app0; end", "app0"),
        (DISK, "type: exec, start: /u/bin/srv", "", "/u/bin/srv"),
        (POOL, "type: exec, start: '/zp1/srv&', stop: /zp1/stop", "", "/zp1/srv"),
        (POOL, "type: exec, start: /usr/bin/srv -c /zp1/conf", "", "an argument"),
        (DISK, "type: exec, start: /usr/bin/srv --home=/u", "", "an argument"),
    ],
)
def test_zone_or_command_must_depend_on_its_storage(base: str, upper: str, file: str, named: str) -> None:
    (said,) = warnings(file, f"a: {{{base}}}, b: {{{upper}}}")
    assert named in said and "of g0.b is on g0.a" in said and said.endswith("add a to its needs")
    assert warnings(file, f"a: {{{base}}}, b: {{{upper}, needs: [a]}}") == []
    between = "c: {type: exec, start: /opt/c, needs: [a]}"
    assert warnings(file, f"a: {{{base}}}, {between}, b: {{{upper}, needs: [c]}}") == []


def test_each_missing_dependency_of_a_zone_is_reported() -> None:
    file = "set zonepath=/zp1/web1\n" + NET.format("10.0.0.9/24")
    assert len(warnings(file, f"a: {{{POOL}}}, nic: {{{NIC}}}, b: {{{ZONE}}}")) == 2
    assert "put both into one group" in warnings(file, f"a: {{{POOL}}}", f"b: {{{ZONE}}}")[0]


@pytest.mark.parametrize("command", ["/usr/bin/srv", "/u2/srv", "/u/../opt/srv", "/opt/srv http://u/u", "/opt/u/srv u"])
def test_similar_path_implies_no_dependency(command: str) -> None:
    assert warnings("", f"a: {{{DISK}}}, b: {{type: exec, start: '{command}'}}") == []


def test_argument_may_refer_to_a_dependent_or_to_another_group() -> None:
    command = "b: {type: exec, start: /opt/prepare /u}"
    assert warnings("", f"a: {{{DISK}, needs: [b]}}, {command}") == warnings("", f"a: {{{DISK}}}", command) == []


@pytest.mark.parametrize("command", ["/u/srv hush", "/opt/srv /u/hush"])
def test_the_arguments_of_a_command_are_never_shown(command: str) -> None:
    (said,) = warnings("", f"a: {{{DISK}}}, b: {{type: exec, start: {command}}}")
    assert "hush" not in said


@pytest.mark.parametrize(
    ("file", "warned"),
    [
        (NET.format("10.0.0.8/24"), True),
        (NET.format("10.0.0.8/24") + NET.format("fd00::9/64"), True),
        (NET.format("10.0.0.9/24"), False),
        (NET.format("10.0.0.9"), False),
        (NET.format("10.0.0.0/24"), False),
        (NET.format('"10.0.0.8/24, 10.0.0.9/24"'), False),
        (NET.format("shop.example.com"), False),
        (NET.format("10.0.0.8/24") + "add net; set physical=free0; end", False),
        ("set ip-type=exclusive", False),
    ],
)
def test_zone_address_must_be_allowed_by_the_zone_file(file: str, warned: bool) -> None:
    address = "ip: {type: floating-ip, address: 10.0.0.9/24, zone: web1, needs: [z]}"
    said = warnings(file, f"z: {{{ZONE}}}, {address}", in_force=True)
    assert (read(file, f"z: {{{ZONE}}}, {address}").cluster is None) is warned
    assert len(said) == warned and all("allowed-address" in one and "10.0.0.8" in one for one in said)
