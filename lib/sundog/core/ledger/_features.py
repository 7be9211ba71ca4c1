"""The features that wait for a format (formats.py), each with the format that introduced it.

While a cluster is upgraded, a node uses a feature only if the ledger's format shows that every node supports it. Code
asks for the feature by name, and never compares format numbers itself:

    if supports(ledger.format, Feature.LONG_LEASES):

The number of a released feature never changes.
"""

from sundog.core.ledger import formats


class Feature:
    """The first format in which a node may use each feature."""

    # Version 0.1.0, second build
    BATCH_REQUESTS = 2  # one request starts or stops several groups
    FINAL_LOG = 2  # a node sends its last log entries to its peers before it resets
    HEARTBEAT_CHANGES = 2  # heartbeat links and timing change while the cluster runs
    HOST_RESETS = 2  # recovery may end with a reset of the owner's host
    LEASE_LENGTHS = 2  # a grant states the length of its lease
    LIVE_RESOURCE_ADDITION = 2  # a running group gains exclusive resources
    MAINTENANCE = 2  # groups are suspended, and nodes are drained
    MEMBERSHIP_CHANGES = 2  # a configuration change adds or removes nodes
    RECORDED_RELEASES = 2  # the ledger has each node's version
    RESTARTS = 2  # the ledger records a restart, so that the group returns without a second request
    STRUCTURED_FINDINGS = 2  # the leader answers a query with data, which forecasts need
    TIMEOUT_CHANGES = 2  # the ledger has timeout multipliers, and the steps of a change of the timeout
    UNHEALTHY_REPORTS = 2  # a group with a failed resource stays online until the leader decides

    # Version 0.2.0
    EARLY_FAILOVER = 3  # nodes exchange the proof that ends the wait for a lease
    EXPLAINED_FAILURES = 3  # a failure has a cause, is checked again, and is cleared when that cause is gone
    FORCED_QUORUM = 3  # a node recognises that a forced quorum has ended its generation
    LARGE_CONFIGURATIONS = 3  # a configuration may exceed the size limit of the first versions
    LIVE_RESOURCE_REMOVAL = 3  # a running group loses or replaces resources
    NODE_REPLACEMENT = 3  # the leader removes or replaces a node that is down
    POOL_DEVICES = 3  # the ledger has the current devices of each pool
    PROBATION = 3  # recovery waits while a configuration change is verified
    REFUSAL_CODES = 3  # a refusal has a code
    REPLICAS = 3  # the ledger records where a group's replicated data is
    STRAYS = 3  # nodes report resources that are active outside their group's owner

    # Version 0.3.0
    COPY_REBUILDS = 4  # a standby drops its copy and receives a new one
    DATASET_IDENTITIES = 4  # a report has the properties that a replicated dataset inherits
    DRILLS = 4  # a standby starts a group on a clone of its copy
    FAILURE_OUTPUT = 4  # the history has the output of a failed resource, which anonymous support bundles omit
    MESSAGE_IDS = 4  # a message travels with its ID
    OUTAGE_EVIDENCE = 4  # owners and witnesses record when a group served
    RECEIVED_ROUNDS = 4  # the ledger has the standbys' last rounds
    REMOVED_REPLICAS = 4  # the ledger keeps the source of a removed replica, for a rollback
    REPEATED_FINAL_ROUNDS = 4  # a change to an offline group's data gets another final round
    SERVER_PATHS = 4  # every owner keeps the record of an application's paths up to date
    SHARED_POOLS = 4  # several nodes reach one copy of a replica
    SUSPENDED_TIME = 4  # the time for which the source's pool was suspended does not count as lag

    # Version 0.4.0
    ABANDONED_TAKEOVERS = 5  # the survivors of a takeover return to their previous generation
    CONFIG_CATCH_UP = 5  # a node that has missed a configuration change receives the later ledger
    COPY_POSITIONS = 5  # the ledger has the position of each copy, which shows a rewind
    DISK_RELAY = 5  # the nodes of a pair exchange frames through their quorum device
    EQUIVALENT_NOTATION = 5  # a resource that is only written differently keeps running
    FENCE_RECORDS = 5  # the ledger has the findings about guests and fence devices
    KEPT_DATA = 5  # an operator inspects and restores kept data
    LEDGER_TRIMMING = 5  # a ledger that is too large loses its least important details
    LIVE_KEYS = 5  # certain keys of a resource change without a restart
    LONG_LEASES = 5  # an owner without which no leader can be elected gets a long lease
    LOST_NETWORKS = 5  # nodes compare which networks they reach, and report those that they have lost
    MOVABLE_VOTES = 5  # an operator gives one site a quorum of its own
    QUORUM_LOSS_REPORTS = 5  # the history records a lost quorum
    SILENT_SITES = 5  # after a break in quorum, a group waits for a site that might have taken it over
    START_WITHOUT_LOG = 5  # an operator consents to the import of a pool without its log device
    TARGET_CHECKS = 5  # a node runs its preflight checks on request, without a test of its fence devices
    VERDICTS = 5  # reports say whether a group serves
    VOTER_LOCATIONS = 5  # the ledger has the quorum devices and ping targets of its voters

    # Version 0.5.0
    LIVE_QUOTAS = 6  # the quota of a dataset changes without a restart
    NOTE_TIMEOUTS = 6  # a note on a quorum device names its writer's timeout
    OWNER_CHECKS = 6  # an owner reports what would harm the next start of its groups
    HOST_LOSSES = 6  # the ledger records that a group has cost a host, so that it costs no more
    NETWORK_GAPS = 6  # nodes compare the gaps in their answers, and report a network that is impaired for all
    PATCH_RUNS = 6  # the coordinators patch their hosts in turn
    POWER_ON_RETRIES = 6  # the ledger records who has switched a node off, so that any node can power it on again
    SERVICE_RECORDS = 6  # an owner keeps a cumulative record of downtime, and the ledger has its failed checks
    ZONE_FILE_MEANING = 6  # a zone keeps running if its file is only written differently, or changes at the next boot

    # Version 0.6.0
    RESOURCE_RELEASES = 7  # a configuration change records the removed resources that keep running
    APPLICATION_RECORDS = 7  # an owner records the downtime of each application
    CALLED_OFF_FAILOVERS = 7  # an owner declines a failover if the fault of its host has ended before the stop
    FORWARDING = 7  # frames and requests travel through another node while the links between two nodes fail
    PATCH_DOWNLOAD_ERRORS = 7  # a patch run goes on after a resource's download has failed
    PATCH_BASELINES = 7  # a patch run records the services that did not serve before it, and goes on without them
    NOTE_SECTIONS = 7  # up to eight nodes exchange frames and votes through their quorum disk
    SHARED_CONDITIONS = 7  # the leader gives a dry run its reports on the copies of replicas
    REQUESTED_STOPS = 7  # the record of a replica says that an operator has stopped its group
    LIVE_PREFIXES = 7  # the prefix length of a floating address changes without a restart
    NAMED_STRAYS = 7  # reports and checks of strays name the resources, so that a group can follow them
    RESOURCE_STOPS = 7  # the ledger keeps single resources stopped
    SEVERAL_SUSPENSIONS = 7  # each caller has its own suspension of a subject
    HOST_PANICS = 7  # a node reports a kernel panic, which counts against the groups that were online there
    USED_MOVES = 7  # the ledger records that a group has moved for a resource's failure
    ZONE_EDITS = 7  # every node reports its changes with zonecfg under a code of their own
    POWER_OFF_HOSTS = 7  # the record of a power-off names the hypervisor, so that any node can start the guest there
    LOCAL_SNAPSHOTS = 7  # the snapshots that a user has taken on a standby stay in its live tree
    VOTES_SET_ASIDE = 7  # an even set of voters does without the vote of a silent one

    # Version 0.7.0
    UNPROVEN_STOPS = 8  # a stop that lacks only its proof waits, and resets no host
    EARLY_COPIES = 8  # a start restarts a copy that has started before its dependencies, so a group may follow one
    PATCH_UPDATE_ERRORS = 8  # a patch run goes on after a resource's update has failed
    START_FACTS = 8  # nodes report the applications that would not start, and planned work avoids that
    LINKED_QUORUMS = 8  # nodes test their links, and do without the disk link while these give them a quorum
    STOPPED_GROUP_RECORDS = 8  # the history marks a group whose applications are all stopped on request
    FILLING_POOLS = 8  # a pool that is filling up is a problem with a code of its own

    # Version 0.8.0
    LOST_HALVES = 9  # the record of a pool says whether it has a mirror, and whether a start has given up a half
    ENCRYPTION = 9  # frames, and the blocks on witnesses and in ZooKeeper, are encrypted
    SHARE_ACCESS = 9  # the configuration says `access: all` for each share and target without an access list
    ZONE_FAULTS = 9  # a drain goes on despite a fault inside a zone that is not critical
    CLUSTER_RIGHTS = 9  # the ledger records the rights of users, and each node applies them to its host
    RELEASE_HOSTS = 9  # the ledger keeps the host on which a released resource runs
    CONSENT = 9  # a risk that cluster.yaml does not accept is a problem in health, and Sundog does not take it
    OWED_STOPS = 9  # a stop that a host owes after a crash is a problem with a code of its own


def supports(format_number: int, since: int) -> bool:
    """Return whether a format has what format `since` introduced: a `Feature`, a setting, or another node's ledger."""
    return format_number >= since


def is_newest(format_number: int) -> bool:
    """Return whether a format has everything that this version knows. No single feature may depend on this."""
    return format_number >= formats.NEWEST


def is_obsolete(format_number: int) -> bool:
    """Return whether a format is earlier than that of the previous release."""
    return format_number < formats.OLDEST
