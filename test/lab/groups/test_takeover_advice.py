"""An operator who types only the commands in the status and the mails ends with production's newest rows."""

import re

import pytest

from lab.mail_server import mail_server
from lab.replica_site import other_node, replica_lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1800)]

CLUSTER = """cluster: site
timing: {timeout: 10s}
nodes:
  n1: {addresses: [10.219.0.1], site: east}
  n2: {addresses: [10.219.0.2], site: west, votes: 0}
links:
  public: {type: lan, network: 10.219.0.0/24}
alerts:
  ops: {type: mail, to: [ops@example.com], server: 10.219.0.9}
groups:
  shop:
    nodes: [n1, n2]
    resources:
      data: {type: zfs-replica, dataset: tank/shop, every: 30s, max_loss: 10m}
"""
TIME = r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d"


class Operator:
    """Reads the mails and the status in the west. Knows what has happened to the east, but no command."""

    def __init__(self, site, inbox):
        self.site = site
        self.inbox = inbox
        self.old_mails = set()

    def put_mails_away(self):
        self.old_mails = set(self.inbox.keys())

    def read_mails(self):
        mails = (mail for key, mail in self.inbox.items() if key not in self.old_mails)
        return "\n@\n".join(mail.get_payload(decode=True).decode() for mail in mails)

    def read_status(self):
        return self.site.sundog("n2", "status").stdout

    def await_text(self, read, pattern):
        return self.site.until(pattern, lambda: re.search(pattern, " ".join(read().split())), 300)

    def await_advice(self, read, occasion):
        """Return the first command that follows these words."""
        return self.await_text(read, f"{occasion}[^']*'sundog ([^']+)'")[1]

    def confirm(self, command):
        return self.site.run("n2", f"{command} --yes")

    def take_over(self):
        self.put_mails_away()
        command = self.await_advice(self.read_mails, "verified that the site is powered off")
        self.confirm(command)

    def fail_back(self, owner):
        command = self.await_advice(self.read_mails, "to fail back")
        await_standby(self.site, owner)
        self.confirm(command)
        await_standby(self.site, "n1")

    def await_kept_data_of_split_brain(self, node):
        since = self.await_text(self.read_mails, rf"at once, from ({TIME}) [^@]*?To do: the writes of shop")[1]

        def choose():
            lines = [line for line in self.read_mails().splitlines() if line.startswith(f"{node} keeps data")]
            periods = re.findall(rf"(\S+), with writes (?:from ({TIME}) UTC|up) to ({TIME}) UTC", "\n".join(lines))
            return {name for name, first, last in periods if first <= since <= last}

        (dataset,) = self.site.until("a mail has the kept data", choose, 300)
        return dataset


def await_standby(site, owner):
    standby = other_node(owner)
    site.until(f"{standby} is in step", lambda: site.owner(standby) == owner and site.copy(standby, standby)["in_step"])


def write_row(site, node, row):
    site.sh(node, f"echo {row} | dd of=/shop/row-{row} conv=fsync 2>/dev/null")


def read_rows(site):
    return set(site.sh("n1", "cat /shop/row-*").split())


def take_over_by_mistake(site, operator, row):
    site.lab.cut("n1", peer="n2")
    operator.take_over()
    write_row(site, "n2", "stray")
    write_row(site, "n1", row)


@pytest.fixture
def operator(tmp_path):
    lab = replica_lab(tmp_path, "adv", 219, "", files={"/etc/sundog/cluster.yaml": CLUSTER})
    with lab as site, mail_server(site.lab, "third", "10.219.0.9", tmp_path / "mail") as inbox:
        yield Operator(site, inbox)


def test_the_printed_advice_leads_through_a_real_and_two_mistaken_takeovers(operator):
    site = operator.site
    site.sh("n1", "zfs create -o mountpoint=/shop tank/shop")
    site.start()
    await_standby(site, "n1")
    write_row(site, "n1", "first")
    site.sync("n1")

    # The east is lost, with a row that becomes the oldest kept data. Nobody discards that.
    site.lab.cut("n1", peer="n2")
    write_row(site, "n1", "unsent")
    site.lab.kill("n1")
    operator.take_over()
    write_row(site, "n2", "second")
    operator.await_text(operator.read_status, "if it was lost, restore its network, and then its power")
    site.lab.heal()
    site.boot("n1")
    operator.fail_back("n2")
    operator.await_text(operator.read_mails, "n1 keeps data")
    assert read_rows(site) == {"first", "second"}

    # The east still runs, and the operator learns of that in time.
    take_over_by_mistake(site, operator, "third")
    command = operator.await_advice(operator.read_status, "if site east still runs")
    assert command == operator.await_advice(operator.read_mails, "if site east still runs")
    operator.confirm(command)
    operator.await_text(operator.read_status, "reconnect the sites now")
    assert "sundog site takeover" not in operator.read_status()
    site.lab.heal()
    operator.await_text(operator.read_mails, "shop ran on n1, n2 at once.*no restore is needed")
    await_standby(site, "n1")
    site.sync("n1")
    assert read_rows(site) == {"first", "second", "third"}

    # This time, the WAN returns by itself.
    take_over_by_mistake(site, operator, "newest")
    site.lab.heal()
    command = operator.await_advice(operator.read_mails, "to serve them instead of the present data")
    dataset = operator.await_kept_data_of_split_brain(command.split()[-1])
    assert "replica restore shop DATASET --node n1" in " ".join(operator.read_status().split())
    await_standby(site, "n2")
    assert "newer kept data" not in operator.confirm(command.replace("DATASET", dataset))
    operator.fail_back("n1")
    assert read_rows(site) == {"first", "second", "third", "newest"}
    headlines = [one["headline"] for one in site.ask("n1", op="incidents", lines=20)["incidents"]]
    assert len([one for one in headlines if "takeover at site west by root" in one]) == 3, headlines
