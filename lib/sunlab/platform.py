"""The differences between illumos and Solaris 11.4, selected by `platform:` in the lab file.

Every command imports this module first, so it imports nothing itself. Importing `typing` alone would take half of a
command's run time.
"""

FILE = "/etc/sunlab-platform"
#: The effect of A_DUMP with a function that uadmin(2) does not list, such as AD_NOSYNC: "accept" or "panic". Its effect
#: on Solaris is unknown, so the lab assumes the worst. A lab file can replace this file.
UNDOCUMENTED_DUMP_FILE = "/etc/sunlab-undocumented-dump"


class Platform:
    """The behaviour of illumos.

    Each difference between the platforms is an attribute. Code tests the attribute, never the platform's name.
    """

    name = "illumos"
    version = "omnios-r151054-sunlab"  # uname -v
    # The lines of /etc/os-release that name the release. Only this file has the patch level of OmniOS.
    os_release = 'NAME="OmniOS"\nID=omnios\nVERSION=r151054ad\nVERSION_ID=r151054ad\nBUILD_ID=151054.30.2025.11.26\n'
    starts = 5  # svc.startd: this many starts within `starts_within_s` count as restarting too quickly
    starts_within_s = 2400.0  # a mean interval under 10 minutes; only SmartOS is more tolerant
    child_count = 5  # failed exits of a child service, at more than one a second, after which restarts wait 1 s
    exits = {94: "nodaemon", 97: "degraded"}  # method exit codes; 95, 96, 99, 100 are always fatal
    selects_by_state = True  # svcadm -S STATE; disable -c COMMENT
    writes_comment = True  # svcadm enable and disable always write the property `comment`, also an empty one
    silent_without_pools = True  # zpool import prints nothing and fails if it finds no pool to list
    disable_waits_in_maintenance = True  # svcadm disable -s keeps waiting after the stop method has failed
    goals = False  # svcadm goals, svcadm -s -T SECONDS, svc:/milestone/goals:default
    flock_is_fcntl = False  # there is no flock(3C), so Python emulates it with fcntl(2) locks
    undocumented_dump = "accept"  # see UNDOCUMENTED_DUMP_FILE
    multihost = True  # zpool has the multihost property, and the newer messages and columns
    dotted_names = False  # names in SMF may contain a dot anywhere, not only before a comma
    incomplete_instances = (
        False  # an instance without general/complete is not run (smf/configd/incomplete_instances.py)
    )
    layers = False  # svccfg and svcprop support layers (-l); svccfg delcust and svcbundle exist
    rbac_reads_fragments = False  # files in *_attr.d apply directly; otherwise svc:/system/rbac merges them
    sorts_chosen_columns = False  # svcs -o sorts its rows as svcs does; otherwise they are unsorted
    stime_width = 8  # svcs: 8 shows the time, the month and day, or the year; wider shows an ISO date and time
    messages = "http://illumos.org/msg/"
    zfs_holds_options = "rH"  # -H is not known to exist on Solaris
    zfs_hold_time = "%a %b %e %k:%M %Y"
    zfs_keysource = False  # datasets can be encrypted, with the property keysource (storage/solaris_keys.py)
    tells_suspended = False  # zpool shows SUSPENDED while I/O is blocked; otherwise the state of the devices
    anet = False  # `zonecfg create` without -b adds an automatic network interface
    zone_instances = False  # each installed zone has an instance svc:/system/zones/zone:NAME, of svc.zones
    zlogin_flags = "nECSQ"  # the options without a value that the lab models
    zone_kstats = True  # the modules zones, memory_cap and caps; those of Solaris are not known
    zoneadmd_stays = False  # a halted zone keeps its zoneadmd, until it is only configured
    zone_unavailable = False  # a zone whose storage cannot be reached has the state unavailable
    # The parent of a zone's boot environments, relative to the dataset of ZONEPATH.
    zone_roots = "ROOT"
    zone_root = "zbe"
    smf_zone_options = True  # svcs, svcprop, svcadm and svccfg take -z ZONE; svcs and svcadm also -Z
    svcprop_reverses = True  # svcprop prints the last -p first
    zone_fields = ""  # the fields of `zoneadm list -p` after the seven common ones
    zone_columns = "{:>4} {:<16} {:<10} {:<30} {:<8} {:<6}\n"  # format of `zoneadm list -v`
    brands: "tuple[str, ...]" = ("ipkg", "lipkg", "sparse", "lx", "bhyve")  # zone brands, the default first
    guesses_address = False  # ipadm create-addr: -T static is optional, and the address name is generated
    plumbs_for_address = True  # ipadm create-addr creates the IP interface if it is missing
    test_addresses = False  # ipadm create-addr on a link of an IPMP group makes a test address
    create_if = True  # ipadm has create-if and delete-if in addition to create-ip and delete-ip
    if_columns = "ifname,class,state,current,persistent"  # ipadm show-if
    tree = False  # a bare `ipadm` shows interfaces with their addresses; otherwise it acts as show-addr
    link_columns = "link,class,mtu,state,bridge,over"  # dladm show-link
    zone_links = False  # dladm show-link also lists a link that is assigned to a zone as ZONE/LINK
    edits_lists = False  # usermod -A and -P take +NAME and -NAME
    smb_names = False  # sharetab has the name of an SMB share, which survives a restart of the server
    df_posix = True  # df -h and -k have XPG4's headers and widths


class Solaris(Platform):
    name = "solaris11.4"
    version = "11.4.42.111.0"
    os_release = 'NAME="Oracle Solaris"\nID=solaris\nVERSION=11.4\nVERSION_ID=11.4\n'
    starts = child_count = 10
    starts_within_s = 9.0  # a mean interval under 1 s for the last ten starts
    exits = {97: "degraded", 101: "disable", 102: "nodaemon"}
    selects_by_state = False
    writes_comment = False
    silent_without_pools = False
    disable_waits_in_maintenance = False
    goals = True
    flock_is_fcntl = True
    undocumented_dump = "panic"
    multihost = False
    dotted_names = True
    incomplete_instances = True
    layers = True
    rbac_reads_fragments = True
    sorts_chosen_columns = True
    stime_width = 19
    messages = "http://support.oracle.com/msg/"
    zfs_holds_options = "r"
    zfs_hold_time = "%a %b %e %H:%M:%S %Y"
    zfs_keysource = True
    tells_suspended = True
    anet = True
    zone_instances = True
    zlogin_flags = "ECS"
    zone_kstats = False
    zoneadmd_stays = True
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


ILLUMOS = Platform()
SOLARIS = Solaris()
PLATFORMS = {platform.name: platform for platform in (ILLUMOS, SOLARIS)}


def here() -> Platform:
    """Return this node's platform. The default is illumos."""
    try:
        with open(FILE, encoding="ascii") as file:
            return PLATFORMS[file.read().strip()]
    except FileNotFoundError:
        return ILLUMOS
