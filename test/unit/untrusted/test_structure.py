"""Every reader of what a zone or a user controls goes through system/_untrusted.py or _untrusted_files.py."""

import ast
import re
from functools import lru_cache
from pathlib import Path

import pytest

pytestmark = pytest.mark.slow
SUNDOG = Path(__file__).parents[3] / "lib/sundog"
READER = "system/_untrusted.py"
#: The code that works with zones, applications, their files and their programs.
NEAR_TENANTS = (
    *("resource/", "drill/", "monitor/", "monitord/probe.py", "solaris/zone/", "solaris/smf_log.py", "scripts/"),
    "support/bundle.py",
)
#: The functions there that open a file for reading by themselves. Only root can change these files.
READ_ROOTS_FILES = """
drill/leftovers.py:_read_group
drill/supervision.py:_work
drill/zone_copy.py:_open_private
monitor/parts/pool_forecast.py:record_sample
resource/filesystem.py:is_mounted_at_boot
resource/nfs_share.py:_list_restored
resource/parts/_followers.py:_read_record                     Sundog's own run-time file
resource/parts/exec_environment.py:complete_variables
resource/_start_marker.py:follow_zone_boot
resource/_start_marker.py:list_owed_stops
resource/_start_marker.py:store_waiting_records
resource/parts/exec_environment.py:read_placeholder_pid
resource/parts/exec_environment.py:read_zone_id
resource/parts/iscsi/access.py:secret_problems             the operator's secret
resource/parts/iscsi/run_state.py:load
resource/parts/pending_update.py:_execute_if_pending
resource/parts/pending_update.py:read_reason
resource/parts/pending_update.py:remove
resource/parts/pending_update.py:set_reason
resource/parts/_pool/first_import_after_restore.py:pending_pools
resource/parts/_pool/mount_record.py:list_expected
resource/parts/_pool/pool_mount_check.py:_load_expected
resource/parts/smb_server_state.py:load_start_time
resource/parts/tsig_key.py:_read_text                      the operator's secret
resource/parts/_zone/host_config.py:ensure_file_with_text
resource/parts/_zone/root_snapshot.py:_select_recorded        Sundog's marker, beside the zone's root
resource/parts/_zone/zone_file.py:read_text
resource/zpool.py:_is_in_boot_cache
scripts/shell_line.py:_update_copy
solaris/zone/_core_packages.py:read_record                    Sundog's record, beside the zone's root
solaris/zone/zones.py:read_config_xml
support/bundle.py:for_download
support/bundle.py:read_file
"""
#: These start a process without `run`, so each must limit what it reads, or read nothing.
START_PROCESSES = """
monitor/console.py:_start_zlogin                  reads at most 64 KiB
monitor/parts/background_command.py:check         writes to monitord's log
monitor/parts/sql/child_process_driver.py:_start  Sundog's own worker, whose replies are limited
monitor/parts/zone_shell.py:connect               a connection, with the limits of every connection
resource/parts/application/_follower.py:start_follower  writes to the log of the instance
resource/parts/exec_legacy.py:start_placeholder   prints nothing
resource/parts/exec_shell.py:spawn_shell          writes to the log of the instance
"""
#: These may name zlogin(1). `run` recognises it only as the first word of a command.
ENTER_ZONES = """
monitor/console.py
monitor/parts/connection.py
monitor/parts/sql/child_process_driver.py
monitor/parts/sql/worker.py
monitor/parts/zone_shell.py
resource/parts/application/shell.py
resource/parts/ocf/agent.py
resource/parts/_zone/zone_address.py
solaris/zone/service_control.py
solaris/zone/services.py
support/host/command_checks.py
"""
#: The programs and the built-in command with which a script would read a whole file, or a whole line.
_READS_FILE = re.compile(
    r"""(?:^|[;&|({]|\bdo|\bthen) *(?:/\S+/)?(?:cat|head|tail|sed|awk|e?grep|read|dd)\b[^;&|]*[ <=]"\$[\w@{]"""
    r"""|\bdone *<"""
)
#: The modules whose scripts read a file by themselves.
SCRIPTS_THAT_READ = """
resource/parts/application/log_rotation.py  root's rules, inside the zone; nothing is printed
resource/parts/ocf/agent.py                 the agent that root is about to run, and the end of root's log
support/bundle.py                           files of the host's kernel
"""
_START_FUNCTIONS = {"spawn", "spawn_as", "start_as", "posix_spawn", "Popen", "popen", "system", "check_output"}


@lru_cache(None)
def list_nodes():
    """Return the module, the enclosing function and each call, import, name or string of lib/sundog."""
    nodes = []

    def visit(module, function, node):
        if isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant):
            return  # a docstring
        if isinstance(node, ast.Call) and called_name(node).startswith("msg"):
            return
        nodes.append((module, function, node))
        for child in ast.iter_child_nodes(node):
            visit(module, function or (child.name if isinstance(child, ast.FunctionDef) else ""), child)

    for path in sorted(SUNDOG.rglob("*.py")):
        module = str(path.relative_to(SUNDOG))
        text = path.read_text(encoding="utf-8")
        if module != READER and (module.startswith(NEAR_TENANTS) or re.search("(?i)zlogin|zone_enter", text)):
            visit(module, "", ast.parse(text))
    return nodes


def called_name(call):
    return getattr(call.func, "attr", getattr(call.func, "id", ""))


def opens_for_reading(call):
    text = ast.unparse(call)
    if isinstance(call.func, ast.Attribute) and call.func.attr in ("read_text", "read_bytes"):
        return not call.args
    if text.startswith("shutil.copy"):
        return True
    is_open = text.startswith(("open(", "os.open(", "io.open(", "os.fdopen("))
    return is_open and not re.search(r"O_WRONLY|, '[wxa]b?'", text)


def listed(table):
    """Return the first word of each line. The rest of the line gives the reason."""
    return {line.split()[0] for line in table.strip().splitlines()}


def near_tenants(kind):
    return [row for row in list_nodes() if row[0].startswith(NEAR_TENANTS) and isinstance(row[2], kind)]


def test_only_files_of_root_are_opened_directly():
    found = {f"{module}:{function}" for module, function, call in near_tenants(ast.Call) if opens_for_reading(call)}
    assert found == listed(READ_ROOTS_FILES)


def test_no_script_reads_a_file_by_itself():
    strings = [(module, node.value) for module, _, node in near_tenants(ast.Constant) if isinstance(node.value, str)]
    found = {module for module, text in strings if _READS_FILE.search(text) or re.fullmatch(r"/\S*/(cat|tail)", text)}
    assert found == listed(SCRIPTS_THAT_READ)


@pytest.mark.parametrize(
    "script",
    ['for f; do cat "$f"; done', '[ -f "$1" ] && tail -c 9 "$1"', 'grep -h x "$@"', 'while read a; do :; done <"$1"'],
)
def test_script_that_reads_a_file_is_recognised(script):
    assert _READS_FILE.search(script)


def test_output_is_collected_only_by_run():
    def starts_process(call):
        return called_name(call) in _START_FUNCTIONS or ast.unparse(call.func) in ("process.start", "subprocess.run")

    found = {f"{module}:{function}" for module, function, call in near_tenants(ast.Call) if starts_process(call)}
    assert found == listed(START_PROCESSES)


def test_zones_are_entered_in_known_places():
    def names_zlogin(node):
        name = getattr(node, "attr", getattr(node, "id", ""))
        text = node.value if isinstance(node, ast.Constant) and isinstance(node.value, str) else ""
        return name in ("ZLOGIN", "build_command") or text.endswith("bin/zlogin") or text == "zone_enter"

    assert {module for module, _, node in list_nodes() if names_zlogin(node)} == listed(ENTER_ZONES)


def test_only_the_hosts_own_process_table_gets_the_limit_of_the_host():
    names = near_tenants((ast.Name, ast.Attribute))
    found = {module for module, _, node in names if ast.unparse(node).endswith("HostListing")}
    assert found == {"resource/parts/application/processes.py"}


def test_no_caller_sets_a_limit_of_its_own():
    runs = [(module, call) for module, _, call in near_tenants(ast.Call) if called_name(call) == "run"]
    assert runs and [module for module, call in runs if any(one.arg == "most" for one in call.keywords)] == []
