"""The names that a type must not define, and the name to use for each.

Version 0.7.0 takes them for operations and traits. Ignoring one would silently remove a safeguard, such as the search
for a second copy, so `Family.module` refuses the type.
"""

RESOURCE = {
    "ASKS_ALONE": "HAS_UNSHARED_PROBE",
    "CARRIES": "MAY_STORE_PROGRAMS",
    "CLUSTER_WIDE": "IS_CLUSTER_WIDE",
    "INSPECT": "INSPECT_COMMAND",
    "IS_SURVEYED": "USES_SURROUNDINGS",
    "METHODS_S": "METHOD_TIMEOUTS_S",
    "ON_NETWORK": "IS_CHECKED_ON_NETWORK_CHANGE",
    "STARTING": "STARTING_TEXT",
    "STOPPING": "STOPPING_TEXT",
    "STOP_MAY_MISS": "STOP_MAY_MISS_STRAYS",
    "activity": "find_activity",
    "after_release": "describe_released_resource",
    "before_start": "prepare_start",
    "brings": "list_provided_objects",
    "came_up": "recover_after_boot",
    "can_die": "is_restarted_on_exit",
    "change_problem": "check_live_change",
    "conflicts": "find_outside_uses",
    "end": "stop_directly",
    "find_stopped": "find_stopped_server",
    "has_changed": "has_outdated_identities",
    "holders": "list_holders",
    "in_smf": "get_smf_properties",
    "is_other": "has_other_identity",
    "keep": "maintain_resource",
    "known": "read_identities",
    "lacks": "check_static_prerequisites",
    "leaves": "describe_leftovers",
    "links_down": "list_down_links",
    "lost": "explain_impossible_stop",
    "missing_data": "find_missing_data",
    "next_start": "check_next_start",
    "prerequisites": "check_host_prerequisites",
    "probe_command": "get_probe_command",
    "second_look": "run_secondary_check",
    "settles_s": "get_startup_grace_s",
    "standby_warnings": "list_standby_warnings",
    "stands_for": "get_host_service",
    "started_within_s": "get_start_limit_s",
    "stopped_within_s": "get_stop_limit_s",
    "tidy": "clean_up_standby",
    "upgrade_lines": "list_upgrade_commands",
}
MONITOR = {
    "COMPARED": "IS_COMPARED_WITH_PEERS",
    "INSPECT": "INSPECT_COMMAND",
    "ask": "probe",
    "ask_on_linux": "probe_on_linux",
    "ask_on_solaris": "probe_on_solaris",
    "needed": "count_needed_members",
    "objection": "find_key_conflict",
}
FENCE = {
    "BARS": "BLOCKS_DISK_ACCESS",
    "BY_HAND": "IS_MANUAL",
    "HYPERVISOR": "IS_HYPERVISOR",
    "build": "read_params",
    "check": "validate_keys",
    "device": "make_device",
    "identity": "identify_device",
    "label": "describe_device",
    "takes_s": "get_needed_time_s",
}
ALERT = {
    "conflict": "find_key_conflict",
    "hint": "describe_receiver_setup",
}
