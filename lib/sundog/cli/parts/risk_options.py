"""The options and questions with which a user accepts a risk (config/risks.py). `--yes` accepts none."""

from collections.abc import Sequence

import click

from sundog.cli.parts import dialogue
from sundog.messages import msg

LATER = "later"
_CHOICES = ("wait", "accept")

unfenced_vms_option = click.option(
    "--unfenced-vms",
    type=click.Choice(_CHOICES),
    help="If a virtual machine without a fence device fails: wait for an operator, or accept that a pause can "
    "corrupt its shared storage.",
)
lost_half_option = click.option(
    "--lost-half",
    type=click.Choice(_CHOICES),
    help="If a half of a mirror vanishes with its owner: wait for it, or accept the loss of the last writes.",
)
no_tie_breaker_option = click.option(
    "--no-tie-breaker", is_flag=True, help="Accept that the failure of either node of a pair stops every group."
)

_EXPLANATIONS = {
    "unfenced_vms": msg(
        "With 'wait', shared storage fails over when you confirm that its host is off. With 'accept', it fails over "
        "unattended, and a pause can corrupt it. Answer 'later' if you will add fence devices."
    ),
    "lost_half": msg(
        "With 'wait', the group waits for that half or for you. With 'accept', it fails over unattended, and may "
        "lose its last writes."
    ),
}


def ask_for_choice(key: str, choices: Sequence[str] = _CHOICES) -> str:
    """Ask for the value of a key of cluster.yaml. Return "" if the user puts the choice off."""
    words = (*choices, LATER)

    def parse(answer: str) -> str:
        if answer.strip() not in words:
            raise click.BadParameter(msg("answer one of {words}", words=", ".join(words)))
        return answer.strip()

    if key in _EXPLANATIONS:
        dialogue.echo(_EXPLANATIONS[key], err=True)
    answer = dialogue.prompt(f"{key} ({', '.join(words)})", value_proc=parse, err=True)
    return "" if answer == LATER else answer


def confirm_no_tie_breaker() -> bool:
    dialogue.echo(msg("Without a tie-breaker or a third node, the failure of either of two nodes stops every group."))
    return dialogue.confirm(msg("Accept that for good? Otherwise a pair is degraded until it has a third vote."))
