"""The fence device `vsphere` with scripted replies, for states and faults that VMware's simulator cannot produce."""

import http.client
import threading

import pytest

from sundog.config.load import validate
from sundog.config.model import FenceLevel
from sundog.fence.parts.device import OFF, ON, FenceFailed, LoginRefused, NoAnswer
from sundog.fence.parts.guest import GuestLocked, GuestUuid, uuid_spellings
from sundog.fence.parts.https import HttpsServer, Response
from sundog.fence.parts.power_control import create_device
from sundog.fence.parts.vsphere_session import VsphereFault
from sundog.fence.vsphere import EXAMPLE, Params
from sundog.resource import parameters
from unit.fence.test_guest_location import is_off_believed
from unit.fence.vsphere_servers import fault, method_of, reply

UUID = GuestUuid.example
TIMEOUT_S = 60


def properties(values):
    items = "".join(
        f"<propSet><name>{name}</name><val>{value}</val></propSet>" for name, value in values.items() if value
    )
    return reply("RetrievePropertiesEx", f"<returnval><objects>{items}</objects></returnval>")


def guest(power, connection="connected", question=""):
    return properties(
        {"runtime.powerState": power, "runtime.connectionState": connection, "runtime.question": question}
    )


def failed_task(kind, fields=""):
    error = f'<fault xsi:type="{kind}">{fields}</fault><localizedMessage>no</localizedMessage>'
    return properties({"info": f"<state>error</state><error>{error}</error>"})


@pytest.fixture
def scripted(monkeypatch, tmp_path):
    """Return a function that creates a device. Each script maps a method, "guest" or "task" to a server's reply."""
    password = tmp_path / "password"
    password.touch(0o600)
    password.write_text("secret")
    headers = http.client.HTTPMessage()
    headers["Set-Cookie"] = 'vmware_soap_session="1"; Path=/'

    def create(*scripts):
        def request(server, verb, path, request_headers, body, deadline):
            step = method_of(body.decode())
            if step == "RetrievePropertiesEx":
                step = "task" if b'type="Task"' in body else "guest"
            answer = scripts[int(server.host)].get(step, reply(step, "<returnval>1</returnval>"))
            status, text = answer() if callable(answer) else answer
            return Response(status, "", headers, text.encode())

        monkeypatch.setattr(HttpsServer, "request", request)
        params = Params(tuple(map(str, range(len(scripts)))), UUID, "fence", str(password), "/unused")
        return create_device(FenceLevel("vsphere", params), "n1")

    return create


@pytest.mark.parametrize(("power", "state"), [("poweredOn", ON), ("suspended", ON), ("poweredOff", OFF)])
def test_state_comes_from_the_server_that_has_the_guest(scripted, power, state):
    assert scripted({"FindAllByUuid": reply("FindAllByUuid")}, {"guest": guest(power)}).status(TIMEOUT_S) == state


UNCERTAIN = {
    **{state: guest("poweredOff", state) for state in ("disconnected", "orphaned", "inaccessible", "invalid", "")},
    "new state": guest("frozen"),
    "no state": guest(""),
    "removed": fault("ManagedObjectNotFound"),
    "session always expires": fault("NotAuthenticated"),
    "service down": (503, "unavailable"),
    "web page": (200, "<html/>"),
    "cut short": (200, guest("poweredOff")[1][:-5]),
    "document type": (200, "<!DOCTYPE a>" + guest("poweredOff")[1]),
}


@pytest.mark.parametrize("case", UNCERTAIN)
def test_uncertain_server_prevents_off_and_a_start_but_not_on(scripted, case):
    uncertain = {"guest": UNCERTAIN[case]}
    device = scripted({"guest": guest("poweredOff"), "PowerOnVM_Task": pytest.fail}, uncertain)
    device.memory["stopped"] = "0 1"
    for call in (device.status, device.on):
        with pytest.raises(FenceFailed):
            call(TIMEOUT_S)
    device = scripted({"guest": guest("poweredOn")}, uncertain)
    assert device.status(TIMEOUT_S) == ON
    with pytest.raises(FenceFailed):
        device.guest_uuid(TIMEOUT_S)


def test_an_old_registration_is_no_proof(scripted):
    off = {"guest": guest("poweredOff")}
    before = scripted(off, {"guest": guest("poweredOn")})
    assert before.status(TIMEOUT_S) == ON
    assert is_off_believed(before, scripted(off, off))
    assert not is_off_believed(before, scripted(off))
    assert not is_off_believed(before, scripted(off, {"FindAllByUuid": reply("FindAllByUuid")}))


def test_migration_that_overtakes_the_questions_is_not_off(scripted):
    target = iter([guest("poweredOff"), guest("poweredOn")])
    assert scripted({"guest": guest("poweredOff")}, {"guest": lambda: next(target)}).status(TIMEOUT_S) == ON


@pytest.mark.slow
def test_hung_server_does_not_prevent_the_power_off_but_its_confirmation(scripted):
    released = threading.Event()
    owner = {"guest": guest("poweredOn"), "task": properties({"info": "<state>success</state>"})}
    device = scripted({"RetrieveServiceContent": lambda: released.wait() and fault("SystemError")}, owner)
    try:
        device.off(6)
        assert device.memory
        owner["guest"] = guest("poweredOff")
        with pytest.raises(NoAnswer):
            device.status(0.1)
    finally:
        released.set()
        for thread in threading.enumerate():
            if thread.name == "vsphere":
                thread.join()


@pytest.mark.parametrize("kind", ["InvalidLogin", "NoPermission"])
def test_refused_login_is_reported_although_another_server_has_the_guest(scripted, kind):
    with pytest.raises(LoginRefused):
        scripted({"guest": guest("poweredOn")}, {"Login": fault(kind)}).status(TIMEOUT_S)


@pytest.mark.parametrize(("step", "encode"), [("PowerOffVM_Task", fault), ("task", failed_task)])
@pytest.mark.parametrize(
    ("kind", "fields", "error_class", "said"),
    [
        ("TaskInProgress", "", GuestLocked, "no"),
        ("QuestionPending", "<text>Retry?</text>", GuestLocked, "Retry?"),
        ("RestrictedVersion", "", FenceFailed, "no"),
        ("NoPermission", "<privilegeId>PowerOff</privilegeId>", FenceFailed, "PowerOff"),
        ("InvalidPowerState", "<existingState>suspended</existingState>", VsphereFault, "no"),
    ],
)
def test_refused_power_off_gives_its_cause(scripted, step, encode, kind, fields, error_class, said):
    device = scripted({"guest": guest("poweredOn"), step: encode(kind, fields)})
    with pytest.raises(FenceFailed) as raised:
        device.off(TIMEOUT_S)
    assert (type(raised.value), raised.value.said, device.memory) == (error_class, said, {})


def test_reading_the_uuid_reveals_a_missing_privilege(scripted):
    denied = reply("HasPrivilegeOnEntity", "<returnval>false</returnval>")
    device = scripted({"guest": guest("poweredOn")}, {"guest": guest("poweredOff"), "HasPrivilegeOnEntity": denied})
    assert device.status(TIMEOUT_S) == ON
    with pytest.raises(FenceFailed) as raised:
        device.guest_uuid(TIMEOUT_S)
    assert raised.value.said == "VirtualMachine.Interact.PowerOff"


@pytest.mark.parametrize("answer", [fault("NoPermission"), (503, ""), reply("HasPrivilegeOnEntity")])
def test_server_that_does_not_report_privileges_still_gives_the_uuid(scripted, answer):
    device = scripted({"guest": guest("poweredOn"), "HasPrivilegeOnEntity": answer})
    assert device.guest_uuid(TIMEOUT_S) in uuid_spellings(UUID)


def test_question_explains_a_task_that_does_not_end(scripted):
    task = iter([properties({"info": "<state>queued</state>"}), (504, "")])
    device = scripted(
        {"guest": guest("poweredOn", question="<id>1</id><text>Retry?</text>"), "task": lambda: next(task)}
    )
    with pytest.raises(GuestLocked) as raised:
        device.off(TIMEOUT_S)
    assert raised.value.said == "Retry?"


def test_guest_that_another_node_has_stopped_is_started_on_that_server(scripted):
    starts = []

    def server(name):
        def start():
            starts.append(name)
            return reply("PowerOnVM_Task", "<returnval>1</returnval>")

        return {"guest": guest("poweredOff"), "PowerOnVM_Task": start, "task": failed_task("NoPermission")}

    device = scripted(server("0"), server("1"))
    with pytest.raises(FenceFailed, match="may be stale"):
        device.on(TIMEOUT_S)
    device.recall_stop("1")
    with pytest.raises(FenceFailed):
        device.on(TIMEOUT_S)
    assert starts == ["1"]


def test_place_of_the_last_stop_is_forgotten_once_the_guest_runs(scripted):
    device = scripted({"guest": guest("poweredOn")})
    device.memory["stopped"] = "0 1"
    device.status(TIMEOUT_S)
    assert not device.memory


@pytest.mark.parametrize(
    ("level", "is_valid"),
    [
        (EXAMPLE.replace("4214", "4215"), True),
        (EXAMPLE.replace("4214", "4215").replace("[vcenter]", "[]"), False),
        (EXAMPLE.replace(UUID, uuid_spellings(UUID)[1]), False),
        (EXAMPLE.replace(UUID, "n2"), False),
    ],
    ids=["other guest", "no hosts", "same guest", "no UUID"],
)
def test_each_node_needs_a_server_and_its_own_guest(level, is_valid):
    text = f"""cluster: shop
nodes: {{n1: {{addresses: [10.0.0.1]}}, n2: {{addresses: [10.0.0.2]}}, n3: {{addresses: [10.0.0.3]}}}}
links: {{public: {{type: lan, network: 10.0.0.0/24}}}}
fence: {{n1: [{EXAMPLE}], n2: [{level}]}}
"""
    problems = validate(text, name="f", types=parameters(), fetch=lambda name: "").problems
    assert all(problem.severity != "error" for problem in problems) == is_valid
