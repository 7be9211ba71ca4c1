"""The SMF method: a start needs a permit, a stop never does, and svc.startd understands the exit statuses."""

import json
import os
import socketserver
import subprocess
import sys
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from sundog import method
from sundog.errors import SundogError
from sundog.kinds import Condition, State
from sundog.message_codec import restore

LIB = Path(__file__).parents[2] / "lib"
FMRI = "svc:/system/sundog/resource/exec:web,app"
GRANTED = {"ok": True, "epoch": 3, "force": False, "why": "first start"}
REFUSED = {"ok": False, "error": "group web runs on n2", "remedy": "sundog group move web"}


class Coordinator(socketserver.ThreadingUnixStreamServer):
    daemon_threads = True
    permit: dict[str, Any] = GRANTED
    told: dict[str, Any] = {"ok": True}

    def __init__(self, path: str) -> None:
        super().__init__(path, RequestHandler)
        self.asked: list[dict[str, Any]] = []

    def outcomes(self) -> list[dict[str, Any]]:
        return [request for request in self.asked if request["op"] == "outcome"]


class RequestHandler(socketserver.StreamRequestHandler):
    server: Coordinator

    def handle(self) -> None:
        for line in self.rfile:
            request = restore(json.loads(line))
            self.server.asked.append(request)
            answer = self.server.permit if request["op"] == "permit" else self.server.told
            self.wfile.write(json.dumps(answer).encode() + b"\n")


@pytest.fixture
def coordinator(tmp_path: Path) -> Iterator[Coordinator]:
    with Coordinator(str(tmp_path / "control")) as server:
        thread = threading.Thread(target=server.serve_forever, args=(0.01,))
        thread.start()
        yield server
        server.shutdown()
        thread.join()


@pytest.fixture(autouse=True)
def called(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("SMF_FMRI", FMRI)
    monkeypatch.setattr("sundog.resource.exec.SHELL", "/bin/sh")


def exec_arguments(tmp_path: Path, start: str = "", stop: str = "") -> list[str]:
    return [
        "group=web",
        "resource=app",
        f"start={start or '/bin/touch ' + str(tmp_path / 'up')}",
        f"stop={stop}",
        "probe=",
        "timeout=",
        "user=",
        "oneshot=true",
    ]


def test_start_with_a_permit_runs_and_is_reported(coordinator: Coordinator, tmp_path: Path) -> None:
    assert method.main(["exec", "start", *exec_arguments(tmp_path)], str(tmp_path / "control")) == 0
    assert (tmp_path / "up").exists()
    assert coordinator.asked == [
        {"op": "permit", "fmri": FMRI, "group": "web", "resource": "app"},
        {
            "op": "outcome",
            "fmri": FMRI,
            "group": "web",
            "resource": "app",
            "method": "start",
            "ok": True,
            "error": "",
            "remedy": "",
            "refused": False,
        },
    ]


def test_start_without_a_permit_does_nothing_and_prints_the_reason(
    coordinator: Coordinator, tmp_path: Path, capfd: pytest.CaptureFixture[str]
) -> None:
    coordinator.permit = REFUSED
    assert method.main(["exec", "start", *exec_arguments(tmp_path)], str(tmp_path / "control")) == 95
    assert not (tmp_path / "up").exists()
    stderr = capfd.readouterr().err
    assert stderr.count("\n") == 1
    assert "group web runs on n2; sundog group move web" in stderr
    outcome = coordinator.outcomes()[0]
    assert (outcome["ok"], outcome["refused"]) == (False, True)


@pytest.mark.parametrize("answer", [{"ok": "true", "epoch": 1, "force": True, "why": ""}, {}, {"ok": 1}])
def test_only_ok_true_grants_a_permit(coordinator: Coordinator, tmp_path: Path, answer: dict[str, Any]) -> None:
    coordinator.permit = answer
    assert method.main(["exec", "start", *exec_arguments(tmp_path)], str(tmp_path / "control")) == 95
    assert not (tmp_path / "up").exists()


def test_without_a_coordinator_start_is_retried_and_stop_succeeds(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(method, "WAIT_FOR_COORDINATOR_S", 0.1)
    control = str(tmp_path / "control")
    assert method.main(["exec", "start", *exec_arguments(tmp_path)], control) == 1
    assert not (tmp_path / "up").exists()
    monkeypatch.setattr("sundog.resource.exec.terminate", lambda *_: None)  # this machine has no contracts
    stop = f"/bin/touch {tmp_path / 'down'}"
    assert method.main(["exec", "stop", *exec_arguments(tmp_path, stop=stop)], control) == 0
    assert (tmp_path / "down").exists()


def test_a_start_waits_for_a_coordinator_that_comes_back(tmp_path: Path) -> None:
    result: list[int] = []
    control = tmp_path / "control"
    thread = threading.Thread(
        target=lambda: result.append(method.main(["exec", "start", *exec_arguments(tmp_path)], str(control)))
    )
    thread.start()
    with Coordinator(str(control)) as server:
        serving = threading.Thread(target=server.serve_forever, args=(0.01,))
        serving.start()
        thread.join(20)
        server.shutdown()
        serving.join()
    assert result == [0]
    assert (tmp_path / "up").exists()


def test_failed_start_is_reported_with_its_reason(coordinator: Coordinator, tmp_path: Path) -> None:
    assert method.main(["exec", "start", *exec_arguments(tmp_path, start="/bin/false")], str(tmp_path / "control")) == 1
    outcome = coordinator.outcomes()[0]
    assert (outcome["method"], outcome["ok"], outcome["refused"]) == ("start", False, False)
    assert "/bin/false" in outcome["error"]


def test_aborted_stop_is_not_retried(coordinator: Coordinator, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    busy = [SundogError("pool tank is busy"), None]

    def stop(*_: Any) -> None:
        wrong = busy.pop(0)
        if wrong is not None:
            raise wrong

    monkeypatch.setattr("sundog.resource.zpool.stop", stop)
    coordinator.told = {"ok": True, "again": False}
    arguments = ["zpool", "stop", "group=web", "resource=data", "pool=tank"]
    assert [method.main(arguments, str(tmp_path / "control")) for _ in range(2)] == [95, 0]


def fake_zpool_type(monkeypatch: pytest.MonkeyPatch, known: Any) -> None:
    monkeypatch.setattr("sundog.resource.zpool.start", lambda *_: None)
    monkeypatch.setattr("sundog.resource.zpool.read_identities", known, raising=False)


def test_start_reports_the_pool_identity_unless_the_cluster_has_it(
    coordinator: Coordinator, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    fake_zpool_type(monkeypatch, lambda *_: {"pool tank": "17"})
    start = ["zpool", "start", "group=web", "resource=data", "pool=tank"]
    assert method.main(start, str(tmp_path / "control")) == 0
    coordinator.permit = {**GRANTED, "known": {"pool tank": "17"}}
    assert method.main(start, str(tmp_path / "control")) == 0
    assert [outcome.get("known") for outcome in coordinator.outcomes()] == [{"pool tank": "17"}, None]


def test_start_renews_the_hints_of_a_pool_without_health_checks(coordinator, tmp_path, monkeypatch):
    identities = {"pool tank": "17", "program hint mounts tank": "/tank"}
    fake_zpool_type(monkeypatch, lambda *_: identities)
    coordinator.permit = {**GRANTED, "known": {"pool tank": "17"}, "identify": True}
    assert method.main(["zpool", "start", "group=web", "resource=data", "pool=tank"], str(tmp_path / "control")) == 0
    assert [outcome.get("known") for outcome in coordinator.outcomes()] == [identities]


def test_pool_starts_even_if_its_identity_cannot_be_read(
    coordinator: Coordinator, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def broken(*_: Any) -> None:
        raise SundogError("zpool is broken")

    fake_zpool_type(monkeypatch, broken)
    assert method.main(["zpool", "start", "group=web", "resource=data", "pool=tank"], str(tmp_path / "control")) == 0
    assert coordinator.outcomes()[0]["ok"] is True


def test_group_method_requests_a_permit_and_reports_outcomes(coordinator: Coordinator, tmp_path: Path) -> None:
    control = str(tmp_path / "control")
    assert method.main(["group", "start", "group=web", "resource="], control) == 0
    assert method.main(["group", "stop", "group=web", "resource="], control) == 0
    assert [request["op"] for request in coordinator.asked] == ["permit", "outcome", "outcome"]
    assert {request["resource"] for request in coordinator.asked} == {""}


@pytest.mark.parametrize(
    "arguments",
    [
        ["exec", "start", "group=web", "colour=red"],
        ["exec", "start", "group=web"],
        ["teapot", "start", "group=web"],
        ["exec", "start", "start=%ZZ"],
        ["exec", "start", "nonsense"],
        ["exec", "brew"],
        [],
    ],
)
def test_invalid_arguments_exit_with_smf_exit_err_config(
    coordinator: Coordinator, tmp_path: Path, arguments: list[str]
) -> None:
    assert method.main(arguments, str(tmp_path / "control")) == 96


@pytest.mark.parametrize(
    ("arguments", "status", "said"),
    [
        (["zpool", "probe", "pol=x"], 96, "parameters pol do not fit the type, which takes pool;"),
        (["zpol", "probe", "pool=x"], 96, "there is no resource type 'zpol'"),
        (["zpool", "probe"], 96, "parameters none do not fit the type, which takes pool;"),
        (["group", "probe"], 96, "there is no resource type 'group'"),
        (["zpool", "probe", "pool=x"], 1, "zpool is broken"),
    ],
)
def test_manual_probe_reports_why_the_state_is_unknown(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capfd: pytest.CaptureFixture[str],
    arguments: list[str],
    status: int,
    said: str,
) -> None:
    def broken(*_: Any) -> None:
        raise SundogError("zpool is broken")

    monkeypatch.setattr("sundog.resource.zpool.probe", broken)
    monkeypatch.delenv("SMF_FMRI")
    assert method.main(arguments, str(tmp_path / "control")) == status
    out, err = capfd.readouterr()
    assert (out, err.count("\n")) == ("", 1)
    assert err.startswith(f"sundog: probe method of {arguments[0]}: ") and said in err


def test_successful_probe_prints_only_the_state(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr("sundog.resource.zpool.probe", lambda *_: State(Condition.OFFLINE, "not imported"))
    assert method.main(["zpool", "probe", "pool=x"], str(tmp_path / "control")) == 1
    assert capfd.readouterr() == (f"{State(Condition.OFFLINE, 'not imported')}\n", "")


@pytest.mark.parametrize("kind", ["zpool", "zfs-replica"])
def test_a_method_imports_only_what_its_type_needs(kind: str) -> None:
    code = (
        f"import sys, sundog.method; sundog.method.load_type({kind!r}); import sundog.solaris.host\n"
        "print(*sorted(set(sys.modules) & {'asyncio', 'dataclasses', 'ipaddress', 'logging', 'subprocess', 'yaml',"
        " 'sundog.resource.zone', 'sundog.config.model', 'sundog.core'}))"
    )
    result = subprocess.run(
        [sys.executable, "-S", "-c", code],
        capture_output=True,
        text=True,
        check=True,
        env={**os.environ, "PYTHONPATH": str(LIB)},
    )
    assert result.stdout == "\n"


@pytest.mark.parametrize(
    "module, unwanted",
    [
        ("resource.parts._pool.pool_stale_check", {"dataclasses", "inspect"}),
        ("resource.zone", {"shutil", "glob"}),
    ],
)
def test_a_failover_waits_for_no_slow_import(module: str, unwanted: set[str]) -> None:
    code = f"import sys; sys.path.insert(0, {str(LIB)!r}); import sundog.{module}; print(*sys.modules)"
    result = subprocess.run([sys.executable, "-IS", "-c", code], capture_output=True, text=True, check=True)
    assert unwanted & set(result.stdout.split()) == set()


def test_group_method_imports_almost_no_modules(coordinator, tmp_path):
    code = (
        f"import sys, sundog.method; print(sundog.method.main(['group', 'start'], '{tmp_path}/control'),"
        " *sorted(set(sys.modules) & {'typing', 'sundog.kinds'}))"
    )
    result = subprocess.run([sys.executable, "-S", "-c", code], capture_output=True, text=True, check=True)
    assert result.stdout == "0\n"


@pytest.mark.parametrize("stretched, status", [("web", 0), ("db", 1)])
def test_timeout_multiplier_applies_only_to_methods_of_its_group(coordinator, tmp_path, stretched, status):
    (tmp_path / "stretch").write_text(f"{stretched} 100.0\n")
    slow = exec_arguments(tmp_path, f"/bin/sleep {30 if status else 1.2}")
    given = ["timeout=1s" if word == "timeout=" else word for word in slow]
    assert method.main(["exec", "start", *given], str(tmp_path / "control")) == status
