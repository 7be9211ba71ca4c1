"""All share options that share_nfs(8) accepts reach it unchanged."""

import pytest

from sundog.method_args import encode_value, parse_args
from sundog.resource.parts.share_operations import ShareOptions


@pytest.mark.parametrize("text", ["rw=@[2001:db8::]/64:@10.0.0.0/24", "uidmap=100:joe:@10.0.0.1~*:-1:@10.0.0.2"])
def test_ipv6_clients_and_multiple_mappings_are_accepted(text: str) -> None:
    assert ShareOptions.objection(text) == ""
    assert not set(encode_value(text)) & set("[]~*") and parse_args([f"options={encode_value(text)}"]) == {
        "options": text
    }


@pytest.mark.parametrize("text", ["rw=ann bob", "rw=ann;ro", ""])
def test_invalid_options_are_refused(text: str) -> None:
    assert ShareOptions.objection(text)
