"""A standby's datalinks and a guest's files are compared with the owner's by their properties."""

import pytest

from sundog.resource import vnic
from sundog.resource.parts._zone import zone_requirements
from sundog.resource.parts._zone.zone_file import ZoneFile, host_paths
from sundog.solaris.zone.zones import Zone
from unit.scripted import host

PUBLIC = "10.0.0.1/24"
PRIVATE = "192.168.7.1/24"
ZONE = "create -b\nset brand=lx\nset ip-type=exclusive\nadd net; set physical=mail0; %s end\n"
MAC = "2:8:20:1:2:3"
TWO_PORTS = {"net0": {"address": PUBLIC}, "net1": {"address": PRIVATE}}
SWAPPED = {"net0": {"address": PRIVATE}, "net1": {"address": PUBLIC}}
BARE = {"net0": {}, "net1": {}}
AGGREGATED = {**BARE, "aggr0": {"class": "aggr", "over": "net0,net1", "address": PUBLIC}}
STUB = {"stub0": {"class": "etherstub", "mtu": 9000}}
UNFIT = "unfit"
WARNING = "warning"


def make_host(links, **more):
    def answer(lines):
        return 0, "".join(f"{line}\n" for line in lines), ""

    def select(link_class):
        return [(name, one) for name, one in links.items() if one.get("class") == link_class]

    def describe_mac(one):
        return ("fixed:" if "mac" in one else "random:") + one.get("mac", f"2:8:20:9:9:{len(links)}").replace(
            ":", "\\:"
        )

    rows = [(name, one.get("class", "phys"), one.get("mtu", 1500), one.get("over", "")) for name, one in links.items()]
    here, script = host(mount=(0, "", ""), ipadm=(0, "", ""))
    script.answers.update(
        {
            "dladm show-link -p -o link": answer(links),
            "dladm show-link -p -o link,class,mtu,over": answer(":".join(map(str, row)) for row in rows),
            "dladm show-link -p -o link,class,state,over": answer(f"{row[0]}:{row[1]}:up:{row[3]}" for row in rows),
            "dladm show-vnic": answer(
                f"{name}:{one.get('vid', 0)}:{describe_mac(one)}" for name, one in select("vnic")
            ),
            "dladm show-vlan": answer(f"{name}:{one['vid']}" for name, one in select("vlan")),
            "dladm show-aggr": answer(f"{name}:L4:active" for name, _ in select("aggr")),
            "dladm show-linkprop": answer([f"protection:{links.get('mail0', {}).get('protection', '?')}"]),
            "ipadm show-addr": answer(
                f"{name}/v4:static:ok:{one['address']}" for name, one in links.items() if "address" in one
            ),
            **more,
        }
    )
    return here


def with_vnic(links, over, **properties):
    return {**links, "mail0": {"class": "vnic", "over": over, **properties}}


@pytest.fixture(autouse=True)
def all_paths_are_local(monkeypatch):
    monkeypatch.setattr(zone_requirements, "local_paths", lambda host, paths: paths)


def record(links, text):
    return {"zone mail": zone_requirements.describe_requirements(make_host(links), Zone("running", "/p/z", "lx"), text)}


def compare(owner, standby, text=ZONE % "", **more):
    return list(zone_requirements.requirement_problems(make_host(standby, **more), "mail", record(owner, text), text))


def judge(problems):
    return [UNFIT if problem.is_doubtful else WARNING if problem.is_latent else "error" for problem in problems]


TAGGED = {**BARE, "vlan12": {"class": "vlan", "over": "net0", "vid": 12, "address": PUBLIC}}


@pytest.mark.parametrize(
    "owner, standby",
    [
        (with_vnic(TWO_PORTS, "net0"), with_vnic({**TWO_PORTS, "net2": {}}, "net0")),  # other random MAC addresses
        (with_vnic(TWO_PORTS, "net0", vid=12), with_vnic(SWAPPED, "net1", vid=12)),
        (with_vnic(TWO_PORTS, "net0"), with_vnic(AGGREGATED, "aggr0")),
        (with_vnic(AGGREGATED, "aggr0"), with_vnic(TWO_PORTS, "net0")),
        (with_vnic(BARE, "net0"), with_vnic({**BARE, "aggr0": {"class": "aggr", "over": "net0 net1"}}, "aggr0")),
        (with_vnic(BARE, "net0"), with_vnic({"igb0": {}}, "igb0")),
        (with_vnic(TWO_PORTS, "net0"), with_vnic(TAGGED, "net0", vid=12)),  # an access port and a trunk
        (with_vnic(TWO_PORTS, "net0", vid=12), with_vnic({"net0": {"address": "10.9.0.1/24"}}, "net0", vid=99)),
    ],
)
def test_hosts_that_are_only_built_differently_cause_no_alarm(owner, standby):
    assert compare(owner, standby) == []


@pytest.mark.parametrize(
    "owner, standby, verdict, options",
    [
        (with_vnic(TWO_PORTS, "net0"), with_vnic(TWO_PORTS, "net1"), UNFIT, "-l net0"),
        (with_vnic(TWO_PORTS, "net0"), with_vnic(SWAPPED, "net0"), UNFIT, "-l net1"),
        (
            with_vnic(TWO_PORTS, "net0", vid=12, mac=MAC),
            with_vnic(AGGREGATED, "aggr0"),
            UNFIT,
            f"-l aggr0 -v 12 -m {MAC}",
        ),
        (with_vnic(BARE, "net0", vid=12), with_vnic(BARE, "net0", vid=21), UNFIT, "-l net0 -v 12"),
        (with_vnic(TWO_PORTS, "net0"), with_vnic(TAGGED, "net0"), UNFIT, "-l net0 -v 12"),
        (with_vnic(BARE, "net0"), with_vnic({**BARE, **STUB}, "stub0"), UNFIT, "-l net0"),
        (with_vnic(BARE, "net0"), with_vnic(BARE, "net1"), WARNING, "-l net0"),
        (with_vnic(TWO_PORTS, "net0"), with_vnic({**TWO_PORTS, "net2": {}}, "net2"), WARNING, "-l net0"),
        (with_vnic(TWO_PORTS, "net0", mtu=1400), with_vnic(SWAPPED, "net1"), WARNING, "-l net1 -p mtu=1400"),
        (with_vnic(BARE, "net0", mac=MAC), with_vnic(BARE, "net0"), WARNING, f"-l net0 -m {MAC}"),
        (with_vnic(BARE, "net0"), with_vnic(BARE, "net0", protection="ip-nospoof"), WARNING, "-l net0"),
    ],
)
def test_vnic_that_differs_is_reported_with_the_command_that_replaces_it(owner, standby, verdict, options):
    problems = compare(owner, standby)
    assert judge(problems) == [verdict]
    assert problems[0].remedy == f"dladm delete-vnic mail0 && dladm create-vnic {options} mail0"


@pytest.mark.parametrize(
    "owner, command",
    [
        (
            with_vnic({"net0": {"address": PUBLIC, "mtu": 9000}}, "net0", vid=12, mac=MAC, mtu=9000),
            f"dladm set-linkprop -p mtu=9000 net1 && dladm create-vnic -l net1 -v 12 -m {MAC} -p mtu=9000 mail0",
        ),
        (with_vnic(STUB, "stub0"), "dladm create-etherstub stub0 && dladm create-vnic -l stub0 -p mtu=1500 mail0"),
        ({**TWO_PORTS, "mail0": {"class": "vlan", "over": "net0", "vid": 7}}, "dladm create-vlan -l net1 -v 7 mail0"),
        ({"mail0": {"class": "aggr", "over": "net2,net3"}}, "dladm create-aggr -P L4 -L active -l net2 -l net3 mail0"),
    ],
)
def test_missing_link_is_reported_with_the_command_that_creates_it(owner, command):
    assert [(problem.code, problem.remedy) for problem in compare(owner, SWAPPED)] == [("link-missing", command)]


@pytest.mark.parametrize(("id_setting", "missing"), [("set id=1;", []), ("set id=2;", ["net2"]), ("", [])])
def test_token_id_of_solaris_stands_for_the_id_of_the_interface(id_setting, missing):
    text = f"create -b\nset ip-type=exclusive\nadd net; set physical=net%{{id}}; {id_setting} end\n"
    problems = list(zone_requirements.missing_link_problems(make_host(BARE), "mail", ZoneFile.links(text)))
    assert [problem.remedy.split()[-1] for problem in problems] == missing


def test_lower_link_of_a_vnic_that_the_brand_or_the_group_creates_is_compared():
    text = ZONE % "set global-nic=net0;"
    assert judge(compare(TWO_PORTS, SWAPPED, text)) == [UNFIT]
    assert compare(TWO_PORTS, TWO_PORTS, text) == []
    params = vnic.Params("shop0", "net0")
    known = vnic.read_identities(make_host(TWO_PORTS), params)
    assert judge(vnic.preflight(make_host(SWAPPED), params, known)) == [UNFIT]
    assert vnic.preflight(make_host(TWO_PORTS), params, known) == []


def test_vnic_with_the_address_of_its_host_keeps_its_own_mac_address_and_protection():
    text = "create -b\nset ip-type=shared\nadd net; set physical=mail0; set address=10.9.0.9/24; end\n"
    owner = with_vnic(BARE, "net0", mac=MAC, address=PUBLIC, protection="ip-nospoof")
    assert compare(owner, with_vnic(BARE, "net0", mac="2:8:20:4:5:6", address="10.0.0.2/24"), text) == []
    assert [problem.remedy for problem in compare(owner, BARE, text)] == ["dladm create-vnic -l net0 mail0"]


@pytest.mark.parametrize("owner", [TWO_PORTS, BARE])
@pytest.mark.parametrize("address", [{}, {"address": PUBLIC}])
def test_port_of_an_aggregation_takes_no_vnic(owner, address):
    standby = {**BARE, "aggr0": {"class": "aggr", "over": "net0,net1", **address}}
    (problem,) = compare(owner, standby, ZONE % "set global-nic=net0;")
    assert judge([problem]) == ["error"] and "aggr0" in problem.what


def test_address_of_the_zone_acquits_a_standby_if_the_owner_is_wrong():
    text = ZONE % "set allowed-address=10.0.0.9/24;"
    assert compare(with_vnic(TWO_PORTS, "net1"), with_vnic(TWO_PORTS, "net0"), text) == []


def test_failed_query_is_a_warning_and_makes_no_standby_unfit():
    failure = {"dladm show-vnic": (1, "", "dladm: unknown output field\n")}
    [problem] = compare(with_vnic(TWO_PORTS, "net0"), with_vnic(TWO_PORTS, "net1"), **failure)
    assert problem.code == "not-checked" and problem.is_latent and not problem.is_doubtful


@pytest.mark.parametrize("vid, differences", [(0, 0), (7, 1)])
def test_vlan_is_read_from_the_column_of_solaris(vid, differences):
    answers = {
        "dladm show-vnic -p -o link,vid,macaddrtype,macaddress": (1, "", "dladm: unknown output field\n"),
        "dladm show-vnic -p -o link,ids,macaddrtype,macaddress": (0, f"mail0:VID\\:{vid}:random:2\n", ""),
    }
    problems = compare(with_vnic(TWO_PORTS, "net0"), with_vnic(TWO_PORTS, "net0"), **answers)
    assert [problem.code for problem in problems] == ["link-differs"] * differences


def test_files_in_the_attributes_of_a_guest_are_compared(tmp_path):
    def check():
        problems = list(zone_requirements.requirement_problems(make_host({}), "mail", known, text))
        return list(zip([problem.code for problem in problems], judge(problems)))

    key = tmp_path / "my key"
    password = tmp_path / "vnc"
    attributes = {"sshkey": key, "vnc": f"on,password={password},wait", "password": "/literal", "cloud-init": "on"}
    text = "create -t bhyve\n" + "".join(
        f'add attr; set name={name}; set type=string; set value="{value}"; end\n' for name, value in attributes.items()
    )
    assert host_paths(text) == ["/literal", str(key), str(password)]
    assert ZoneFile.paths(text) == []  # new dependencies would differ between the releases of a mixed cluster
    key.write_text("ssh-ed25519 A")
    password.write_text("secret")
    known = record({}, text)
    assert "literal" not in known["zone mail"]
    assert check() == []
    key.write_text("ssh-ed25519 B")
    assert check() == [("file-differs", WARNING)]
    key.unlink()
    password.unlink()
    assert check() == [("file-missing", UNFIT), ("file-missing", "error")]
