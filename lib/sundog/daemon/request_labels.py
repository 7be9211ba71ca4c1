"""Names requests in the journal, in the reader's language."""

from sundog.messages import join, msg_in

_LABELS = {
    "online": msg_in("request", "online"),
    "offline": msg_in("request", "offline"),
    "move": msg_in("request", "move"),
    "restart": msg_in("request", "restart"),
    "clear": msg_in("request", "clear"),
    "offline-anyway": msg_in("request", "offline-anyway"),
    "move-anyway": msg_in("request", "move-anyway"),
    "accept": msg_in("request", "accept"),
    "accept-loss": msg_in("request", "accept-loss"),
    "start-despite-silent-site": msg_in("request", "start-despite-silent-site"),
    "stop-cluster": msg_in("request", "stop-cluster"),
    "stop-cluster-anyway": msg_in("request", "stop-cluster-anyway"),
    "start-cluster": msg_in("request", "start-cluster"),
    "suspend": msg_in("request", "suspend"),
    "drain": msg_in("request", "drain"),
    "resume": msg_in("request", "resume"),
    "start": msg_in("request", "start"),
    "stop": msg_in("request", "stop"),
    "fence": msg_in("request", "fence"),
    "fence-forced": msg_in("request", "fence-forced"),
    "fence-confirm": msg_in("request", "fence-confirm"),
    "fence-test": msg_in("request", "fence-test"),
    "drill": msg_in("request", "drill"),
    "site switchover": msg_in("request", "site switchover"),
    "site takeover": msg_in("request", "site takeover"),
    "site abandon": msg_in("request", "site abandon"),
    "quorum force": msg_in("request", "quorum force"),
    "replica pause": msg_in("request", "replica pause"),
    "replica resume": msg_in("request", "replica resume"),
    "replica sync": msg_in("request", "replica sync"),
    "replica verify": msg_in("request", "replica verify"),
    "replica restore": msg_in("request", "replica restore"),
    "replica rebuild": msg_in("request", "replica rebuild"),
    "replica discard": msg_in("request", "replica discard"),
}


def describe_request(request: str, *subjects: str) -> str:
    """Return text such as "move web n2". Empty subjects are left out."""
    return join(" ", filter(None, (_LABELS.get(request, request), *subjects)))
