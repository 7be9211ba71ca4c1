"""A history that an earlier release has stored keeps its outages, whatever the present reader would make of it."""

from sundog.core.cause import codes
from sundog.incident.outage_record import find_outages
from sundog.incident.timestamps import format_timestamp


def record(at, code, group, cause=codes.NONE, **more):
    fields = {"cause": {"code": cause}}
    return {"time": format_timestamp(at), "code": code, "group": group, "node": "n1", "fields": fields, **more}


def test_offline_order_stays_planned_if_its_owner_has_rebooted_and_joined():
    history = [
        record(100, "GROUP-ONLINE", "web"),
        record(200, "STOPPING", "web", codes.OFFLINE_REQUESTED, was="n1"),
        record(230, "JOINED", ""),
        record(230, "OFFLINE", "web", codes.OFFLINE_REQUESTED, heard_s=25.0),
    ]
    (outage,) = find_outages(history, 300.0)
    assert (outage.downtime_s, outage.is_planned) == (25.0, True)
