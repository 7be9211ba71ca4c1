"""The owner refuses a change after which a server would not find its files."""

import pytest

from sundog.config.load import parse
from sundog.kinds import CARRIED
from sundog.resource import parameters
from sundog.resource._callers.config_change_checks import PlannedResource
from sundog.resource._callers.preflight import GroupCheck, run_check
from sundog.solaris.host import Host
from unit.two_nodes import WITNESS


def find_problems(keys, has_storage=True, files=None):
    text = f"{WITNESS}groups: {{db: {{nodes: [n1, n2], resources: {{server: {{{keys}}}}}}}}}\n"
    group = parse(text, name="c.yaml", types=parameters(), files={}).groups["db"]
    plan = PlannedResource(group, group.resources[0], has_preflight=False, is_supported=has_storage, is_unclaimed=False)
    check = GroupCheck(group, plan.select_hooks(), only=[plan.resource])
    return [str(finding) for finding in run_check(Host(), check, files or {})]


@pytest.mark.parametrize(
    "keys", ["postgresql, data", "mysql, data", "apache, config", "nginx, config", "oracle, sid: SHOP, home"]
)
def test_a_missing_path_counts_only_where_the_storage_is(tmp_path, keys):
    keys = f"type: {keys}: {tmp_path}/missing"
    (problem,) = find_problems(keys)
    assert f"{tmp_path}/missing" in problem and "does not exist" in problem
    assert find_problems(keys, has_storage=False) == []


@pytest.mark.parametrize(
    "kind, marker, program", [("postgresql", "PG_VERSION", "postgres"), ("mysql", "mysql", "mysqld")]
)
def test_a_database_needs_its_data_and_its_program(tmp_path, kind, marker, program):
    keys = f"type: {kind}, data: {tmp_path}, bin: {tmp_path}"
    assert "data directory" in find_problems(keys)[0]
    (tmp_path / marker).write_text("15\n")
    assert f"there is no {tmp_path}/" in find_problems(keys)[0]
    (tmp_path / program).touch(0o755)
    assert find_problems(keys) == []


@pytest.mark.full
@pytest.mark.xdist_group("application-servers")
@pytest.mark.parametrize("kind", ["postgresql", "mysql", "apache", "nginx"])
def test_the_files_of_a_real_server_pass(create, kind):
    keys = ", ".join(f"{key}: {value}" for key, value in create(kind).keys.items())
    assert find_problems(f"type: {kind}, {keys}") == []


def test_a_file_that_the_change_itself_distributes_is_not_missing(tmp_path):
    keys = f"type: nginx, config: {CARRIED}/scripts/new.conf, bin: {tmp_path}"
    files = {"scripts/new.conf": "events {}"}
    assert f"there is no {tmp_path}/nginx" in find_problems(keys, files=files)[0]
    (tmp_path / "nginx").touch(0o755)
    assert find_problems(keys, files=files) == []
    assert "does not exist" in find_problems(keys, files={"scripts/other.conf": ""})[0]
