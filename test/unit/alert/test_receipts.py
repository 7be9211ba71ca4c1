"""Messages outlive the host that was to send them, and go out once; findings of a single host are sent too."""
import pytest

from sundog.alertd import main, receipts
from sundog.alertd.main import Teller
from sundog.config.model import Alert
from sundog.errors import SundogError
from unit.alert.test_alertd import FALLS, SERVES, Shop, status
from unit.alert.test_incident import lost


class Hosts:
    """Tellers, each with a mail alert and a syslog alert."""

    def __init__(self, folder):
        self.folder, self.sent, self.away = folder, [], {"mail"}
        self.leader, self.up = "n2", "n2 n3"

    def send(self, kind, params, message):
        if kind in self.away:
            raise SundogError("it is away")
        self.sent.append((kind, message.headline))

    def start(self, name):
        shop = Shop(self.folder / name, 1)
        shop.teller._cluster().alerts["log"] = Alert("log", "syslog", None)
        shop.teller = Teller(str(shop.folder), shop.teller._cluster, lambda: status(name, self.leader, self.up),
                             shop.clock, lambda nodes: {one: receipts.read(str(self.folder / one / "alerts"))
                                                        for one in nodes})
        return shop


@pytest.fixture
def hosts(tmp_path, monkeypatch):
    hosts = Hosts(tmp_path)
    monkeypatch.setattr(main.alert, "send", hosts.send)
    return hosts


def test_a_mail_that_waited_for_an_hour_on_a_lost_host_is_sent_once_by_the_next(hosts):
    two, three = hosts.start("n2"), hosts.start("n3")
    for at in range(20, 3700, 300):
        for host in (two, three):
            assert host.at(at, *([] if host.story else [*FALLS, SERVES]))
    hosts.leader, hosts.up, hosts.away = "n3", "n3", set()
    three.at(3700)
    assert not three.at(3710)
    hosts.up = "n2 n3"
    assert not hosts.start("n2").at(3800)
    assert [kind for kind, _ in hosts.sent] == ["syslog", "mail"]


def test_a_leader_that_was_away_during_the_incident_gets_the_mail_from_another_host(hosts):
    two, three = hosts.start("n2"), hosts.start("n3")
    for host in (two, three):
        host.at(20, *FALLS, SERVES)
        host.at(30)
    hosts.leader, hosts.up, hosts.away = "n1", "n1 n3", set()
    one = hosts.start("n1")
    one.at(40, {**SERVES, "late": 1})
    assert not hosts.start("n1").at(45) and not three.at(50)
    assert hosts.sent == [(kind, "db runs on n2; n1 is lost") for kind in ("syslog", "mail")]


def test_what_has_gone_out_is_not_sent_again_when_its_host_is_lost(hosts):
    hosts.away = set()
    two, three = hosts.start("n2"), hosts.start("n3")
    for host in (two, three):
        host.at(20, *FALLS, SERVES)
        assert not host.at(30)
    hosts.leader = hosts.up = "n3"
    three.at(40)
    assert len(hosts.sent) == 2


@pytest.mark.parametrize(("when", "headlines"), [
    ((), ["monitor swap on n2 is bad: 99 % used", "monitor swap on n2 is good again, after: 99 % used"]),
    (("warning",), ["data of db on n2 warns: full on Thursday"])])
def test_a_monitor_of_the_host_is_told_and_warnings_to_those_who_ask(hosts, when, headlines):
    def line(at, code, text, group=""):
        return {**lost(at, "n2"), "code": code, "text": text, "group": group, "own": 1}
    hosts.away = set()
    shop = Shop(hosts.folder, 1, when=when)
    shop.at(61, line(0, "HOST-MONITOR-BAD", "monitor swap: 99 % used"),
            line(0, "RESOURCE-WARNING", "data: full on Thursday", "db"))
    shop.at(105, line(100, "HOST-MONITOR-GOOD", "monitor swap: 9 % used"))
    assert [headline for _, headline in hosts.sent] == headlines
