"""A fault keeps its IDs on the way from a standby to the source, and on to the coordinator."""

import json
import socket

import pytest

from sundog.message_codec import KEY
from sundog.replicad.faults import MAX_DETAIL_LENGTH, FaultError, classify_error, property_fault
from sundog.replicad.peer_protocol import check_reply, failure_reply
from sundog.replication.duties import ServiceReport, TaskOutcome, TaskResult, decode_message, encode_message
from sundog.replication.transport.channel import ChannelBroken, PeerChannel
from sundog.replication.zfs.interface import ZfsError, ZfsFailure
from unit.untranslated import untranslated

FULL = ZfsError(ZfsFailure.NO_SPACE, "receive", "tank", "out of space")


def report_of(fault):
    return ServiceReport(results=(TaskResult("1", (TaskOutcome("west", fault),)),))


def test_only_names_and_the_words_of_zfs_reach_the_coordinator_untranslated():
    standby, source = socket.socketpair()
    with standby, source, pytest.raises(FaultError) as raised:
        PeerChannel(standby).send_message(encode_message(failure_reply(FULL, "west", "east")))
        check_reply(PeerChannel(source).receive_message())
    sent = json.dumps(encode_message(report_of(raised.value.fault)))
    fault = decode_message(ServiceReport, json.loads(sent)).results[0].outcomes[0].fault
    assert untranslated(fault.detail) == "west tank out of space"
    assert untranslated(fault.remedy) == "west"


def test_closed_connection():
    standby, source = socket.socketpair()
    standby.close()
    with source, pytest.raises(ChannelBroken) as raised:
        PeerChannel(source).receive_message()
    assert untranslated(classify_error(raised.value, "east", "west").detail) == "east west"


def test_report_is_complete_without_its_ids():
    report = report_of(classify_error(FULL, "west"))
    document = json.loads(json.dumps(encode_message(report)))
    del document[KEY]
    assert decode_message(ServiceReport, document) == report


def test_report_without_a_fault_has_no_ids():
    assert KEY not in encode_message(report_of(None))


def test_arguments_do_not_exceed_the_limit_of_a_detail():
    fault = property_fault("west", ["x" * 9000, "y"])
    assert len(fault.detail) == MAX_DETAIL_LENGTH
    assert "x" * MAX_DETAIL_LENGTH not in json.dumps(encode_message(fault))
