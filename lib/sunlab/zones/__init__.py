"""Non-global zones of a lab node: nested namespaces over the zone's own root."""


def smf_door_path(zone: str) -> str:
    """Return the path, on the node, of the zone's own SMF door. Raises LookupError if the zone is not running."""
    from sunlab.zones.registry import running

    run_state = running(zone)
    if run_state is None or run_state.state != "running":
        raise LookupError(f"invalid zone '{zone}'")
    return f"/proc/{run_state.init}/root/run/svc/door"
