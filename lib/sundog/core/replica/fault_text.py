"""Words the codes with which a heartbeat says why replication fails. The details stay on the nodes."""

from sundog.messages import msg

_TEXTS = {
    "unreachable": msg("unreachable"),
    "refused": msg("the standby does not accept this source yet"),
    "no-pool": msg("a pool is missing or suspended"),
    "no-dataset": msg("the dataset is missing"),
    "foreign-data": msg("the standby has other data under the dataset's name"),
    "mixed-platforms": msg("the hosts have different stream formats"),
    "no-space": msg("there is not enough space"),
    "busy": msg("a dataset is busy"),
    "given-up": msg("the standby needs a full copy"),
    "property-rejected": msg("the standby rejects a property"),
    "differs": msg("the copy differs from the source"),
    "failed": msg("'sundog replica list' shows the error"),
    "timed-out": msg("it took too long"),
    "not-taken-over": msg("the owner had not become the source yet"),
}


def describe_fault_code(code: str) -> str:
    """Return the reason in words, or the code itself if it comes from a later release."""
    return _TEXTS.get(code, code)
