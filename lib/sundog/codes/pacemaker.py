"""Journal codes of the Pacemaker agent."""

from sundog.codes.code_definition import ERROR, NOTICE, WARNING, JournalCode
from sundog.messages import msg

PACEMAKER: dict[str, JournalCode] = {
    "PCMK-DC": JournalCode(720, NOTICE, "the agent", "a Pacemaker cluster has quorum, under a new DC"),
    "PCMK-GROUP": JournalCode(721, NOTICE, "the agent", "a group of a Pacemaker cluster has a new state or node"),
    "PCMK-CRITICAL": JournalCode(
        722,
        ERROR,
        "the agent",
        "a critical problem of a Pacemaker cluster has begun or changed; the field `problem` has its code",
        msg("follow the advice in the message"),
    ),
    "PCMK-PROBLEM": JournalCode(
        723,
        WARNING,
        "the agent",
        "any other problem of a Pacemaker cluster has begun or changed, or maintenance has begun",
        msg("follow the advice in the message"),
    ),
    "PCMK-RESOLVED": JournalCode(724, NOTICE, "the agent", "a problem of a Pacemaker cluster has ended"),
    "PCMK-COMMAND": JournalCode(725, NOTICE, "the agent", "the agent runs a command that changes a Pacemaker cluster"),
    "PCMK-REFUSED": JournalCode(
        726,
        WARNING,
        "the agent",
        "a request was refused, or Pacemaker did not carry it out",
        msg("follow the advice in the message"),
    ),
    "PCMK-PINNED": JournalCode(
        727,
        WARNING,
        "the agent",
        "the location constraint of a move stays, because Pacemaker would undo the move without it",
        msg("to release the group, run 'crm_resource --clear --resource {group}'", group="GROUP"),
    ),
    "PCMK-EXPIRED": JournalCode(728, NOTICE, "the agent", "maintenance has expired, so the agent ends it"),
}
