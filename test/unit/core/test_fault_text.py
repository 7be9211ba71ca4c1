"""The journal gives the reason for a failed replication in words."""

from types import SimpleNamespace

import pytest

from sundog.core.lead import replica_standbys
from sundog.core.messages.replicas import StandbyLag
from sundog.core.replica.fault_text import describe_fault_code
from sundog.core.replica.final_round import TIMED_OUT
from sundog.messages import Message
from sundog.replication.duties import FaultCode


@pytest.mark.parametrize("code", [*(code.value for code in FaultCode), TIMED_OUT])
def test_every_code_has_a_message(code):
    assert isinstance(describe_fault_code(code), Message)


@pytest.mark.parametrize("code, text", [("failed", "'sundog replica list'"), ("later-code", "(later-code)")])
def test_a_fault_without_a_known_reason_leads_further(code, text):
    assert text in replica_standbys._describe_lag(SimpleNamespace(paused=False), "n2", StandbyLag(1.0, fault=code))
