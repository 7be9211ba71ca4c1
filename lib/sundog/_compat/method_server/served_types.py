"""The resource types whose methods the server runs."""

#: Each type, with the modules that its methods often import late.
SERVED_TYPES: dict[str, tuple[str, ...]] = {
    "floating-ip": ("ipaddress",),
    "zone": ("sundog.solaris.smf",),
    "zpool": ("sundog.replication.shared_pool",),
}
