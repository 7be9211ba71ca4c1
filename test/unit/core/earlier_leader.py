"""Makes the leader behave like one of an earlier version."""

from sundog.core.messages import request_codec


def forget_requests(monkeypatch, *names):
    """Make the leader refuse the requests with these wire names as unknown."""
    for name in names:
        monkeypatch.delitem(request_codec._DECODERS, name)
