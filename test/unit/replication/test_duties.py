"""The JSON form of the messages between the coordinator and the replication service."""

import json

import pytest

from sundog.replication import duties
from sundog.replication.duties import decode_message, encode_message

DUTY = duties.Duty(
    "shop",
    "data",
    "tank/shop",
    duties.ReplicaRole.SOURCE,
    "n1",
    4,
    peers=(duties.ReplicaPeer("n2", ("10.0.0.2",), 3123),),
    base=2**64 - 1,
    final=duties.FinalRequest("4", ("n2",)),
)
FULL = duties.ReplicationFault(duties.FaultCode.NO_SPACE, "tank is full")
REPORT = duties.ReplicaReport(
    "shop", "tank/shop", duties.ReplicaRole.SOURCE, "n1", 4, standbys=(duties.StandbyReport("n2", 7, 1.5, fault=FULL),)
)


@pytest.mark.parametrize("message", [duties.DutyList("c", "n1", (DUTY,)), duties.ServiceReport((REPORT,))])
def test_message_survives_json(message):
    assert decode_message(type(message), json.loads(json.dumps(encode_message(message)))) == message


def test_fields_and_causes_of_a_later_version_are_tolerated():
    fault = decode_message(duties.ReplicationFault, {"code": "new", "detail": "d", "extra": 1})
    assert fault == duties.ReplicationFault(duties.FaultCode.FAILED, "d")


@pytest.mark.parametrize("change", [{"epoch": "4"}, {"epoch": True}, {"role": "new"}, {"peers": {}}, {"final": {}}])
def test_malformed_field_is_named(change):
    with pytest.raises(ValueError, match=f"Duty.{next(iter(change))}"):
        decode_message(duties.Duty, encode_message(DUTY) | change)
