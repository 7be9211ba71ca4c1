"""`sundog zone`, and the names of zones in the other commands."""

import json

import click
import pytest

from sundog.cli.parts import completion, config_change
from sundog.control import client
from sundog.control.rights import Rights, filter_status
from unit.cli.parts.zone_states import CASES, describe_group, describe_service
from unit.cli.test_commands import coordinator, sundog  # noqa: F401  (fixtures)
from unit.cli.test_group_add import DOWN, EDIT, UNFIT, add, changes, cluster  # noqa: F401  (fixtures)
from unit.control.test_rights import STOP, hosting, is_allowed, shop  # noqa: F401  (fixtures)
from unit.coordinator import group, status

ZONES = {"www-example-com": "www.example.com", "z2": "wiki", "z3": "web", "z4": "ip"}
SWITCH = {"node": "n1", "resources": [], "result": "done", "reason": "", "changed": True}
FIGURES = {"percent": 99.5, "since": 0, "unplanned_s": 0, "planned_s": 0, "unmeasured": 0, "failovers": 0}
ANN = Rights(zones=frozenset({("hosting", "wiki")}))


def zone_group(zones):
    services = {name: {**describe_service(name, CASES["serves"]), "resources": ["data", name]} for name in zones}
    facts = {"brand": "lx", "addresses": ["10.0.0.7"], "memory_bytes": 2 << 30}
    return group(
        service=describe_service("", CASES["serves"]) | {"code": "none"},
        resources=dict.fromkeys(["data", *zones], "online"),
        zones={name: {"zone": zone, **facts} for name, zone in zones.items()},
        **({"applications": services} if len(zones) > 1 else {}),
    )


@pytest.fixture
def host(coordinator):  # noqa: F811
    """The zone web has the name of a group, and the zone ip that of a resource."""
    coordinator.status = status(hosting=zone_group(ZONES), web=group(), alone=zone_group({"zone": "git"}))
    rows = [
        {"group": "hosting", "resource": name, "type": "zone", "state": "online", "node": "n1"}
        | {"health": "good", "said": "", "suspended": False}
        for name in ("data", *ZONES)
    ]
    figures = {"standbys": None, **FIGURES}
    coordinator.answers.update(
        dict.fromkeys(("preview-switch", "resource-switch", "resource-restart"), SWITCH),
        resources={"resources": rows, "unreached": {}},
        availability={
            "until": 1,
            "skipped": [],
            "groups": [
                {"group": "alone", **figures},
                {"group": "hosting", **figures, "applications": dict.fromkeys(ZONES, FIGURES)},
            ],
        },
    )
    return coordinator


def sent(host, op):
    return [(request["group"], request.get("resource")) for request in host.asked if request["op"] == op]


def test_list_has_the_columns_of_the_console(host, sundog):  # noqa: F811
    lines = [" ".join(line.split()) for line in sundog("zone", "list")[1].splitlines()]
    assert lines[:2] == [
        "ZONE STATE NODE GROUP BRAND ADDRESSES MEMORY AVAILABILITY WHY",
        "git online n1 alone lx 10.0.0.7 2.0 GiB 99.500 % -",
    ]
    rows = json.loads(sundog("zone", "list", "w*i", "hosting.z3", "--json")[1])["zones"]
    assert [(row["zone"], row["resource"]) for row in rows] == [("web", "z3"), ("wiki", "z2")]


def test_list_has_the_words_of_the_console(host, sundog):  # noqa: F811
    host.status = status(hosting=group(**describe_group()))
    rows = json.loads(sundog("zone", "list", "--json")[1])["zones"]
    assert {row["zone"]: row["state"] for row in rows} == {name: case.word for name, case in CASES.items()}
    assert "restore" in sundog("zone", "list", "parked")[1] and "the cause" in sundog("zone", "list", "dead")[1]


@pytest.mark.parametrize(
    ("line", "op", "target"),
    [
        ("zone stop www.example.com", "resource-switch", ("hosting", "www-example-com")),
        ("zone start ip", "resource-switch", ("hosting", "z4")),
        ("zone restart git", "resource-restart", ("alone", "zone")),
        ("resource stop wiki", "resource-switch", ("hosting", "z2")),
        ("resource restart ip", "resource-restart", ("web", "ip")),
    ],
)
def test_name_leads_to_the_existing_operation(host, sundog, line, op, target):  # noqa: F811
    assert json.loads(sundog(*line.split(), "--no-wait", "--json")[1])["changed"]
    assert sent(host, op) == [target]


def test_stop_names_the_command_that_starts_the_zone(host, sundog):  # noqa: F811
    assert sundog("zone", "stop", "git")[1] == "zone git is stopped until 'sundog zone start git'\n"


def test_zone_commands_take_every_option_of_the_resource_commands():
    from sundog.cli import resource, zone

    for verb in ("start", "stop", "restart"):
        ours, theirs = ([one.opts for one in module.command.commands[verb].params[1:]] for module in (zone, resource))
        assert sorted(ours) == sorted(theirs)


def test_restart_passes_the_consent_to_an_outage_on(host, sundog):  # noqa: F811
    sundog("zone", "restart", "wiki", "--no-wait", "--accept-outage")
    assert host.asked[-1]["accept_outage"] is True


def test_request_for_a_group_names_the_group_of_a_zone_and_sends_nothing(host, sundog):  # noqa: F811
    assert "that zone is in group hosting" in sundog("group", "offline", "wiki")[2]
    assert not sent(host, "request")


@pytest.mark.parametrize("line", ["move wiki --dry-run", "offline wiki web"])
def test_preview_or_request_for_several_groups_names_the_group_of_a_zone(host, sundog, line):  # noqa: F811
    assert "that zone is in group hosting" in sundog("group", *line.split())[2]
    assert not sent(host, "request")


@pytest.mark.parametrize(
    "line", ["status", "explain", "timeline", "incident list", "incident availability", "allow ann"]
)
def test_mistyped_zone_is_suggested_where_a_group_may_stand(host, sundog, monkeypatch, line):  # noqa: F811
    monkeypatch.setattr("os.geteuid", lambda: 1000)
    unknown = {"ok": False, "code": "unknown-group", "error": "there is no such group"}
    host.answers.update(explain=unknown, allow=unknown, timeline={"moves": []}, incidents={"incidents": []})
    code, _, err = sundog(*line.split(), "wki")
    assert code == 1 and "did you mean 'wiki'? see 'sundog zone list'" in err
    assert "zone list" not in sundog(*line.split(), "hostng")[2]
    host.status = filter_status(ANN, status(hosting=zone_group(ZONES)))
    assert "www.example.com" not in sundog(*line.split(), "www.example.org")[2]


def test_unprotected_zone_leads_to_zone_add(host, sundog):  # noqa: F811
    assert "'sundog zone add'" in sundog("zone", "stop", "payroll")[2]


def test_restart_of_a_stopped_zone_names_the_command_that_starts_the_zone(host, sundog):  # noqa: F811
    host.status = status(hosting=group(**describe_group()))
    host.answers["resource-restart"] = {"ok": False, "code": "not-permitted", "error": "stopped", "remedy": "other"}
    assert "sundog zone start parked" in sundog("zone", "restart", "parked")[2]
    assert "zone start" not in sundog("zone", "restart", "dead")[2]


@pytest.mark.parametrize("zone", ["wiki", "web"])
def test_note_that_is_the_name_of_a_zone_is_written_with_a_hint(host, sundog, zone):  # noqa: F811
    host.answers["note"] = {"text": zone}
    code, out, err = sundog("log", zone)
    assert code == 0 and "written into the journal" in out and f"'sundog log --zone {zone}'" in err
    assert not sundog("log", "hosting")[2]
    code, _, err = sundog("log", zone, "-n", "5")
    assert code == 2 and f"'sundog log --zone {zone}'" in err


def test_removal_of_resources_is_not_announced_as_a_restart():
    impact = {"group": "web", "action": "restart", "node": "n1", "to": "n1", "seconds": 6.0, "why": "git is removed"}
    impact.update(stops=["git"], starts=[], keeps=["wiki"])
    change = dict.fromkeys(("same", "settings", "nodes_added", "nodes_removed", "refusal"))
    text = config_change.format_change({**change, "groups": [impact], "hosts": {}, "interrupts": True})
    assert text.splitlines()[1].split()[:4] == ["web", "reduce", "n1", "-"]


def test_ambiguous_name_shows_the_choices(host, sundog):  # noqa: F811
    host.status["groups"]["other"] = zone_group({"a": "wiki", "b": "data"})
    assert "hosting.z2 or other.a" in sundog("zone", "stop", "wiki")[2]
    assert "other.data or other.b" in sundog("resource", "stop", "data")[2]
    assert not sent(host, "resource-switch")


def test_administrator_of_a_zone_learns_nothing_about_its_neighbours(host, sundog):  # noqa: F811
    host.status = filter_status(ANN, status(hosting=zone_group(ZONES)))
    host.answers["rights"] = {"rights": ANN.plain()}
    assert [row["zone"] for row in json.loads(sundog("zone", "list", "--json")[1])["zones"]] == ["wiki"]
    for verb in ("list", "stop", "start", "restart", "remove"):
        present, absent = (sundog("zone", verb, name) for name in ("www.example.com", "www.example.org"))
        assert present == (1, "", absent[2].replace(".org", ".com"))
    assert "www.example.com" not in sundog("status")[1]
    context = click.Context(click.Command("sundog"))
    context.params["control"] = host.path
    assert completion.complete_zones(context, None, "w") == ["wiki"]
    assert completion.complete_addable_zones(context, None, "") == []


@pytest.mark.parametrize("op", ["resource-switch", "preview-switch"])
def test_refusal_names_no_zone_that_needs_the_callers(shop, hosting, op):  # noqa: F811
    with pytest.raises(client.Refused, match="more than that user's zones") as refused:
        shop.called_by("guest").ask(**{**STOP, "op": op, "resource": "db"})
    assert "shop" not in str(refused.value)


def test_status_lists_a_few_zones_and_counts_many(host, sundog):  # noqa: F811
    assert "wiki online n1 hosting" in " ".join(sundog("status")[1].split())
    host.status = status(hosting=group(**describe_group() | {"service": zone_group({})["service"]}))
    assert "zones: 4 failed, 2 unhealthy, " in sundog("status")[1]
    assert "parked off n1 hosting" in " ".join(sundog("status", "--all")[1].split())


def test_status_of_a_zone_leaves_its_neighbours_out(host, sundog):  # noqa: F811
    out = sundog("status", "wiki")[1]
    assert "wiki" in out and "hosting.data" in out and "www" not in out
    assert list(json.loads(sundog("status", "web", "--json")[1])["groups"]) == ["web"]
    assert [line.split()[0] for line in sundog("resource", "list", "wiki")[1].splitlines()[1:]] == [
        "hosting.data",
        "hosting.z2",
    ]


def test_explain_timeline_and_availability_take_a_zone(host, sundog):  # noqa: F811
    assert sundog("explain", "hosting.z2")[1].startswith("zone wiki of group hosting is online\n")
    sundog("explain", "web")
    assert sent(host, "explain") == [("hosting", None), ("web", None)]
    host.answers["timeline"] = {"moves": []}
    assert "no move of hosting" in sundog("timeline", "wiki")[2]
    (row,) = json.loads(sundog("incident", "availability", "wiki", "--json")[1])["groups"]
    assert list(row["applications"]) == ["z2"]


def test_incidents_of_a_zone_are_not_those_of_its_neighbours(host, sundog, monkeypatch):  # noqa: F811
    def incident(name, applications=(), finding=None):
        affected = [{"group": "hosting", "application": one} for one in applications]
        fields = dict.fromkeys(("headline", "cause", "lasted"), "")
        return {"id": name, "began": "", "groups": [], "applications": affected, "finding": finding, **fields}

    monkeypatch.setattr("os.geteuid", lambda: 1000)
    found = [incident("1", ["z2"]), incident("2", ["z3"]), incident("3"), incident("4", finding={"name": "z3"})]
    host.answers["incidents"] = {"incidents": found}
    listed = json.loads(sundog("incident", "list", "wiki", "--json")[1])["incidents"]
    assert ([one["id"] for one in listed], sent(host, "incidents")) == (["1", "3"], [("hosting", None)])


@pytest.mark.parametrize("option", ["--zone", "--group"])
def test_log_of_a_zone_leaves_out_the_entries_of_its_neighbours(host, sundog, option):  # noqa: F811
    entry = {"time": "2026-01-01T00:00:00Z", "code": "NOTE", "severity": "notice", "group": "hosting", "node": "n1"}
    entries = [{**entry, "text": name, "fields": {"resource": name}} for name in ("data", "z2", "z3")]
    host.answers["journal"] = {"entries": entries, "missing": {}, "cursors": {}}
    out = sundog("log", option, "wiki", "-n", "2", "--json")[1]
    assert [json.loads(line)["text"] for line in out.splitlines()] == ["data", "z2"]


def test_status_names_a_node_on_which_no_group_may_run(host, sundog):  # noqa: F811
    host.status["nodes"]["n3"]["unused"] = True
    assert "'sundog group add GROUP --standby n3'" in sundog("status")[1]
    del host.status["groups"]["web"]
    assert "no group may run on n3; to use it, run 'sundog zone add --standby n3'" in sundog("status")[1]


def test_add_names_a_new_group_after_the_pool_and_later_adopts_an_edit(cluster, sundog):  # noqa: F811
    cluster.answers["diff"]["diff"]["groups"] = [{"group": "shopweb", "to": "n2"}]
    cluster.status = status(shopweb=group(owner="n2"))
    assert json.loads(sundog("zone", "add", "web1", "--yes", "--json")[1])["group"] == "shopweb"
    (change,) = changes(cluster)
    cluster.answers["export"].update(source=change["source"], files=change["files"])
    cluster.answers["zone-edit"] = EDIT
    assert "is adopted" in sundog("zone", "add", "web1", "--yes")[1]
    assert set(sent(cluster, "zone-edit")) == {("shopweb", None)}


@pytest.mark.parametrize(
    ("line", "check", "code", "is_added"),
    [
        ("group add web --pool shopweb --standby n3 --yes", None, 0, True),
        ("group add web --standby n3 --yes", DOWN, 0, True),
        ("zone add web1 --standby n3 --yes", None, 0, True),
        ("zone add --standby n3 --yes", None, 0, True),
        ("zone add --standby n3 --dry-run", None, 0, False),
        ("zone add --standby n3", None, 1, False),
        ("zone add --standby n3 --yes", UNFIT, 1, False),
        ("zone add --standby n9 --yes", None, 1, False),
        ("zone add --standby n1 --yes", None, 0, False),
    ],
)
def test_standby_joins_a_group_that_exists(cluster, add, sundog, line, check, code, is_added):  # noqa: F811
    add("--yes", "--standby", "n1")
    (first,) = changes(cluster)
    cluster.answers["export"].update(source=first["source"], files=first["files"])
    cluster.becomes(zones={"zone": {"zone": "web1"}})
    preview = cluster.answers["diff"]["diff"]
    preview["interrupts"] = False
    preview["hosts"]["n3"] = check or preview["hosts"]["n3"]
    assert sundog(*line.split())[0] == code
    expected = [(first["source"].replace("[n2, n1]", "[n2, n1, n3]"), False)]
    assert [(change["source"], change["stop"]) for change in changes(cluster)[1:]] == expected * is_added
    assert "[n2, n1]" in first["source"]


@pytest.mark.parametrize("line", ["log --group web", "explain web", "timeline web"])
def test_search_for_a_zone_adds_little_to_the_wait_for_a_coordinator_that_hangs(sundog, monkeypatch, line):  # noqa: F811
    waits = []

    def hang(control, **request):
        waits.append(control.answer_s)
        raise client.NoDaemon("it did not answer")

    monkeypatch.setattr(client.Control, "ask", hang)
    assert sundog(*line.split())[0] and waits.count(client.REPLY_TIMEOUT_S) == 1
