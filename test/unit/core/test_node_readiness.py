"""The control keys of a heartbeat keep their released form, and never appear as groups."""

from sundog.core.ledger._node_readiness import (
    decode_readiness,
    encode_shutdown,
    encode_stalled,
    encode_switchover_reason,
    encode_unchecked,
    encode_version,
)

#: As 0.4.0 sends them.
RELEASED = {
    "/stalled/nfs": "",
    "db": "no reply",
    "/doubt/db": "",
    "/move/web": "no spare path",
    "mail": "stopping",
    "/leaves": "stopping",
    "/format": "5",
    "/v": "0.4.0",
}


def test_the_keys_are_encoded_as_released():
    entries = {
        **encode_stalled("nfs"),
        "db": "no reply",
        **encode_unchecked("db"),
        **encode_switchover_reason("web", "no spare path"),
        **encode_shutdown(["mail"], "stopping"),
        **encode_version(5, "0.4.0"),
    }
    assert list(entries.items()) == list(RELEASED.items())


def test_each_key_becomes_a_field():
    readiness = decode_readiness(RELEASED)
    assert readiness.objections == {"db": "no reply", "mail": "stopping"}
    assert (readiness.unchecked, readiness.stalled) == ({"db"}, {"nfs"})
    assert readiness.switchover_reasons == {"web": "no spare path"}
    assert (readiness.is_leaving, readiness.format, readiness.release) == (True, 5, "0.4.0")


def test_a_key_of_a_later_release_is_no_group_and_is_passed_on():
    readiness = decode_readiness({"/later/web": "x", "/later": ""})
    assert (readiness.objections, readiness.is_leaving, readiness.format) == ({}, False, 1)
    assert readiness.entries_about({"web"}) == {"/later/web": "x"}


def test_only_a_repeated_record_without_objections_is_not_decoded_again():
    idle = decode_readiness(encode_version(5, "0.4.0"))
    assert decode_readiness(encode_version(5, "0.4.0"), idle) is idle
    assert decode_readiness(encode_version(6, "0.5.0"), idle).format == 6
    repeated = dict(RELEASED)
    assert decode_readiness(repeated, decode_readiness(RELEASED)).entries is repeated


def test_a_changed_record_agrees_with_its_entries():
    changed = (
        decode_readiness(RELEASED)
        .without_reasons({"db"})
        .with_reasons({"mail": "no address"})
        .with_switchover_reason("web", "lags")
        .with_switchover_reason("nfs", "lags")
    )
    assert changed.objections == {"mail": "no address"}
    assert changed.switchover_reasons == {"web": "no spare path", "nfs": "lags"}
    assert vars(decode_readiness(changed.entries)) == vars(changed)
