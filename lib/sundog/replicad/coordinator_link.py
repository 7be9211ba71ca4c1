"""The service's two connections to the coordinator: one brings the duties, and the other takes the reports."""

import contextlib
import json
import time
from typing import NoReturn

from sundog.control.connection import Connection, ConnectionClosed
from sundog.replicad.faults import log_line
from sundog.replicad.service import ReplicationService
from sundog.replication.duties import DutyList, decode_message, encode_message

REPORT_INTERVAL_S = 0.8
#: News that come faster than this are reported together.
MIN_REPORT_GAP_S = 0.02
REPLY_TIMEOUT_S = 30.0
#: The pauses between attempts to connect. A restarted coordinator is back within a second.
PAUSES_S = (0.1, 0.2, 0.5, 1.0)


def follow_duties(service: ReplicationService, path: str) -> NoReturn:
    logged_error = ""
    failures = 0
    while True:
        try:
            with contextlib.closing(Connection(path, REPLY_TIMEOUT_S)) as connection:
                connection.say({"op": "replica-duties"})
                while True:
                    service.assign(_hear_duties(connection))
                    logged_error = ""
                    failures = 0
        except OSError as error:
            service.note_coordinator_lost()
            if failures and str(error) != logged_error:
                logged_error = str(error)
                log_line(f"cannot get the duties from the coordinator: {error}")
        time.sleep(PAUSES_S[min(failures, len(PAUSES_S) - 1)])
        failures += 1


def _hear_duties(connection: Connection) -> DutyList:
    message = connection.hear(None)
    try:
        return decode_message(DutyList, message.get("duties"))
    except ValueError as error:
        raise ConnectionClosed(str(message.get("error", error))) from None


def send_reports(service: ReplicationService, path: str) -> NoReturn:
    """Each report is complete, so one that fails is not sent again."""
    connection: Connection | None = None
    while True:
        service.report_wanted.wait(REPORT_INTERVAL_S)
        service.report_wanted.clear()
        service.tick()
        try:
            connection = connection or Connection(path, REPLY_TIMEOUT_S)
            connection.say({"op": "replica-report", "report": json.dumps(encode_message(service.build_report()))})
            connection.hear(REPLY_TIMEOUT_S)
        except OSError:
            if connection is not None:
                connection.close()
                service.report_wanted.set()  # a restarted coordinator may be there already
            connection = None
        time.sleep(MIN_REPORT_GAP_S)
