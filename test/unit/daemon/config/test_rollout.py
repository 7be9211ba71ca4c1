"""A node activates the configuration that the ledger names, however many attempts fail first."""

import asyncio
import gc
import threading
from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from sundog import runtime
from sundog.config.load import parse
from sundog.config.membership_edits import without_node
from sundog.core.ledger import formats
from sundog.core.ledger.ledger import Ledger, Member
from sundog.core.messages.effects import FetchConfig
from sundog.daemon.config import retries, rollout
from sundog.daemon.config.bundle_store_and_transfer import Bundle, BundleStore
from sundog.daemon.config.rollout import ConfigRollout
from sundog.daemon.config_changes.plan import make_plan, submit
from sundog.errors import ConfigProblem, SundogError
from sundog.platforms.service_manager import UnitSetupFailed
from unit.components import ignore
from virtual import threads
from virtual.process import run_in_virtual_time

OLD = """
cluster: shop
key_file: /etc/sundog/key
nodes:
  n1: {addresses: [127.0.0.1]}
  n2: {addresses: [127.0.0.2]}
links:
  private: {type: lan, network: 127.0.0.0/24}
"""
NEW = (
    OLD
    + """
groups:
  web:
    nodes: [n1, n2]
    resources:
      app: {type: task, start: a.sh}
"""
)


class Task(NamedTuple):
    start: str


class RolloutFixture:
    """Node n1, with the new configuration in its bundle store. `does` stands in for the update of SMF."""

    def __init__(self, tmp_path: Path, does: Callable[[], None] = lambda: None) -> None:
        self.loop = asyncio.get_running_loop()
        self.told: list[tuple[str, str]] = []
        self.failed: list[Any] = []
        self.asked: list[str] = []
        self.happened: list[Any] = []
        self.running: tuple[str, ...] = ()
        self.held: list[str] = []
        self.loop.set_exception_handler(lambda loop, context: self.failed.append(context))
        self.shelf = BundleStore(str(tmp_path / "kept"), str(tmp_path / "etc"))
        self.settlement = ConfigRollout(
            self.loop,
            runtime.current().create_pool(1, "units"),
            parse(OLD, name="cluster.yaml", types={"task": Task}, files={}),
            "n1",
            bytes(32),
            self.shelf,
            {"task": Task},
            self,
            Ledger,
            self.ask,
            lambda cluster: does(),
            self.happened.append,
            lambda code, severity, text: self.told.append((code, text)),
            link_states=lambda peer: {},
            list_forwarders=lambda peer: [],
            list_added_endpoints=list,
            on_failures_changed=ignore,
            on_groups_changed=ignore,
            serve_request=None,
        )
        self.new = Bundle(NEW, {"a.sh": "exit 0"})
        self.shelf.put(self.new)
        self.order = FetchConfig(3, self.new.digest, "n2")

    def reconfigure(self, cluster: Any) -> None:
        """Stand in for `Execution`."""

    def hold(self, groups: Any = ()) -> None:
        """Stand in for `Execution`."""
        self.held = list(groups)

    def refuse_held(self, reason: str) -> None:
        """Stand in for `Execution`."""

    def active(self) -> tuple[str, ...]:
        return self.running

    async def ask(self, request: Any) -> dict[str, Any]:
        self.asked.append(getattr(request, "digest", ""))
        return {"ok": True, "text": ""}

    async def apply(self, source: str) -> dict[str, Any]:
        settlement = self.settlement
        plan = make_plan(settlement, settlement.cluster, await settlement.parse_config(source, {}), None)
        return await submit(settlement, plan)

    async def until(self, claim: Callable[[], Any]) -> None:
        while not claim():
            await asyncio.sleep(0.005)


@pytest.fixture(autouse=True)
def quick(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(rollout, "_RETRY_S", 0.02)


def play(scene: Callable[[], Any]) -> None:
    run_in_virtual_time(scene(), within_s=20)


def test_write_error_is_logged_and_retried(tmp_path: Path) -> None:
    async def scene() -> None:
        (tmp_path / "etc").mkdir()
        (tmp_path / "etc/files").write_text("in the way")
        one = RolloutFixture(tmp_path)
        tried: list[Bundle] = []
        install = one.shelf.install
        one.shelf.install = lambda bundle: tried.append(bundle) or install(bundle)  # type: ignore[method-assign,func-returns-value]
        one.settlement.start_rollout(one.order)
        await one.until(lambda: len(tried) > 3)
        code, text = one.told[0]
        assert code == "CONFIG-NOT-TAKEN" and str(tmp_path / "etc/files") in text and "df -h" in text
        assert len(one.told) == 1, "the same error is logged once"
        (tmp_path / "etc/files").unlink()
        await one.until(lambda: one.happened)
        assert (tmp_path / "etc/cluster.yaml").read_text() == NEW and not one.failed

    play(scene)


@pytest.mark.parametrize(
    "trouble",
    [OSError(28, "No space left on device"), OSError(24, "Too many open files", "/tmp"), SundogError("svccfg failed")],
)
def test_local_errors_are_retried(tmp_path: Path, trouble: Exception) -> None:
    def does() -> None:
        if len(tries) < 2:
            tries.append(trouble)
            raise trouble

    tries: list[Exception] = []

    async def scene() -> None:
        (tmp_path / "etc").mkdir()
        one = RolloutFixture(tmp_path, does)
        one.settlement.start_rollout(one.order)
        await one.until(lambda: one.happened)
        assert [code for code, _ in one.told] == ["CONFIG-NOT-TAKEN", "CONFIGURED"]
        assert not one.failed

    play(scene)


def test_unexpected_exception_reaches_event_loop(tmp_path: Path) -> None:
    def does() -> None:
        raise LookupError("a defect")

    async def scene() -> None:
        (tmp_path / "etc").mkdir()
        one = RolloutFixture(tmp_path, does)
        one.settlement.start_rollout(one.order)
        await one.until(lambda: one.failed)
        assert isinstance(one.failed[0]["exception"], LookupError)

    play(scene)


def test_apply_that_cannot_be_stored_is_refused_with_the_path(tmp_path: Path) -> None:
    async def scene() -> None:
        one = RolloutFixture(tmp_path)
        one.shelf.directory = str(tmp_path / "etc/bundles")
        (tmp_path / "etc").write_text("in the way")
        with pytest.raises(SundogError, match="etc/bundles.*df -h"):
            await one.apply(NEW)

    play(scene)


def test_bundle_proposed_during_another_rollout_is_not_pruned(tmp_path: Path) -> None:
    newer = NEW.replace("a.sh", "b.sh").replace("web", "db")

    async def scene() -> None:
        (tmp_path / "etc").mkdir()
        began = asyncio.Event()
        goes_on = threads.Event()

        def does() -> None:
            one.loop.call_soon_threadsafe(began.set)
            assert goes_on.wait(10)

        one = RolloutFixture(tmp_path, does)
        one.shelf.put(Bundle("older"))
        one.settlement.start_rollout(one.order)
        await began.wait()
        applied = asyncio.ensure_future(one.apply(newer))
        await one.until(lambda: one.asked)
        goes_on.set()
        await one.until(lambda: one.happened)
        assert one.shelf.get(Bundle("older").digest) is None
        asked = Bundle(newer)
        assert one.asked == [asked.digest] and one.shelf.get(asked.digest) == asked
        one.settlement.start_rollout(FetchConfig(4, asked.digest, "n1"))
        assert (await applied)["ok"]
        assert (tmp_path / "etc/cluster.yaml").read_text() == newer
        assert sorted(path.name for path in (tmp_path / "kept").iterdir()) == [asked.digest]

    play(scene)


@pytest.mark.parametrize("trouble", ["", "no"])
def test_starts_of_changed_group_wait_for_its_instances(tmp_path: Path, trouble: str) -> None:
    """The group is offline, so the change is allowed. An operator may bring it online during the rollout."""

    async def scene() -> None:
        held: list[list[str]] = []

        def makes() -> None:
            held.append(list(here.held))
            if trouble and len(held) == 2:
                raise SundogError(trouble)

        (tmp_path / "etc").mkdir()
        here = RolloutFixture(tmp_path, makes)
        here.settlement.start_rollout(here.order)
        await here.until(lambda: here.happened)
        changed = Bundle(NEW.replace("a.sh", "b.sh"), {"b.sh": "exit 1"})
        here.shelf.put(changed)
        here.settlement.start_rollout(FetchConfig(4, changed.digest, "n2"))
        await here.until(lambda: here.happened[1:] or "CONFIG-NOT-TAKEN" in dict(here.told))
        assert held[:2] == [[], ["web"]] and here.held == []

    play(scene)


def test_rollout_waits_while_changed_group_is_active(tmp_path: Path) -> None:
    async def scene() -> None:
        here = RolloutFixture(tmp_path)
        here.settlement.start_rollout(here.order)
        await here.until(lambda: here.happened)
        here.running = ("web",)
        changed = Bundle(NEW.replace("a.sh", "b.sh"), {"b.sh": "exit 1"})
        here.shelf.put(changed)
        here.settlement.start_rollout(FetchConfig(4, changed.digest, "n2"))
        await here.until(lambda: any(code == "CONFIG-NOT-TAKEN" for code, _ in here.told))
        assert "group web: its resources change while it is active on this node" in here.told[-1][1]
        assert len(here.happened) == 1
        here.running = ()
        await here.until(lambda: len(here.happened) == 2)

    play(scene)


def test_voting_quorum_device_cannot_be_renamed(tmp_path: Path) -> None:
    """Two names would be two writers of one partition while the voters change."""
    disk = "quorum: {{holders: {{{}: {{type: disk, device: /dev/rdsk/c0t5d0s6}}}}}}\n"

    async def scene() -> None:
        (tmp_path / "etc").mkdir()
        one = RolloutFixture(tmp_path)
        one.settlement.cluster = parse(OLD + disk.format("disk1"), name="cluster.yaml", types={}, files={})
        assert (await one.apply(OLD + disk.format("disk2")))["ok"], "it has no vote yet"
        one.settlement.ledger = lambda: Ledger(voters={"disk1": "x"})
        with pytest.raises(SundogError, match="quorum device disk2 is the same device as disk1, which still votes"):
            await one.apply(OLD + disk.format("disk2"))

    play(scene)


def test_older_configuration_is_never_written_after_newer(tmp_path: Path) -> None:
    goes_on = threads.Event()
    written = []

    def does() -> None:
        written.append((tmp_path / "etc/cluster.yaml").read_text())
        if len(written) == 1:
            goes_on.wait(10)

    async def scene() -> None:
        (tmp_path / "etc").mkdir()
        one = RolloutFixture(tmp_path, does)
        one.settlement.pool = runtime.current().create_pool(4, "units")
        one.settlement.start_rollout(one.order)
        await one.until(lambda: written)
        newest = Bundle(NEW + "# and again\n", {"a.sh": "exit 0"})
        one.shelf.put(newest)
        one.settlement.start_rollout(FetchConfig(4, newest.digest, "n2"))
        await asyncio.sleep(0.05)
        assert len(written) == 1, "the newer one waits"
        goes_on.set()
        await one.until(lambda: one.happened)
        assert written == [NEW, newest.source] and [one.version for one in one.happened] == [4] and not one.failed

    play(scene)


def test_close_waits_for_file_installation_but_not_for_smf(
    tmp_path: Path,
) -> None:
    """This needs a real thread: `close` blocks the event loop on a lock."""
    began = threading.Event()
    goes_on = threading.Event()
    hangs = threading.Event()

    async def scene() -> None:
        (tmp_path / "etc").mkdir()
        one = RolloutFixture(tmp_path, lambda: hangs.wait() and None)
        install = one.shelf.install

        def slowly(bundle: Bundle) -> None:
            began.set()
            goes_on.wait()
            install(bundle)

        one.shelf.install = slowly  # type: ignore[method-assign]
        one.settlement.start_rollout(one.order)
        await one.until(began.is_set)
        threading.Timer(0.1, goes_on.set).start()
        await one.settlement.close()
        assert (tmp_path / "etc/cluster.yaml").read_text() == NEW and not hangs.is_set()

    try:
        asyncio.run(scene())
    finally:
        goes_on.set()
        hangs.set()


def test_groups_without_instances_stay_held_during_next_rollout(
    tmp_path: Path,
) -> None:
    """A coordinator that was restarted while groups ran has not yet set up the instances of its own configuration."""

    async def scene() -> None:
        (tmp_path / "etc").mkdir()
        held: list[list[str]] = []
        goes_on = threads.Event()

        def makes() -> None:
            held.append(here.held)
            goes_on.wait(10)

        here = RolloutFixture(tmp_path, makes)
        here.settlement.catch_up(makes, ["db"])
        await here.until(lambda: held)
        here.settlement.start_rollout(here.order)
        await asyncio.sleep(0.05)
        assert held == [["db"]] and here.held == ["db"] and not here.happened
        goes_on.set()
        await here.until(lambda: here.happened)
        assert held == [["db"], ["db"]] and here.held == []

    play(scene)


def test_failed_instances_are_retried_while_their_groups_wait(tmp_path: Path) -> None:
    async def scene() -> None:
        here = RolloutFixture(tmp_path)
        tried = []

        def makes() -> None:
            tried.append(here.held)
            if len(tried) < 3:
                raise SundogError("svccfg failed")

        here.settlement.catch_up(makes, ["db"])
        await here.until(lambda: here.held == [])
        assert tried == [["db"]] * 3
        assert [code for code, _ in here.told] == ["CONFIG-NOT-TAKEN"]

    play(scene)


def test_group_refused_by_smf_is_held_and_logged_once_while_configuration_is_activated(tmp_path: Path) -> None:
    def does() -> None:
        tries.append(None)
        if len(tries) < 3:
            raise UnitSetupFailed.for_groups("SMF instances", {"web": "svccfg refused 'add web,app'"})

    tries: list[None] = []

    async def scene() -> None:
        (tmp_path / "etc").mkdir()
        here = RolloutFixture(tmp_path, does)
        here.settlement.start_rollout(here.order)
        await here.until(lambda: here.happened)
        assert here.held == ["web"] and list(here.settlement.failures) == ["web"]
        await here.until(lambda: not here.settlement.failures)
        assert here.held == []
        assert [code for code, _ in here.told] == ["CONFIGURED", "CONFIG-NOT-TAKEN", "CONFIGURED"]

    play(scene)


def test_smf_failures_back_off_until_an_operator_asks(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    async def scene() -> None:
        here = RolloutFixture(tmp_path)
        tries = []
        pauses = []

        async def attempt() -> None:
            tries.append(None)
            if len(tries) <= 13:
                raise UnitSetupFailed.for_groups("SMF instances", {"web": "svccfg refused 'add web,app'"})

        async def back_off(seconds: float, version: int) -> None:
            pauses.append(seconds)
            if len(pauses) == 13:
                await real(3600.0, version)

        real = here.settlement._retrier._back_off
        monkeypatch.setattr(here.settlement._retrier, "_back_off", back_off)
        monkeypatch.setattr(retries, "ERROR_GRACE_S", 0.0)
        insisting = asyncio.ensure_future(here.settlement._retrier.retry_until_done("configuration 3", attempt))
        await here.until(lambda: len(pauses) == 13)
        assert pauses[:3] == [0.02, 0.04, 0.08] and pauses[-2:] == [30.0, 30.0] and not insisting.done()
        await here.settlement.wait_for_layout(3)
        await insisting

    play(scene)


def test_failing_layout_overtaken_by_new_configuration_does_not_end_daemon(tmp_path: Path) -> None:
    def fails() -> None:
        begun.set()
        overtaken.wait(20)
        raise UnitSetupFailed.for_groups("SMF instances", {"old": "svccfg has failed"})

    begun = threads.Event()
    overtaken = threads.Event()

    async def scene() -> None:
        (tmp_path / "etc").mkdir()
        here = RolloutFixture(tmp_path)
        here.settlement.catch_up(fails, ())
        await here.until(begun.is_set)
        here.settlement.start_rollout(here.order)
        await here.until(here.settlement._catch_up_task.done)
        overtaken.set()
        await here.until(lambda: here.happened)
        gc.collect()
        assert not here.failed

    play(scene)


def test_a_value_that_svccfg_cannot_read_is_refused_on_the_control_socket_too(tmp_path: Path) -> None:
    async def scene() -> None:
        (tmp_path / "etc").mkdir()
        here = RolloutFixture(tmp_path)
        with pytest.raises(
            SundogError, match="groups.web.resources.app.start is too long: .* the limit for one value is 1022"
        ):
            await here.apply(NEW.replace("a.sh", "a" * 1023))
        assert not here.asked

    play(scene)


def test_new_setting_waits_until_every_node_can_read_it(tmp_path: Path) -> None:
    accepted = NEW + "no_tie_breaker: accept\n"

    async def scene() -> None:
        (tmp_path / "etc").mkdir()
        one = RolloutFixture(tmp_path)
        with pytest.raises(SundogError, match="no_tie_breaker: not every node.*just after a start, wait a few"):
            await one.apply(accepted)
        one.settlement.ledger = lambda: Ledger(format=formats.NEWEST)
        assert (await one.apply(accepted))["ok"]

    play(scene)


def test_node_missing_from_active_configuration_waits_and_logs_remedy(tmp_path: Path) -> None:
    async def scene() -> None:
        one = RolloutFixture(tmp_path)
        without = Bundle(without_node(OLD, "n1"))
        one.shelf.put(without)
        one.settlement.start_rollout(FetchConfig(4, without.digest, "n2"))
        await one.until(lambda: one.told)
        assert "sundog node add n1" in one.told[0][1] and not one.happened
        with pytest.raises(ConfigProblem, match="this node, n1, is not in the new configuration"):
            await one.apply(without.source)

    play(scene)


def test_node_with_outdated_configuration_does_not_remove_unknown_member(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Nothing would have checked whether that member has a group or a vote."""
    monkeypatch.setattr(rollout, "_COMMIT_TIMEOUT_S", 0.0)

    async def scene() -> None:
        one = RolloutFixture(tmp_path)
        one.settlement.ledger = lambda: Ledger(5, 2, "newer", {"n3": Member("b", 1, "h")})
        with pytest.raises(ConfigProblem, match="n3 is a member of the cluster, but is in neither configuration"):
            await one.apply(OLD)
        one.settlement.ledger = lambda: Ledger(5, 2, "newer", {"n3": Member("b", 1, "h", False)})
        assert (await one.apply(OLD))["ok"] and one.asked

    play(scene)


@pytest.mark.parametrize("fails", [True, False], ids=["while it fails", "while it is written"])
def test_configuration_rolled_back_during_rollout_is_not_activated(tmp_path: Path, fails: bool) -> None:
    async def scene() -> None:
        (tmp_path / "etc").mkdir()
        here = RolloutFixture(tmp_path)
        written = []
        old = here.settlement.cluster

        def write(cluster: Any) -> None:
            written.append(cluster.source)
            here.settlement.ledger = lambda: Ledger(config_version=4, config_digest=old.digest)
            if fails and cluster.digest != old.digest:
                raise SundogError("svccfg failed")

        here.settlement.define_units = write
        here.settlement.start_rollout(here.order)
        await here.until(lambda: here.happened)
        assert [(one.cluster.digest, one.version) for one in here.happened] == [(old.digest, 4)]
        assert written == [NEW, OLD] and (tmp_path / "etc/cluster.yaml").read_text() == OLD
        assert not here.held and not here.failed

    play(scene)
