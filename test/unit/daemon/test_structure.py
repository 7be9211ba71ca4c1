"""The coordinator's components stay independent of `Daemon`. mypy checks each one against its own protocol."""

import ast
import re
from pathlib import Path

from sundog.daemon.coordinator_interface import Coordinator

SUNDOG = Path(__file__).parents[3] / "lib/sundog"
#: The code that builds the daemon, and the handlers that pass requests on to its components.
MAY_IMPORT_DAEMON = ("daemon/main.py", "daemon/_assembly.py", "daemon/control_server.py", "daemon/operations/")


def read_sources():
    paths = [*SUNDOG.glob("daemon/**/*.py"), *SUNDOG.glob("pacemaker/*.py")]
    return {str(path.relative_to(SUNDOG)): path.read_text(encoding="utf-8") for path in paths}


def test_no_component_imports_the_daemon():
    pattern = r"sundog\.daemon(\.| import .*\b)components\b|import .*\bDaemon\b"
    importers = [name for name, source in read_sources().items() if re.search(pattern, source)]
    assert "daemon/main.py" in importers
    assert [name for name in importers if not name.startswith(MAY_IMPORT_DAEMON)] == []


def test_components_read_snapshots_instead_of_the_state_machines():
    readers = [name for name, source in read_sources().items() if re.search(r"\.tracks\b", source)]
    assert [name for name in readers if not name.startswith("daemon/groups/")] == []


def test_only_the_state_machine_changes_its_fields():
    field = r"\b(?:track|tracks\[\w+\])(?:\.\w+(?:\[.*?\])?)+"
    change = r" [-|&+]?= |\.(?:add|clear|discard|pop|remove|setdefault|\w*update|record_\w+|begin|finish|forget)\("
    found = {name: re.findall(f"{field}(?:{change})", source) for name, source in read_sources().items()}
    assert {name: lines for name, lines in found.items() if lines} == {}


def test_no_callback_is_a_placeholder_or_is_filled_in_later():
    placeholder = r"self\.[a-z]\w*: Callable\[.*\] = "
    filled_in = r"\w\.\w+\.on_\w+ = |(?<!self)\.on_\w+ = |(?<!self)\.\w+ = (?:lambda|functools\.partial)\b"
    found = {name: re.findall(f"{placeholder}|{filled_in}", source) for name, source in read_sources().items()}
    assert {name: lines for name, lines in found.items() if lines} == {}


def list_default_callbacks(constructor):
    """Return the name of each parameter that is a function with a default."""
    signature = constructor.args
    optional = signature.args[len(signature.args) - len(signature.defaults) :]
    optional += [parameter for parameter, default in zip(signature.kwonlyargs, signature.kw_defaults) if default]
    return [item.arg for item in optional if ast.unparse(item.annotation).startswith(("Callable", "LinkStates"))]


def test_no_constructor_has_a_default_callback():
    """A default would answer a question, such as whether there is quorum, that nobody has connected."""
    sources = [*read_sources().values(), (SUNDOG / "peer_requests.py").read_text(encoding="utf-8")]
    callbacks = {
        owner.name: list_default_callbacks(member)
        for source in sources
        for owner in ast.parse(source).body
        if isinstance(owner, ast.ClassDef)
        for member in owner.body
        if getattr(member, "name", "") == "__init__"
    }
    assert "HistoryRecorder" in callbacks
    assert {name: defaults for name, defaults in callbacks.items() if defaults} == {}


def test_shared_interface_offers_no_component():
    assert set(Coordinator.__annotations__) == {"loop", "name", "boot", "node"}


def test_components_declare_only_what_they_use():
    unused = {}
    for source in read_sources().values():
        for name, body in re.findall(r"(?m)^class (\w+Context)\(.*Protocol\):\n((?:\n|    .*\n)+)", source):
            declared = re.findall(r"(?m)^    (?:async )?(?:def )?(\w+)[:(]", body)
            unused[name] = set(declared) - set(re.findall(r"(?<!sundog\.)daemon\.(\w+)", source))
    assert "PermitContext" in unused
    assert {name: members for name, members in unused.items() if members} == {}


def test_no_cast_hides_a_missing_member():
    pattern = r'cast\(\s*"?(Daemon|Coordinator|ControlBackend|\w+Context|\w+Call)\b'
    assert [name for name, source in read_sources().items() if re.search(pattern, source)] == []
