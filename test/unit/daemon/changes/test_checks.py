"""What a change is warned of before it is applied."""
import asyncio
from pathlib import Path
from typing import Dict
from unittest.mock import AsyncMock

import pytest

from sundog.daemon.changes import checks
from unit.daemon.changes.test_foresight import on_n2
from unit.daemon.changes.test_impact import OLD, cluster

WITH_DATASET = OLD.replace("pool: tank}", "pool: tank}, orders: {type: dataset, dataset: tank/orders, needs: [data]}")


def verdicts(old: str, new: str) -> Dict[str, checks.Verdict]:
    async def asked() -> Dict[str, checks.Verdict]:
        daemon = on_n2(cluster(old))
        daemon.settlement.read, daemon.settlement.remember = AsyncMock(return_value=cluster(new)), AsyncMock()
        daemon.execution.active.return_value = ("web",)
        daemon.execution.smf.dry_start.return_value = {}
        daemon.peers.up.return_value = ["n1"]
        daemon.peers.ask_all = AsyncMock(
            return_value={"n1": {"check": {"checked": True, "errors": [], "warnings": []}}})
        return await checks.on_every_host(daemon, cluster(new))
    return asyncio.run(asked())


def test_a_host_warns_of_the_file_that_an_alert_lacks_there(tmp_path: Path) -> None:
    token = tmp_path / "token"
    new = OLD + f"alerts:\n  chat: {{type: webhook, url: 'https://chat.example.com/', token_file: {token}}}\n"
    found = verdicts(OLD, new)
    (warning,) = found["n2"]["warnings"]
    assert warning.startswith(f"alert chat: password file {token}: No such file") and not checks.refusal(found)
    token.write_text("secret\n")
    token.chmod(0o600)
    assert verdicts(OLD, new)["n2"]["warnings"] == []


def test_a_dataset_that_is_taken_out_is_warned_of_once_with_the_command_that_mounts_it_again() -> None:
    found = verdicts(WITH_DATASET, OLD)
    (warning,) = (text for verdict in found.values() for text in verdict["warnings"])
    assert "zfs set canmount=on tank/orders" in warning and not checks.refusal(found)


@pytest.mark.parametrize("new", [WITH_DATASET.replace("orders: {", "sales: {"),
                                 WITH_DATASET.replace("tank/orders", "tank/orders, quota: 1G")], ids=["name", "quota"])
def test_a_dataset_that_a_resource_still_names_is_not_warned_of(new: str) -> None:
    assert not any(verdict["warnings"] for verdict in verdicts(WITH_DATASET, new).values())
