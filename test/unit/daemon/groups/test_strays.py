"""Which probes are trusted, and how a host reports its strays."""

import pytest

from sundog.config.load import parse
from sundog.daemon.strays.found_strays import StrayRegister
from sundog.daemon.strays.probe_trust import LOCAL, ProbeTrust, is_file_test_probe, mentions_floating_address, probe_key
from sundog.errors import SundogError
from sundog.kinds import Activity
from sundog.resource import parameters
from sundog.resource._callers.activity_checks import has_activity_check, probe_command

SOURCE = """
cluster: shop
key_file: /etc/sundog/key
nodes: {{n1: {{addresses: [10.0.0.1]}}, n2: {{addresses: [10.0.0.2]}}, n3: {{addresses: [10.0.0.3]}}}}
links: {{public: {{type: lan, network: 10.0.0.0/24}}}}
groups:
  web:
    nodes: [n1, n2]
    resources:
      data: {{type: zpool, pool: tank, watch: {watch}}}
      ip: {{type: floating-ip, address: 10.0.0.10/24}}
      app: {{type: exec, start: /opt/app, probe: '{probe}', needs: [data], watch: {watch}}}
"""
POOL = Activity("pool tank is imported", "zpool export tank", adoptable=True, writes=True)
SERVER = Activity("app runs", "end it")


def cluster(probe="/opt/ask", watch="on"):
    return parse(SOURCE.format(probe=probe, watch=watch), name="cluster.yaml", types=parameters(), files={})


def app(**words):
    return cluster(**words).groups["web"].resources[2]


@pytest.fixture
def trust(tmp_path):
    return ProbeTrust(str(tmp_path / "trust"))


def answer(trust, says_yes, group_is_down=False, has_failed=False):
    return trust.record_result("p", says_yes, group_is_down, has_failed)


def test_local_probe_counts_while_the_group_is_down_and_always_after_a_comparison(trust):
    answer(trust, False, group_is_down=True)
    assert trust.is_trusted("p", True) and not trust.is_trusted("p", False)
    trust.learn("p", [LOCAL])
    assert answer(trust, True) and not trust.is_suspect("p")


def test_probe_of_the_floating_address_never_counts_once_positive_on_a_standby(trust):
    answer(trust, False, group_is_down=True)
    assert not answer(trust, True)
    answer(trust, False, group_is_down=True)
    assert not answer(trust, True, group_is_down=True) and trust.is_suspect("p")


def test_probe_that_is_positive_by_default_gains_no_trust_from_a_negative_result(trust):
    answer(trust, True, group_is_down=True)
    answer(trust, False)
    trust.learn("p", [LOCAL])
    assert not answer(trust, True) and not answer(trust, True, group_is_down=True)


def test_negative_result_where_the_group_has_just_failed_proves_nothing(trust):
    answer(trust, False, group_is_down=True, has_failed=True)
    assert not trust.is_trusted("p", True)


def test_trust_outlasts_a_restart_but_not_a_change_of_the_command(trust, tmp_path):
    key = probe_key("web", app())
    trust.record_result(key, False, True, False)
    trust.save(trust.take_unsaved())
    again = ProbeTrust(str(tmp_path / "trust"))
    assert again.is_trusted(key, True) and not again.is_trusted(probe_key("web", app(probe="/opt/other")), True)


@pytest.fixture
def started(trust):
    """Return a fully trusted probe whose resource has since been started on this node."""
    answer(trust, False)
    trust.learn("p", [LOCAL])
    trust.record_start("p")
    return trust


def test_positive_result_after_the_stop_counts_only_after_a_negative_one(started):
    assert not started.record_positive("p") and not answer(started, True) and started.is_suspect("p")
    answer(started, False)
    assert answer(started, True) and not started.is_suspect("p")


def test_a_file_that_a_power_cut_has_left_is_no_stray(started, tmp_path):
    started.record_negative("p", after_graceful_stop=True)
    started.save(started.take_unsaved())
    started.record_start("p")
    started.record_suspended_end("p", False)
    started.save(started.take_unsaved())
    assert not answer(ProbeTrust(str(tmp_path / "trust")), True)


def test_a_file_from_before_an_upgrade_is_no_stray_although_other_nodes_trust_the_probe(trust):
    trust.learn("p", ["first-no", LOCAL])
    assert not answer(trust, True)


@pytest.mark.parametrize("has_confirmed, is_graceful", [(True, True), (True, False), (False, True)])
def test_probe_fails_only_a_graceful_stop_and_only_if_it_has_confirmed_one_before(started, has_confirmed, is_graceful):
    started.record_negative("p", after_graceful_stop=has_confirmed)
    started.record_start("p")
    if is_graceful:
        started.record_graceful_stop("p")
    assert started.record_positive("p") is (has_confirmed and is_graceful)


@pytest.mark.parametrize(
    "probe, counts",
    [
        ("/opt/ask", True),
        ("/bin/test -f /a && kill -0 $(cat /a)", True),
        ("/bin/test -e /proc/$(cat /a)", True),
        ("/bin/test -f /var/run/app.pid", False),
        ("/usr/bin/test -s /a", False),
        ("/usr/bin/[ -e /a ]", False),
    ],
)
def test_positive_result_after_a_suspended_end_counts_unless_it_is_a_file_test(started, probe, counts):
    started.record_suspended_end("p", is_file_test_probe(app(probe=probe)))
    assert started.record_positive("p") is counts


def test_a_suspension_does_not_bring_back_a_probe_that_is_ignored(started):
    started.record_positive("p")
    started.record_start("p")
    started.record_suspended_end("p", False)
    assert not started.record_positive("p")


@pytest.mark.parametrize("text", ["", "[1]", '{"p": 3}', "\udcff"])
def test_a_damaged_file_means_no_trust(tmp_path, text):
    (tmp_path / "trust").write_text(text, errors="surrogateescape")
    assert not ProbeTrust(str(tmp_path / "trust")).is_trusted("p", True)


@pytest.mark.parametrize("probe, names", [("/opt/ask http://10.0.0.10:80/", True), ("/opt/ask 10.0.0.100", False)])
def test_a_floating_address_in_the_command_is_recognised(probe, names):
    assert mentions_floating_address(cluster(probe), app(probe=probe)) is names


@pytest.mark.parametrize(
    "watch, pool, probe",
    [
        ("on", True, True),
        ("{standby: on}", True, True),
        ("off", True, False),
        ("{standby: off}", False, False),
        ("{standby: false}", False, False),
    ],
)
def test_configuration_selects_what_is_checked_on_standbys(watch, pool, probe):
    data, _, server = cluster(watch=watch).groups["web"].resources
    assert (has_activity_check(data), bool(probe_command(server))) == (pool, probe)


def test_another_value_of_the_key_is_refused():
    with pytest.raises(SundogError, match="watch.standby is .*neither on nor off"):
        cluster(watch="{standby: sometimes}")


@pytest.fixture
def register(tmp_path):
    codes = []
    made = StrayRegister("n2", str(tmp_path / "strays"), lambda code, *_: codes.append(code))
    made.codes = codes
    return made


def test_a_group_is_adoptable_only_if_all_its_strays_are(register):
    register.record(("web", "data"), POOL)
    assert [one.adoptable for one in register.reports(cluster().groups)] == [True]
    register.record(("web", "app"), SERVER)
    (report,) = register.reports(cluster().groups)
    assert not report.adoptable and "end it" in report.text


def test_a_pool_that_was_open_on_two_hosts_is_never_adopted_even_after_a_restart(register, tmp_path):
    register.record(("web", "data"), POOL, is_contested=True)
    register.save()
    again = StrayRegister("n2", str(tmp_path / "strays"), lambda *_: None)
    again.record(("web", "data"), POOL)
    (report,) = again.reports(cluster().groups)
    assert not report.adoptable and "uadmin 5 1" in report.text
    again.record(("web", "data"), None)
    again.record(("web", "data"), POOL)
    assert again.adoptable() == {("web", "data")}


def test_a_stray_is_logged_once_and_stays_until_a_check_finds_it_gone(register):
    register.record(("web", "app"), SERVER)
    register.record(("web", "app"), SERVER)
    assert register.groups() == {"web"}
    register.record(("web", "app"), None)
    assert not register.groups() and register.codes == ["STRAY-ACTIVE", "STRAY-GONE"]


def test_strays_that_an_earlier_release_has_stored_are_read(tmp_path):
    (tmp_path / "strays").write_text('[["web", "data", ["imported", "export it", true, true], 12.5, true]]')
    register = StrayRegister("n2", str(tmp_path / "strays"), lambda *_: None)
    assert register.sightings["web", "data"].overlapped
