"""An error shows where a misplaced key belongs, and does not repeat a secret that stands in place of its file."""

import pytest

from sundog.config.load import validate
from sundog.resource import parameters

RESOURCE = "groups: {g: {resources: {r: {%s}}}}"


def problems_of(text):
    result = validate(f"cluster: shop\n{text}\n", name="cluster.yaml", types=parameters(), fetch=str)
    return "\n".join(map(str, result.problems))


@pytest.mark.parametrize(
    "text",
    [
        "key_file: hunter2",
        "fence: {n1: [{type: ipmi, password_file: hunter2}]}",
        "fence: {n1: [{type: ipmi, password_file:hunter2}]}",
        "monitors: {m: {type: http, password_file: hunter2}}",
        "alerts: {a: {type: snmp, community_file: hunter2, privacy_file: hunter2}}",
        "alerts: {a: {type: webhook, token_file: hunter2, proxy_password_file: hunter2}}",
        RESOURCE % "type: ocf, secrets: {pw: hunter2}",
        RESOURCE % "type: ocf, secrets: hunter2",
        "fence: {n1: [{type: ipmi, password_file: ab,hunter2}]}",
        "fence: {n1: [{password_file: ab, hunter2,hunter2, type: ipmi}]}",
        "fence: {n1: [{type: ipmi, password_file:ab,hunter2:x}]}",
        "fence: {n1: [{type: ipmi, password_file: ,hunter2}]}",
        RESOURCE % "type: ocf, secrets: {pw: ab,hunter2}",
    ],
)
def test_secret_is_not_repeated(text):
    problems = problems_of(text)
    assert "'…'" in problems and "hunter2" not in problems


@pytest.mark.parametrize(
    "key, place",
    [("restart_scope", "groups.NAME.monitors.NAME.recovery"), ("tries", "groups.NAME.resources.NAME.watch")],
)
def test_place_of_a_key_that_all_types_have_names_no_type(key, place):
    assert f"it belongs in {place} or" in problems_of(RESOURCE % f"type: zpool, pool: tank, {key}: 1")


def test_a_key_after_that_of_a_secret_is_still_explained():
    assert "write user: ann" in problems_of("fence: {n1: [{type: ipmi, password_file: /etc/pw, user:ann}]}")
