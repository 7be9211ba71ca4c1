"""Typed requests have the bytes that earlier versions send and read, and a bad request never stops the leader."""

from typing import get_args

import pytest

from sundog.core.cause import codes
from sundog.core.ledger._patch_run import PatchRun
from sundog.core.ledger._resource_stops import StopRecord
from sundog.core.ledger.fence_records import FenceRecord, PowerOff
from sundog.core.ledger.maintenance import MaintenanceRecord
from sundog.core.ledger.right_records import RightRecord
from sundog.core.ledger.timeouts import TimeoutMultiplier
from sundog.core.messages import effects, request_codec, requests
from sundog.core.messages.events import FrameReceived
from sundog.core.messages.frames import Ask, Told
from sundog.core.messages.requests import RequestEnvelope
from sundog.net.codec import pack_body, unpack_body
from unit.core.instant_cluster import CLUSTER, InstantCluster, effects_of

RECORD = MaintenanceRecord("patch", "ann", 10, 70, True)
#: Recorded from the code before requests had classes. Nodes of different versions exchange these: never change one.
WIRE = [
    (requests.OnlineGroup("web"), b'j["Ask",["n1:1","online","web","","",[],"old"]]'),
    (
        requests.StartDespiteSilentSite("web", "n2"),
        b'j["Ask",["n1:1","start-despite-silent-site","web","n2","",[],"old"]]',
    ),
    (requests.OnlineGroup("web", "n2", restarter="n3"), b'j["Ask",["n1:1","online","web","n2","n3",[],"old"]]'),
    (
        requests.OnlineGroup("web", "n2", avoids_manual_standby=True),
        b'j["Ask",["n1:1","online-unless-manual","web","n2","",[],"old"]]',
    ),
    (requests.OfflineGroup("web", restarter="n3"), b'j["Ask",["n1:1","offline","web","","n3",[],"old"]]'),
    (requests.OfflineGroup("web", force=True), b'j["Ask",["n1:1","offline-anyway","web","","",[],"old"]]'),
    (requests.MoveGroup("web", "n2"), b'j["Ask",["n1:1","move","web","n2","",[],"old"]]'),
    (requests.MoveGroup("web", force=True), b'j["Ask",["n1:1","move-anyway","web","","",[],"old"]]'),
    (requests.HandOverGroup("web"), b'j["Ask",["n1:1","leave-gently","web","","",[],"old"]]'),
    (requests.HandOverGroup("web", "n2", force=True), b'j["Ask",["n1:1","leave","web","n2","",[],"old"]]'),
    (requests.RestartGroup("web"), b'j["Ask",["n1:1","restart","web","","",[],"old"]]'),
    (requests.ClearFailures("web", "n2"), b'j["Ask",["n1:1","clear","web","n2","",[],"old"]]'),
    (requests.AcceptIdentity("web"), b'j["Ask",["n1:1","accept","web","","",[],"old"]]'),
    (
        requests.AcceptDataLoss("web", "n2", 3, {"pool tank": ("a", "b")}),
        b'j["Ask",["n1:1","accept-loss","web","n2","3",[],"old",{"pool tank":["a","b"]}]]',
    ),
    (
        requests.AcceptDataLoss("web", "n2", 3, {}, without_logs=("pool tank",)),
        b'j["Ask",["n1:1","accept-loss","web","n2","3",[],"old",{"logs":["pool tank"]}]]',
    ),
    (
        requests.AcceptDataLoss("web", "n2", 3, {}, replica=True),
        b'j["Ask",["n1:1","accept-replica-loss","web","n2","3",[],"old"]]',
    ),
    (
        requests.RestoreKeptData("web", "n2", 3, 4, 5),
        b'j["Ask",["n1:1","replica-restore","web","n2","3,4,5",[],"old"]]',
    ),
    (
        requests.RestoreKeptData("web", "n2", 3, 4, 5, dry_run=True),
        b'j["Ask",["n1:1","replica-restore-check","web","n2","3,4,5",[],"old"]]',
    ),
    (
        requests.SwitchResource("web", "db", True, StopRecord("restore", "ann", 10), may_overrule=True),
        b'j["Ask",["n1:1","resource-stop","web","","db",["restore","ann","10","0","overrule"],"old"]]',
    ),
    (
        requests.SwitchResource("web", "db", False, StopRecord("", "ann", 10, 3)),
        b'j["Ask",["n1:1","resource-start","web","","db",["","ann","10","3",""],"old"]]',
    ),
    (requests.PauseReplica("web"), b'j["Ask",["n1:1","replica-pause","web","","",[],"old"]]'),
    (requests.PauseReplica("web", paused=False), b'j["Ask",["n1:1","replica-resume","web","","",[],"old"]]'),
    (
        requests.OnlineGroups({"db": "", "web": "n2"}, "n3"),
        b'j["Ask",["n1:1","online-each","db,web",",n2","n3",[],"old"]]',
    ),
    (requests.OfflineGroups(("db", "web"), "n3"), b'j["Ask",["n1:1","offline-each","db,web",",","n3",[],"old"]]'),
    (requests.ClearGroups({"db": "", "web": ""}, "n3"), b'j["Ask",["n1:1","clear-each","db,web",",","n3",[],"old"]]'),
    (requests.StopCluster(), b'j["Ask",["n1:1","stop-cluster","","","",[],"old"]]'),
    (requests.StopCluster(force=True), b'j["Ask",["n1:1","stop-cluster-anyway","","","",[],"old"]]'),
    (requests.StartCluster(), b'j["Ask",["n1:1","start-cluster","","","",[],"old"]]'),
    (requests.MoveVotes("west"), b'j["Ask",["n1:1","move-votes","","","west",[],"old"]]'),
    (requests.AbandonTakeover(7), b'j["Ask",["n1:1","abandon-takeover","","","7",[],"old"]]'),
    (requests.OpenFailbackWindow(("db", "web")), b'j["Ask",["n1:1","failback-window","db,web","","",[],"old"]]'),
    (
        requests.ApplyConfiguration("new", ("db", "web"), live_groups={"web": ("pool tank",)}),
        b'j["Ask",["n1:1","apply","db,web","","new",[],"old",{"web":["pool tank"]}]]',
    ),
    (
        requests.ApplyConfiguration("new", nodes=("n1", "n2"), voters=("n1", "disk1"), changes_members=True),
        b'j["Ask",["n1:1","apply-members","","n1,n2","new",["n1","disk1"],"old"]]',
    ),
    (
        requests.BeginProbation(("db", "web"), "n3/7"),
        b'j["Ask",["n1:1","probation-begin","db,web","","n3/7",[],"old"]]',
    ),
    (requests.EndProbation(("web",), "n3/7"), b'j["Ask",["n1:1","probation-end","web","","n3/7",[],"old"]]'),
    (
        requests.PrepareRemoval(("n3", "n4"), ("n1", "n2"), ("n1", "disk1"), ("db", "web")),
        b'j["Ask",["n1:1","depart","db,web","n1,n2","n3,n4",["n1","disk1"],"old"]]',
    ),
    (requests.CancelRemoval(("n3", "n4")), b'j["Ask",["n1:1","stay","","","n3,n4",[],"old"]]'),
    (requests.CancelRemoval(), b'j["Ask",["n1:1","stay","","","",[],"old"]]'),
    (requests.ReplaceNode("n2", 7), b'j["Ask",["n1:1","replace-node","","n2","7",[],"old"]]'),
    (requests.ReplaceNode("n2", 7, dry_run=True), b'j["Ask",["n1:1","replace-node-check","","n2","7",[],"old"]]'),
    (requests.DetachNode("n2", "b1", 4096), b'j["Ask",["n1:1","detach","","n2","b1",["4096"],"old"]]'),
    (requests.AttachNode("n2", "b1", 4097), b'j["Ask",["n1:1","attach","","n2","b1",["4097"],"old"]]'),
    (requests.FenceNode("n2", "b1"), b'j["Ask",["n1:1","fence","","n2","b1",[],"old"]]'),
    (requests.FenceNode("n2", "b1", force=True), b'j["Ask",["n1:1","fence-forced","","n2","b1",[],"old"]]'),
    (
        requests.ChangeRights((RightRecord("ann", "zone", "wiki", False),)),
        b'j["Ask",["n1:1","change-rights","","","",["ann","zone","wiki",""],"old"]]',
    ),
    (
        requests.ChangeRights((RightRecord("ann", "group", "web", True),), is_adoption=True),
        b'j["Ask",["n1:1","adopt-rights","","","",["ann","group","web","granted"],"old"]]',
    ),
    (
        requests.RecordPatchRun(PatchRun(1, "ann", 7, 60, ("-f",), ("n2",), ("be",), True, "n2", "check", 8)),
        b'j["Ask",["n1:1","patch","","","",[],"old",{},'
        b'[1,"ann",7,60,["-f"],["n2"],["be"],true,"n2","check",8,"running","","",0,"","",false,0]]]',
    ),
    (
        requests.RecordFenceFindings("n2", FenceRecord("u"), FenceRecord("u", ("a",), ("b", "c"), ("t",), ("s",))),
        b'j["Ask",["n1:1","fence-findings","","n2","",["u","","","","","u","a","b,c","t","s"],"old"]]',
    ),
    (
        requests.RecordFenceFindings("n2", FenceRecord(), FenceRecord(power_off=PowerOff("b", "t", 7, "kvm1"))),
        b'j["Ask",["n1:1","fence-findings","","n2","",["","","","","","","","","","","","","","b","t","7","","kvm1"],'
        b'"old"]]',
    ),
    (
        requests.RecordFenceFindings("n2", FenceRecord(), FenceRecord(power_off=PowerOff("b", "t", 7))),
        b'j["Ask",["n1:1","fence-findings","","n2","",["","","","","","","","","","","","","","b","t","7"],"old"]]',
    ),
    (requests.ConfirmFence("n2", "b1"), b'j["Ask",["n1:1","fence-confirm","","n2","b1",[],"old"]]'),
    (
        requests.BeginMaintenance(RECORD, "web"),
        b'j["Ask",["n1:1","suspend","web","","",["patch","ann","10","70","fails-over"],"old"]]',
    ),
    (
        requests.BeginMaintenance(MaintenanceRecord("patch", "ann", 10), node="n2"),
        b'j["Ask",["n1:1","suspend","","n2","",["patch","ann","10","0",""],"old"]]',
    ),
    (
        requests.EndMaintenance("web", record=RECORD),
        b'j["Ask",["n1:1","resume","web","","",["patch","ann","10","70","fails-over"],"old"]]',
    ),
    (requests.EndMaintenance(node="n2", expired_at=70), b'j["Ask",["n1:1","resume","","n2","70",[],"old"]]'),
    (
        requests.StretchTimeouts(TimeoutMultiplier(2.5, "backup", "ann", 10, 70), "web"),
        b'j["Ask",["n1:1","stretch","web","","",["2.5","backup","ann","10","70"],"old"]]',
    ),
    (requests.ResetTimeouts(), b'j["Ask",["n1:1","unstretch","","","",[],"old"]]'),
    (requests.ResetTimeouts("web", expired_at=0), b'j["Ask",["n1:1","unstretch","web","","0",[],"old"]]'),
    (requests.QueryPlacement("web"), b'j["Ask",["n1:1","explain","web","","",[],"old"]]'),
    (requests.QueryQuorum(), b'j["Ask",["n1:1","quorum","","","",[],"old"]]'),
    (requests.QueryLinks(), b'j["Ask",["n1:1","links","","","",[],"old"]]'),
    (requests.QueryFitness(), b'j["Ask",["n1:1","fitness","","","",[],"old"]]'),
    (requests.QueryStandbys(), b'j["Ask",["n1:1","standbys","","","",[],"old"]]'),
    (requests.QueryShutdown("n2"), b'j["Ask",["n1:1","retire","","n2","",[],"old"]]'),
    (requests.UnknownRequest("promote", "web"), b'j["Ask",["n1:1","promote","web","","",[],"old"]]'),
]


@pytest.mark.parametrize(("typed", "wire"), WIRE, ids=[request_codec.name_of(typed) for typed, _ in WIRE])
def test_a_request_has_its_recorded_bytes_in_both_directions(typed, wire):
    envelope = RequestEnvelope("n1:1", typed, "old")
    assert pack_body(request_codec.encode(envelope)) == wire
    assert request_codec.decode(unpack_body(wire)) == envelope


def test_every_request_class_and_wire_name_is_recorded():
    assert {type(typed) for typed, _ in WIRE} == set(get_args(requests.LeaderRequest))
    assert {unpack_body(wire).op for _, wire in WIRE} == {*request_codec._DECODERS, "promote"}


def test_long_texts_are_shortened_on_the_same_side_as_in_earlier_versions():
    text = "word " * 40
    stretch = request_codec.encode(
        RequestEnvelope("", requests.StretchTimeouts(TimeoutMultiplier(2.0, text, text, 1, 2)))
    )
    assert len(stretch.voters[1]) <= 100 and len(stretch.voters[2]) <= 50
    suspend = request_codec.encode(RequestEnvelope("", requests.BeginMaintenance(MaintenanceRecord(text, text, 1))))
    assert suspend.voters[:2] == (text, text)
    record = request_codec.decode(suspend).request.record
    assert len(record.reason) <= 100 and len(record.by) <= 50


class Leader(InstantCluster):
    """A cluster whose leader n1 gets raw requests from n2."""

    @property
    def ledger(self):
        return self.nodes["n1"].ledger

    def reply_to(self, op, **fields):
        ask = Ask(f"n2:{self.now}", op, base=CLUSTER.digest, **fields)
        boot = self.nodes["n2"].boot
        self.submit("n1", FrameReceived("lan", "n2", boot.boot_id, boot.incarnation, unpack_body(pack_body(ask))))
        sent = [one.body for one in effects_of(effects.Send, self.run(0.1).done["n1"])]
        [reply] = [body for body in sent if isinstance(body, Told) and body.ask == ask.ask]
        return reply


@pytest.fixture
def leader():
    return Leader().settled()


@pytest.mark.parametrize(
    ("group", "code", "text"),
    [
        ("web", codes.UNKNOWN_REQUEST, "promote is no request"),
        ("", codes.UNKNOWN_GROUP, "there is no group "),
        ("db,web", codes.UNKNOWN_GROUP, "there is no group db,web"),
    ],
)
def test_an_unknown_request_is_refused_as_in_earlier_versions(leader, group, code, text):
    before = leader.ledger
    reply = leader.reply_to("promote", group=group, node="n2", digest="x", voters=("y",), extends={"z": ()})
    assert (reply.ok, reply.code, reply.text) == (False, code, text)
    assert leader.ledger == before


@pytest.mark.parametrize(
    ("op", "fields", "text"),
    [
        ("suspend", {}, "no valid maintenance record"),
        ("suspend", {"voters": ("patch", "ann", "soon", "0", "")}, "no valid maintenance record"),
        ("suspend", {"voters": ("patch", "ann", "1", "0", "", "more")}, "no valid maintenance record"),
        ("stretch", {}, "names no factor"),
        ("stretch", {"voters": ("2.0",)}, "names no factor"),
        ("stretch", {"voters": ("nan", "backup", "ann", "1", "2")}, "names no factor"),
        ("detach", {"node": "n2", "digest": "boot-n2"}, "only the coordinator of a member can detach"),
        (
            "attach",
            {"node": "n2", "digest": "boot-n2", "voters": ("x",)},
            "only the coordinator of a member can attach",
        ),
        ("accept-loss", {"group": "web", "node": "n2", "digest": "x"}, "no loss was accepted"),
    ],
)
def test_a_malformed_request_is_refused_and_changes_nothing(leader, op, fields, text):
    before = leader.ledger
    reply = leader.reply_to(op, **fields)
    assert not reply.ok and text in reply.text
    assert leader.ledger == before


@pytest.mark.parametrize("expiry", ["soon", "070", " 70", "7_0"])
def test_an_unreadable_expiry_ends_nothing(leader, expiry):
    assert leader.reply_to("suspend", voters=request_codec.encode_maintenance(RECORD)).ok
    assert leader.reply_to("stretch", group="web", voters=("2.0", "backup", "ann", "10", "70")).ok
    leader.reply_to("resume", digest=expiry)
    leader.reply_to("unstretch", group="web", digest=expiry)
    assert leader.ledger.maintenance and leader.ledger.stretches


@pytest.mark.parametrize("junk", ["", ",", "n9,,web"])
def test_the_leader_answers_every_request_whatever_its_fields_hold(leader, junk):
    for op in request_codec._DECODERS:
        leader.reply_to(op, group=junk, node=junk, digest=junk, voters=(junk,), extends={junk: (junk,)})
