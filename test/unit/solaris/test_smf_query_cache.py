"""The result of svcs is used again only while svc.configd's file shows that no state has changed."""

import pytest

from sundog.errors import SundogError
from sundog.solaris.smf_query_cache import MAX_AGE_S, SmfQueryCache

ONLINE = {"web": "online"}
DISABLED = {"web": "disabled"}


class Host:
    def __init__(self, path):
        self.path = path
        self.now = 0.0
        self.cache = SmfQueryCache(str(path), lambda: self.now)

    def poll(self, states, times=1):
        for _ in range(times):
            self.now += 1
            assert self.cache.run(lambda: states) == states


@pytest.fixture
def host(tmp_path):
    host = Host(tmp_path / "svc_nonpersist.db")
    host.path.write_text("")
    host.poll(ONLINE, 2)
    assert host.cache.recall() == ONLINE
    return host


def test_change_ends_the_result_and_the_first_one_after_it_is_not_trusted(host):
    host.path.write_text("changed")
    assert host.cache.recall() is None
    host.poll(ONLINE)  # svc.configd has written the file, but still shows the old state
    assert host.cache.recall() is None
    host.poll(DISABLED)
    assert host.cache.recall() == DISABLED


def test_result_expires_and_is_only_for_its_arguments(host):
    assert host.cache.recall(("other",)) is None
    host.now += MAX_AGE_S
    assert host.cache.recall() is None


def test_nothing_is_remembered_without_the_file_and_a_new_file_is_followed(host):
    host.path.unlink()
    assert host.cache.recall() is None
    host.poll(ONLINE, 2)
    assert host.cache.recall() is None
    host.path.write_text("new")
    host.poll(DISABLED, 2)
    assert host.cache.recall() == DISABLED


def test_file_that_has_missed_a_change_is_never_trusted_again(host, capfd):
    host.poll({**ONLINE, "new instance": "-"})
    assert host.cache.recall() is not None
    host.poll(DISABLED, 3)
    assert host.cache.recall() is None
    assert capfd.readouterr().err.count("polled every second") == 1


def test_change_while_the_query_runs_is_not_missed(host):
    def query():
        host.path.write_text("changed")
        return ONLINE

    host.cache.run(query)
    assert host.cache.recall() is None


def test_failed_query_is_repeated(host):
    def fail():
        raise SundogError("svcs failed")

    with pytest.raises(SundogError):
        host.cache.run(fail)
    assert host.cache.recall() is None
