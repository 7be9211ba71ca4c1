"""A sync right after `sundog apply` waits for the service of a new standby, but not for ever."""

import threading
from contextlib import contextmanager
from types import SimpleNamespace

import pytest

from sundog.replicad import standby_sender
from sundog.replication.duties import DutyList, FaultCode, ReplicaPeer, StandbyReport, TaskKind
from sundog.replication.transport.channel import ChannelBroken


@pytest.mark.parametrize("patience_s, code", [(600.0, FaultCode.FAILED), (0.0, FaultCode.UNREACHABLE)])
def test_a_sync_outlasts_refused_connections_only_at_first(monkeypatch, patience_s, code):
    errors = [ChannelBroken("Connection refused"), ChannelBroken("Connection refused"), OSError("a later error")]

    @contextmanager
    def borrow(peer):
        raise errors.pop(0)
        yield

    monkeypatch.setattr(standby_sender, "FIRST_CONTACT_S", patience_s)
    context = SimpleNamespace(duties=DutyList(node="n1"), channels=SimpleNamespace(borrow=borrow))
    duty = SimpleNamespace(group="shop", dataset="tank/shop", source="n1", epoch=1, final=None, active=False)
    peer = ReplicaPeer("n2", ("127.0.0.1",), 1)
    sender = standby_sender.StandbySender(
        context, SimpleNamespace(duty=duty, record_inventory=None), peer, None, StandbyReport("n2"), lambda: None
    )
    task = sender.submit(TaskKind.SYNC)
    thread = threading.Thread(target=sender.run)
    thread.start()
    try:
        assert task.done.wait(60)
    finally:
        sender.stop()
        thread.join()
    assert task.outcome.fault.code is code
