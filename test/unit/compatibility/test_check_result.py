"""CheckResult was released as a dataclass."""

import dataclasses

from sundog.core.messages.check_result import CheckResult


def test_the_functions_for_dataclasses_work_on_a_check_result():
    result = dataclasses.replace(CheckResult("good", "answers"), warning="slow")
    assert result == CheckResult("good", "answers", warning="slow")
    assert dataclasses.asdict(result)["warning"] == "slow"
