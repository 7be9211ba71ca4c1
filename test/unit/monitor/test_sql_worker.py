"""The replies of the database driver's child process."""

from types import SimpleNamespace

from sundog.monitor.parts.sql.worker import MAX_MESSAGE_LENGTH, DriverWorker
from unit.components import ignore


def test_a_long_error_is_cut_between_words(monkeypatch):
    def refuse(request):
        raise OSError("refused " * 200)

    worker = DriverWorker(send=ignore)
    monkeypatch.setattr(worker, "_result", refuse)
    worker._driver = SimpleNamespace(explain=lambda error: (SimpleNamespace(name="OTHER"), "", f"error: {error}"))
    _, _, message = worker.reply({})["refused"]
    assert len(message) <= MAX_MESSAGE_LENGTH and message.endswith(" refused...")
