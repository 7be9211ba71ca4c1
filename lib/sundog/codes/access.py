"""Codes of rights and of the console's own journal."""

from sundog.codes.code import ERROR, NOTICE, WARNING, Code

ACCESS: dict[str, Code] = {
    "DENIED": Code(
        310,
        NOTICE,
        "the node that was asked",
        "a user asked for a change without the right to it, or too often; at most ten entries a minute for each user",
        "if the user is to have it: `sundog allow USER GROUP`",
    ),
    "REQUEST-FAILED": Code(
        311,
        ERROR,
        "the node that was asked",
        "a defect of Sundog ended a user's request; the coordinator goes on",
        "report it, with the archive of `sundog collect`",
    ),
    "LOGIN": Code(312, NOTICE, "console", "a user has logged in, and from where"),
    "LOGIN-FAILED": Code(
        313,
        WARNING,
        "console",
        "a login or a token was refused, and why",
        "if they are many, close port 3123 to that address",
    ),
    "LOGOUT": Code(314, NOTICE, "console", "a user has logged out"),
    "CONSOLE-ACTION": Code(315, NOTICE, "console", "who asked which cluster for what, from where, and how it ended"),
    "SECRET-CHANGED": Code(
        316, NOTICE, "the node", "it has stored or removed a secret that another node has sent; never with the value"
    ),
    "SECRET-FAILED": Code(
        317,
        ERROR,
        "the node",
        "it cannot store a secret, so its password file is missing or outdated",
        "correct what the text names; the other nodes send the secret again, as `sundog secret list` shows",
    ),
    "BACKUP-WRITTEN": Code(318, NOTICE, "the node", "who has written a backup, and to which file"),
    "RESTORED": Code(319, NOTICE, "the node", "who has restored this host from which backup, and what that cleared"),
}
