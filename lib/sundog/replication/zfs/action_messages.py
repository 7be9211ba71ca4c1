"""The message for each action that a `ZfsError` can name."""

from sundog.messages import msg

FAILED_ACTIONS = {
    "clear a property of": msg("cannot clear a property of {name}"),
    "create": msg("cannot create {name}"),
    "create the bookmark": msg("cannot create the bookmark {name}"),
    "create the clone": msg("cannot create the clone {name}"),
    "create the snapshot": msg("cannot create the snapshot {name}"),
    "destroy": msg("cannot destroy {name}"),
    "discard the interrupted receive of": msg("cannot discard the interrupted receive of {name}"),
    "estimate the size of": msg("cannot estimate the size of {name}"),
    "hold": msg("cannot hold {name}"),
    "list": msg("cannot list {name}"),
    "load the key of": msg("cannot load the key of {name}"),
    "look for changes in": msg("cannot look for changes in {name}"),
    "mount": msg("cannot mount {name}"),
    "promote": msg("cannot promote {name}"),
    "read": msg("cannot read {name}"),
    "read the checkpoint of": msg("cannot read the checkpoint of {name}"),
    "receive": msg("cannot receive {name}"),
    "release": msg("cannot release {name}"),
    "rename": msg("cannot rename {name}"),
    "replicate in the boot pool": msg("cannot replicate in the boot pool {name}"),
    "restore a property of": msg("cannot restore a property of {name}"),
    "resume sending": msg("cannot resume sending {name}"),
    "roll back to": msg("cannot roll back to {name}"),
    "send": msg("cannot send {name}"),
    "send encrypted data as stored from": msg("cannot send encrypted data as stored from {name}"),
    "set a property of": msg("cannot set a property of {name}"),
    "unmount": msg("cannot unmount {name}"),
    "use libzfs_core by": msg("cannot use libzfs_core by {name}"),
    "use the name": msg("cannot use the name {name}"),
    "use the property": msg("cannot use the property {name}"),
}


def describe_failed_action(action: str, name: str) -> str:
    if action in FAILED_ACTIONS:
        return FAILED_ACTIONS[action].format(name=name)
    return msg("cannot {action} {name}", action=action, name=name)
