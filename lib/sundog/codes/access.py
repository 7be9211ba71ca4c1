"""Journal codes of access rights, secrets, backups and the console."""

from sundog.codes.code_definition import ERROR, NOTICE, WARNING, JournalCode
from sundog.messages import msg

ACCESS: dict[str, JournalCode] = {
    "DENIED": JournalCode(
        310,
        NOTICE,
        "the node that got the request",
        "a user requested a change without the required right, or too often; logged at most ten times a "
        "minute for each user",
        msg("to grant the right, run 'sundog allow USER {group}'", group="GROUP"),
    ),
    "REQUEST-FAILED": JournalCode(
        311,
        ERROR,
        "the node that got the request",
        "a user's request failed because of an internal error in Sundog; the coordinator keeps running",
        msg("report the error, and attach the support bundle from 'sundog collect'"),
    ),
    "LOGIN": JournalCode(312, NOTICE, "console", "a user logged in; the entry gives the client's address"),
    "LOGIN-FAILED": JournalCode(
        313,
        WARNING,
        "console",
        "a login or a token was refused; the entry gives the reason",
        msg("if this happens often, block that address from port 3123"),
    ),
    "LOGOUT": JournalCode(314, NOTICE, "console", "a user logged out"),
    "CONSOLE-ACTION": JournalCode(
        315,
        NOTICE,
        "console",
        "a user requested an action on a cluster, a token or a connection; the entry names the user, the "
        "action, the client's address and the result",
    ),
    "SECRET-CHANGED": JournalCode(
        316, NOTICE, "the node", "the node stored or removed a secret that another node sent; the value is never logged"
    ),
    "SECRET-FAILED": JournalCode(
        317,
        ERROR,
        "the node",
        "the node cannot store a secret, so its password file is missing or outdated",
        msg("fix the reported problem; the other nodes send the secret again, as 'sundog secret list' shows"),
    ),
    "RIGHTS-CHANGED": JournalCode(
        340, NOTICE, "the node", "the node gave or took a user's right, after `sundog allow` or a removal of its object"
    ),
    "RIGHTS-FAILED": JournalCode(
        341,
        ERROR,
        "the node",
        "the node cannot apply a grant or a revocation to an account; `sundog` honours the revocation nevertheless",
        msg("fix the reported problem; the node tries again every 30 s"),
    ),
    "BACKUP-WRITTEN": JournalCode(
        318, NOTICE, "the node", "a backup was written; the entry names the user and the file"
    ),
    "RESTORED": JournalCode(
        319,
        NOTICE,
        "the node",
        "this host was restored from a backup; the entry names the user, the backup and the state that was cleared",
    ),
}
