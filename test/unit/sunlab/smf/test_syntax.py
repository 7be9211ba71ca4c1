"""The syntax of FMRIs, patterns, method tokens and property values in the lab's SMF."""

import pytest

from sunlab.smf.configd.fmri import Fmri, log_name, matches_instance, parse
from sunlab.smf.configd.properties import find_value_error, quote_for_shell
from sunlab.smf.restarter.method_tokens import TokenInvalid, expand

SENDMAIL = ("network/smtp", "sendmail")


@pytest.mark.parametrize(
    "pattern",
    [
        "sendmail",
        ":sendmail",
        "smtp",
        "smtp:sendmail",
        "network/smtp",
        "svc:/network/smtp",
        "svc:/network/smtp:sendmail",
        "svc://localhost/network/smtp:sendmail",
        "*smtp*",
        "svc:/network/*:sendmail",
        "network/smtp:s[e]ndmail",
    ],
)
def test_pattern_matches_the_instance(pattern: str) -> None:
    assert matches_instance(pattern, *SENDMAIL)


@pytest.mark.parametrize(
    "pattern", ["mail", "network", "network/smt", "smtp:", "svc:/smtp", "svc:/network/smtp:x", "*mail:x"]
)
def test_pattern_does_not_match_the_instance(pattern: str) -> None:
    assert not matches_instance(pattern, *SENDMAIL)


@pytest.mark.parametrize(
    ("text", "found"),
    [
        ("svc:/a/b:c", Fmri("a/b", "c")),
        ("svc:/a/b", Fmri("a/b", None)),
        ("svc://localhost/a:b", Fmri("a", "b")),
        ("svc:/a:b/:properties/x/y", Fmri("a", "b")),
        ("a/b", None),
        ("svc:/", None),
        ("svc:/a:", None),
        ("lrc:/etc/rc2", None),
    ],
)
def test_full_fmri_is_parsed(text: str, found: Fmri | None) -> None:
    assert parse(text) == found


def test_a_log_is_named_with_dashes() -> None:
    assert log_name("system/sundog/group", "web") == "system-sundog-group:web.log"


def lookup_property(fmri: str | None, group: str, name: str) -> list[str] | None:
    return {
        (None, "sundog", "address"): ["10.0.0.1/24"],
        (None, "sundog", "many"): ["a b", "c;d"],
        (None, "sundog", "empty"): [""],
        (None, "application", "x"): ["y"],
        ("svc:/o:i", "g", "p"): ["other"],
    }.get((fmri, group, name))


@pytest.mark.parametrize(
    ("text", "expanded"),
    [
        ("%% %r %m %s %i %f", "% svc.startd start a/b c svc:/a/b:c"),
        ("address=%{sundog/address}", "address=10.0.0.1/24"),
        ("%{sundog/many}", r"a\ b c\;d"),
        ("%{sundog/many,}", r"a\ b,c\;d"),
        ("%{sundog/many:}", r"a\ b:c\;d"),
        ("%{x}", "y"),
        ("%{svc:/o:i/:properties/g/p}", "other"),
        ("e=%{sundog/empty}.", "e=."),
    ],
)
def test_tokens_are_expanded(text: str, expanded: str) -> None:
    assert expand(text, method="start", service="a/b", instance="c", look=lookup_property) == expanded


@pytest.mark.parametrize("text", ["%z", "%", "%{sundog/absent}", "%{sundog/address"])
def test_an_unknown_token_is_an_error(text: str) -> None:
    with pytest.raises(TokenInvalid):
        expand(text, method="start", service="a", instance="b", look=lookup_property)


WRONG = [("boolean", "yes"), ("count", "-5"), ("integer", "1.5"), ("opaque", "0"), ("bogus", "")]


@pytest.mark.parametrize(("kind", "value"), WRONG)
def test_a_value_of_another_type_is_refused(kind: str, value: str) -> None:
    assert find_value_error(kind, value) is not None


def test_svcprop_quotes_with_backslashes() -> None:
    assert [quote_for_shell(v) for v in ("plain/1:2.3", "a b", 'q"', "")] == ["plain/1:2.3", r"a\ b", r"q\"", '""']
