"""Which system a node stands for, and where the two differ: the lab file's `platform:`.

Commands import this before anything else, so it imports nothing (typing alone costs them half their time).
"""

FILE = "/etc/sunlab-platform"


class Platform:
    """illumos. A difference is an attribute, named for what the system does; code asks for it, never for the name."""

    name = "illumos"
    version = "omnios-r151060-sunlab"  # uname -v
    starts = 5  # svc.startd: this many starts within `starts_within_s` are too many
    starts_within_s = 2400.0  # the mean gap under 10 minutes; SmartOS alone is more patient
    child_count = 5  # failed exits of a child service, more than one a second, that delay it by 1 s
    exits = {94: "nodaemon", 97: "degraded", 101: "disable"}  # of methods; 95, 96, 99, 100 are fatal everywhere
    selects_by_state = True  # svcadm -S STATE; disable -c COMMENT
    goals = False  # svcadm goals, svcadm -s -T SECONDS, svc:/milestone/goals:default
    flock_is_fcntl = False  # there is no flock(3C): Python makes it of the locks of fcntl(2)
    multihost = True  # of zpool; with it come the newer words and columns
    dotted_names = False  # names in SMF may contain a dot anywhere, not only before a comma
    incomplete_instances = False  # an instance without general/complete is not run (smf/configd/complete.py)
    layers = False  # svccfg and svcprop know layers (-l), svccfg delcust; there is a svcbundle
    rbac_reads_fragments = False  # *_attr.d count as they lie there; else svc:/system/rbac merges them
    sorts_chosen_columns = False  # svcs -o: rows are sorted as without it; else they stay as they were found
    stime_width = 8  # svcs: the time of day, month and day or year; wider is a date and time (ISO)
    messages = "http://illumos.org/msg/"
    tells_suspended = False  # zpool's HEALTH and state: SUSPENDED while I/O waits; else what the devices are
    anet = False  # `zonecfg create` without -b brings an automatic interface
    zone_instances = False  # each installed zone has an instance svc:/system/zones/zone:NAME, of svc.zones
    zone_unavailable = False  # a zone whose storage cannot be reached has a state for that
    # below ZONEPATH's file system: where a zone's boot environments are
    zone_roots = "ROOT"
    zone_root = "zbe"
    smf_zone_options = True  # svcs, svcprop, svcadm and svccfg take -z ZONE; svcs and svcadm also -Z
    svcprop_reverses = True  # svcprop prints the last -p first
    zone_fields = ""  # what `zoneadm list -p` has after the seven common fields
    zone_columns = "{:>4} {:<16} {:<10} {:<30} {:<8} {:<6}\n"  # of `zoneadm list -v`
    brands: "tuple[str, ...]" = ("ipkg", "lipkg", "sparse", "lx", "bhyve")  # of zones, the default first
    guesses_address = False  # ipadm create-addr: -T static may be left out, a bare interface gets a name
    plumbs_for_address = True  # ipadm create-addr makes the IP interface when there is none
    test_addresses = False  # ipadm create-addr on a link of an IPMP group makes a test address
    create_if = True  # ipadm knows create-if, delete-if beside create-ip, delete-ip
    if_columns = "ifname,class,state,current,persistent"  # ipadm show-if
    tree = False  # a bare `ipadm` shows interfaces and their addresses; else as show-addr
    link_columns = "link,class,mtu,state,bridge,over"  # dladm show-link
    zone_links = False  # dladm show-link has a link that is lent to a zone as ZONE/LINK, too
    edits_lists = False  # usermod -A and -P take +NAME and -NAME
    smb_names = False  # sharetab has the name of an SMB share, which outlives a restart of the server
    df_posix = False  # df -h and -k have XPG4's headers and widths


class Solaris(Platform):
    name = "solaris11.4"
    version = "11.4.42.111.0"
    starts = child_count = 10
    starts_within_s = 9.0  # the mean gap of the last ten under 1 s
    exits = {97: "degraded", 101: "disable", 102: "nodaemon"}
    selects_by_state = False
    goals = True
    flock_is_fcntl = True
    multihost = False
    dotted_names = True
    incomplete_instances = True
    layers = True
    rbac_reads_fragments = True
    sorts_chosen_columns = True
    stime_width = 19
    messages = "http://support.oracle.com/msg/"
    tells_suspended = True
    anet = True
    zone_instances = True
    zone_unavailable = True
    zone_roots = "rpool/ROOT"
    zone_root = "solaris"
    smf_zone_options = False
    svcprop_reverses = False
    zone_fields = ":-:none:"
    zone_columns = "{:>4} {:<16} {:<11} {:<28} {:<10} {:<6}\n"
    brands = ("solaris", "solaris-kz")
    guesses_address = True
    plumbs_for_address = False
    test_addresses = True
    create_if = False
    if_columns = "ifname,class,state,active,over"
    tree = True
    link_columns = "link,class,mtu,state,over"
    zone_links = True
    edits_lists = True
    smb_names = True
    df_posix = True


ILLUMOS = Platform()
SOLARIS = Solaris()
PLATFORMS = {one.name: one for one in (ILLUMOS, SOLARIS)}


def here() -> Platform:
    """This node's; illumos where nothing is said."""
    try:
        with open(FILE, encoding="ascii") as file:
            return PLATFORMS[file.read().strip()]
    except FileNotFoundError:
        return ILLUMOS
