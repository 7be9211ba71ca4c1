# The help for each key of cluster.yaml. field_help.py reads it, and explains the names.
#
# An entry is a title, or a mapping with `title`, `meaning`, `default`, `manual` and `suggest` (likely values).
# `unused` marks a common key that one type refuses.
# A type's own file states the meaning and the default of its keys, so those keys need only a title here.
# Text in backticks is a literal value. Titles, meanings and defaults are extracted for translation.

# The cluster and its nodes
cluster:
  title: Cluster name
  meaning: identifies the cluster in heartbeats and on quorum disks
  manual: reference/configuration.html#cluster-and-nodes
mode:
  title: Cluster or single host
  meaning: "`single` protects one host, without nodes, heartbeat links or votes"
  default: "`cluster`"
  manual: single.html
key_file:
  title: Cluster key file
  meaning: the key that authenticates the nodes to each other, the same on every node
  default: "`/etc/sundog/key`"
  manual: reference/configuration.html#cluster-and-nodes
timing:
  title: Heartbeat timing
  meaning: how quickly a failed node is detected
  manual: reference/configuration.html#cluster-and-nodes
timing.timeout:
  title: Heartbeat timeout
  meaning: how long a node may be silent before its groups fail over
  default: "`2s`"
nodes:
  title: Nodes
  meaning: the hosts of the cluster, each by its host name without the domain
  manual: reference/configuration.html#cluster-and-nodes
nodes.addresses:
  title: Addresses
  meaning: the node's own addresses, at most one in each network
nodes.votes:
  title: Quorum votes
  meaning: with 0, the node runs groups but does not count for the quorum
  default: "`1`"
  manual: quorum.html
nodes.site:
  title: Site
  meaning: where the node is; either all nodes have a site, or none
  default: none
site_failover:
  title: Failover between sites
  meaning: "`automatic` needs a vote at a third place"
  default: "`manual`"
  manual: reference/configuration.html#cluster-and-nodes
silent_site:
  title: Silent site after an outage
  meaning: "`ignore` starts groups that a silent site may have taken over"
  default: "`wait`"
  manual: reference/sites.html#a-silent-site-after-an-outage
nodes.capacity:
  title: Capacity
  manual: reference/placement.html#capacity-and-priority

# Heartbeat links and networks
links:
  title: Heartbeat links
  meaning: the paths on which the nodes exchange heartbeats; use at least two
  manual: reference/configuration.html#heartbeat-links-and-networks
link<lan>: LAN
link<serial>: Serial line
link<disk>: Disk heartbeat
link.network:
  title: Network
  meaning: the IPv4 or IPv6 network that carries the heartbeats
link.port:
  title: Port
  meaning: the port for both UDP and TCP
  default: "`3121`"
link.nodes:
  title: Nodes
  meaning: the two nodes at the ends of the line
link.device: &device
  title: Device
  meaning: the device's path, if it is the same on every node
  default: "`devices` is required"
link.devices: &devices
  title: Device of each node
  meaning: the device's path on each node, if the paths differ
  default: "`device` is required"
link.site: &site
  title: Site
  meaning: where the device is
  default: none
link.speed:
  title: Line speed
  meaning: bits per second
  default: "`115200`"
networks:
  title: Other networks
  meaning: networks that carry floating addresses, but no heartbeats
  manual: reference/configuration.html#heartbeat-links-and-networks

# Quorum
quorum:
  title: Quorum
  meaning: decides which nodes continue when the cluster splits
  manual: reference/configuration.html#quorum
quorum.holders:
  title: Quorum devices
  meaning: disks and witnesses that vote in addition to the nodes
holder<disk>: Quorum disk
holder<witness>:
  title: Witness server
  manual: reference/witness.html#witness
holder.device: *device
holder.devices: *devices
holder.site: *site
holder.address:
  title: Address
  meaning: the third host on which the witness runs
holder.port:
  title: Port
  meaning: its TCP port
  default: "`3122`"
quorum.arbiter:
  title: Ping tie-breaker
  meaning: with `ping`, the one of two nodes that reaches the ping targets continues
  default: "`none`"
  manual: quorum.html#ping-targets
quorum.targets:
  title: Ping targets
  meaning: addresses that both nodes reach over the clients' network, such as a gateway
  default: "required with `arbiter: ping`"
quorum.threshold:
  title: Required replies
  meaning: the number of ping targets that must respond
  default: "`1`"
unfenced_vms:
  title: Unfenced virtual machines
  meaning: "`accept` lets shared storage fail over from them unattended, although a pause can then corrupt it; `wait` does not"
  default: "`warn`: as `wait`, and the cluster is degraded"
  manual: virtual-machines.html#without-a-fence-device
no_tie_breaker:
  title: Pair without a tie-breaker
  meaning: "`accept` states that the failure of either node may stop every group"
  default: "`warn`: the cluster is degraded"
  manual: reference/health.html#risks-that-need-your-consent
on_double_owner:
  title: After a split brain
  meaning: "`stop-both` stops a group that is active on both nodes; `yield` stops it only on the losing node"
  default: "`stop-both`"
  manual: reference/configuration.html#quorum
ledger:
  title: Ledger storage
  meaning: "where the cluster's decisions are stored: on the nodes and quorum devices (`holders`), or in ZooKeeper"
  default: "`holders`"
  manual: reference/witness.html#zookeeper
zookeeper:
  title: ZooKeeper ensemble
  meaning: "the servers that store the ledger with `ledger: zookeeper`"
  manual: reference/witness.html#zookeeper
zookeeper.servers:
  title: ZooKeeper servers
  meaning: each server as ADDRESS:PORT
zookeeper.path:
  title: Znode path
  meaning: one path for each cluster; it is created at first use
  default: "`/sundog`"
zookeeper.user:
  title: User
  meaning: the user to log in as
  default: no login
zookeeper.password_file:
  title: Password file
  meaning: the password file, on each node
  default: no password
zookeeper.tls:
  title: TLS
  meaning: encrypts the connections to the ensemble
  default: no TLS
zookeeper.tls.certificate:
  title: Certificate
  meaning: the certificates of the servers or of their issuer, as PEM
zookeeper.tls.client:
  title: Client certificate
  meaning: this node's certificate and private key, mode 0600
  default: none

# Recovery. A group inherits these keys from the cluster, and a resource from its group.
recovery:
  title: Recovery actions
  meaning: the response to a failed resource, unless a group or resource overrides it
  manual: reference/configuration.html#recovery-and-fencing
recovery.window:
  title: Failure memory
  meaning: how long a group avoids a node where it failed
  default: "`1h`"
recovery.on_stop_failed:
  title: If a stop fails
  meaning: "`fence`: the node resets itself; `block`: the group waits for an operator"
  default: "`fence`; `block` with `mode: single`"
recovery.fencing:
  title: Wait for fencing
  meaning: "`required`: failover waits until fencing is confirmed; `tried`: it proceeds when the node's lease expires"
  default: "`required`"
recovery.restarts:
  title: Restart limit
  meaning: how often an unhealthy resource is restarted on the same node
  default: "`2`"
recovery.restart_window:
  title: Restart window
  meaning: how long each restart counts towards the limit
  default: "`10m`"
recovery.restart_scope:
  title: Restart scope
  meaning: "`resource`: the resource and its dependents; `group`: all resources of the group"
  default: "`resource`"
  manual: reference/monitors.html#restart-the-whole-group
recovery.moves:
  title: Failover limit
  meaning: how often the group fails over when restarts do not help
  default: "`1`"
recovery.final:
  title: Final action
  meaning: the action when restarts and failovers have not helped; without one, recovery is retried
  default: none
recovery.script:
  title: Recovery script
  meaning: a program that runs before a recovery action
  default: none
recovery.script_before:
  title: Run the script before
  meaning: the recovery actions before which the script runs
  default: "`[restart, move, final]`"
recovery.script_environment:
  title: Script variables
  meaning: "`clusterpro` adds the CLP_* variables to those of Sundog"
  default: "`sundog`"

# Protection
protection:
  title: Self-fencing
  meaning: when and how a node resets its own host
  manual: reference/configuration.html#protection
protection.expiry:
  title: When the lease expires
  meaning: "`panic` stops the processors first; `reset` skips the crash dump"
  default: "`panic`"
protection.watchdog:
  title: Hardware watchdog
  meaning: the host's controller resets it if the keepalives stop
  default: no watchdog
watchdog<none>: No watchdog
watchdog<ipmi>: IPMI controller
watchdog.interface:
  title: Interface
  meaning: "`bmc` and `open` use the host's own driver; `lanplus` uses the network"
  default: "`bmc`"
watchdog.interrupt:
  title: Pre-timeout interrupt
  meaning: the controller's action in the last second before the reset
  default: "`none`"
watchdog.timeout:
  title: Timeout
  meaning: the time without a keepalive after which the host is reset
  default: five times `timing.timeout`, but at least 20s
watchdog.addresses:
  title: Controller addresses
  meaning: the address of each node's controller
  default: &lanplus "required with `interface: lanplus`"
watchdog.user:
  title: User
  meaning: the user to log in as
  default: *lanplus
watchdog.password_file:
  title: Password file
  meaning: the password file, on each node
  default: *lanplus
watchdog.cipher:
  title: Cipher suite
  meaning: the cipher suite
  default: ipmitool's own choice
protection.processes:
  title: Process probe
  meaning: checks that the host can start processes
protection.memory:
  title: Memory probe
  meaning: checks that memory is available
protection.root_disk:
  title: Root disk probe
  meaning: checks that the root disk responds
protection.processes.action: &action
  title: Action on failure
  meaning: what happens when the probe keeps failing
  default: "`reset`"
protection.memory.action: {<<: *action, default: "`report`"}
protection.root_disk.action: *action
protection.processes.within: &within
  title: Timeout
  meaning: how long the probe may fail continuously
  default: "`30s`"
protection.memory.within: {<<: *within, default: "`60s`"}
protection.root_disk.within: {<<: *within, default: "`60s`"}
protection.memory.reserve:
  title: Memory reserve
  meaning: the amount of memory that must be available
  default: "`16M`"
protection.shutdown:
  title: Shutdown timeout
  meaning: how long a node's groups may take to stop at a shutdown, before the host is reset
  default: "`5m`, plus the stop timeouts of `exec` resources"

# Groups
groups:
  title: Groups
  meaning: sets of resources that run on one node and fail over together
  manual: reference/placement.html#keys-of-a-group
groups.nodes: Nodes
groups.manual_nodes: {title: Manual standbys, manual: reference/placement.html#manual-standbys}
groups.place: {title: Node selection, manual: reference/placement.html#node-selection}
groups.uses: {title: Capacity needed, manual: reference/placement.html#capacity-and-priority}
groups.priority: {title: Priority, default: "`0`", manual: reference/placement.html#capacity-and-priority}
groups.together: {title: Run together with, manual: reference/placement.html#affinity-and-ordering}
groups.apart: {title: Keep apart from, manual: reference/placement.html#affinity-and-ordering}
groups.after: {title: Start after, manual: reference/placement.html#affinity-and-ordering}
groups.failback:
  title: Failback
  default: "`manual`"
  suggest: [manual, automatic, "02:00-04:00"]
  manual: reference/placement.html#failback
groups.start: {title: Startup mode, default: "`automatic`", manual: reference/placement.html#manual-start}
groups.drill:
  title: Drills
  meaning: tests that start a replicated group on a clone of a standby's copy
  manual: drills.html#schedule-and-limits
groups.drill.every: {title: Interval, meaning: how often each standby runs a drill, default: only on request}
groups.drill.window: {title: Time window, meaning: the local time at which a scheduled drill may begin, default: any time}
groups.drill.timeout: {title: Timeout, meaning: the longest duration of a drill, default: "`15m`"}
groups.drill.space: {title: Space limit, meaning: how much a drill may write to the standby's pool, default: "`1G`"}
groups.recovery:
  title: Recovery actions
  meaning: the response to a failed resource of this group
  default: as for the cluster
  manual: reference/monitors.html#keys
groups.resources:
  title: Resources
  meaning: the pools, zones, addresses and services that the group starts and stops
  manual: reference/resources.html
groups.monitors:
  title: Monitors
  meaning: checks that test the group's service as a client would
  manual: reference/monitors.html#monitors

# Resources
resource<apache>: {title: Apache web server, manual: reference/resources/apache.html}
resource<dataset>: {title: ZFS dataset, manual: reference/resources/dataset.html}
resource<exec>: {title: Start and stop commands, manual: reference/resources/exec.html}
resource<filesystem>: {title: File system on a shared disk, manual: reference/resources/filesystem.html}
resource<floating-ip>: {title: Floating IP address, manual: reference/resources/floating-ip.html}
resource<hostname>: {title: Dynamic DNS name, manual: reference/resources/hostname.html}
resource<iscsi-target>: {title: iSCSI target, manual: reference/resources/iscsi-target.html}
resource<mysql>: {title: MySQL or MariaDB, manual: reference/resources/mysql.html}
resource<nas>: {title: NFS mount, manual: reference/resources/nas.html}
resource<nfs-share>: {title: NFS share, manual: reference/resources/nfs-share.html}
resource<nginx>: {title: nginx web server, manual: reference/resources/nginx.html}
resource<ocf>: {title: OCF resource agent, manual: reference/resources/ocf.html}
resource<oracle>: {title: Oracle Database, manual: reference/resources/oracle.html}
resource<postgresql>: {title: PostgreSQL, manual: reference/resources/postgresql.html}
resource<service>: {title: SMF service or systemd unit, manual: reference/resources/service.html}
resource<smb-share>: {title: SMB share, manual: reference/resources/smb-share.html}
resource<vnic>: {title: Virtual network interface, manual: reference/resources/vnic.html}
resource<zfs-replica>: {title: Replicated ZFS dataset, manual: reference/resources/zfs-replica.html}
resource<zone>: {title: Zone, manual: reference/resources/zone.html}
resource<zpool>: {title: ZFS pool, manual: reference/resources/zpool.html}
resource.needs:
  title: Depends on
  meaning: the resources of the same group that must be online first
  manual: reference/configuration.html#groups
resource.critical:
  title: Critical
  meaning: "`false` if the resource's own failure must never move the group; it is then restarted where it is"
  default: "`true`"
  manual: reference/recovery.html#critical-resources
resource.only_processes:
  title: Only processes
  meaning: "`true` if the application consists only of processes, so that their end proves its stop"
  default: "`false`"
  manual: reference/daemons.html#unproven-stops
resource.on_unproven_stop:
  title: On an unproven stop
  meaning: "`wait` keeps the group on its owner; `reset` treats the stop as failed"
  default: "`wait`"
  manual: reference/daemons.html#unproven-stops
resource.watch:
  title: Health check
  meaning: the timing of the resource's health check; `off` disables it
  default: "`on`"
  manual: reference/monitors.html#keys
resource.watch.every:
  title: Interval
  meaning: the time from the start of one check to the start of the next
  default: "`10s`"
resource.watch.within:
  title: Timeout
  meaning: the timeout of one check
  default: "`30s`"
resource.watch.tries:
  title: Tries
  meaning: the number of consecutive bad results that confirm a failure
  default: "`2`"
resource.watch.retry_every:
  title: Retry interval
  meaning: the time from a bad result to the next check
  default: up to 5 s
  manual: reference/monitors.html#retries-and-timeouts
resource.watch.on_timeout:
  title: If a check times out
  meaning: "`confirm`: a secondary check decides; `retry`: one bad result; `recover`: a failure at once; `warn`: only a warning"
  default: "`confirm`"
  manual: reference/monitors.html#retries-and-timeouts
resource.watch.standby:
  title: Check on standbys
  meaning: whether the resource is also checked on nodes where it is stopped
  default: "`on`"
  manual: reference/resources.html#probes-on-standbys
resource.recovery:
  title: Recovery actions
  meaning: the response to a failure of this resource
  default: as for the group
  manual: reference/monitors.html#keys
resource.address: Address
resource.agent: Agent
resource.access: Access for every client
resource.background: Runs in the background
resource.bin: Program directory
resource.clients: Client records
resource.config: Configuration file
resource.data: Data directory
resource.dataset: Dataset
resource.depth: Check level
resource.device: Device
resource.drill: Drill command
resource.end_backup: End a hot backup
resource.environment: Script variables
resource.every: Interval
resource.fmri: Service FMRI
resource.fstype: {title: File system type, suggest: [ufs]}
resource.home: Oracle home
resource.chap_secret_file: CHAP secret file
resource.chap_user: CHAP user
resource.host_groups: Host groups
resource.initiators: Initiators
resource.instance: Instance name
resource.interface: Interface
resource.key_file: Key file
resource.limit: Bandwidth limit
resource.link: Replication network
resource.listen: Health check address
resource.listener: Listener
resource.mac: MAC address
resource.lost_half: If a half of a mirror vanishes with the owner
resource.max_loss: Acceptable data loss
resource.mountpoint: Mount point
resource.name: Name
resource.oneshot: One-shot command
resource.options: Options
resource.over: Underlying datalink
resource.params: Parameters
resource.path: Directory
resource.pidfile: PID file
resource.pool: Pool
resource.port: Port
resource.probe: Health check command
resource.promotable: Promotable agent
resource.quota: Quota
resource.repair: Repairs by fsck
resource.secrets: Secret parameters
resource.server: Name server
resource.shell: Shell
resource.sid: Instance name
resource.socket: Unix socket
resource.source: NFS export
resource.standbys: Settings for single standbys
resource.standbys.every: Interval
resource.standbys.limit: Bandwidth limit
resource.standbys.link: Replication network
resource.standbys.max_loss: Acceptable data loss
resource.start: Start command
resource.stop: Stop command
resource.stop_timeout: Stop timeout
resource.sync: Synchronous writes
resource.target: Target name
resource.timeout: Start timeout
resource<exec>.timeout: Timeout
resource.tns_admin: Network configuration directory
resource.ttl: Time to live
resource.unit: systemd unit
resource.user: User
resource.validate: Parameter validation
resource.vlan: VLAN ID
resource.vnic: VNIC name
resource.volumes: Volumes
resource.volumes_below: All volumes below
resource.zone: Zone

# Monitors
monitors:
  title: Host monitors
  meaning: checks that every node runs for its own host
  manual: reference/host-monitors.html#monitors-of-the-host-itself
monitor<all>: {title: All of several monitors, manual: reference/monitors.html#combined-monitors}
monitor<any>: {title: Any of several monitors, manual: reference/monitors.html#combined-monitors}
monitor<command>: {title: Custom command, manual: &host reference/host-monitors.html#types}
monitor<console>: {title: Zone console, manual: *host}
monitor<descriptors>: {title: Open files, manual: *host}
monitor<disk>: {title: Disk reads and writes, manual: *host}
monitor<dns>: {title: Name server, manual: &keys reference/monitors.html#keys-of-each-monitor-type}
monitor<faults>: {title: Diagnosed faults, manual: *host}
monitor<ftp>: {title: FTP server, manual: *keys}
monitor<http>: {title: Web page, manual: *keys}
monitor<imap>: {title: IMAP server, manual: *keys}
monitor<ipmp>: {title: IPMP group, manual: *host}
monitor<ldap>: {title: LDAP server, manual: *keys}
monitor<memory>: {title: Memory usage, manual: *host}
monitor<mysql>: {title: MySQL or MariaDB, manual: reference/service-monitors.html#databases}
monitor<nfs>: {title: NFS server, manual: reference/service-monitors.html#nfs}
monitor<nic>: {title: Datalink state, manual: *host}
monitor<odbc>: {title: ODBC database, manual: reference/service-monitors.html#oracle-and-odbc}
monitor<oracle>: {title: Oracle Database, manual: reference/service-monitors.html#oracle-and-odbc}
monitor<ping>: {title: Ping targets, manual: *host}
monitor<pool>: {title: ZFS pool, manual: *host}
monitor<pop3>: {title: POP3 server, manual: *keys}
monitor<postgresql>: {title: PostgreSQL, manual: reference/service-monitors.html#databases}
monitor<process>: {title: Processes of a program, manual: *host}
monitor<process-table>: {title: Process table, manual: *host}
monitor<root-disk>: {title: Root disk, manual: *host}
monitor<services>: {title: SMF services, manual: *host}
monitor<smb>: {title: SMB server, manual: reference/service-monitors.html#smb}
monitor<smtp>: {title: SMTP server, manual: *keys}
monitor<swap>: {title: Swap usage, manual: *host}
monitor<tcp>: {title: TCP port, manual: *keys}
monitor<tomcat>: {title: Tomcat, manual: &servers reference/service-monitors.html#application-servers}
monitor<weblogic>: {title: WebLogic, manual: *servers}
monitor<websphere>: {title: WebSphere, manual: *servers}
monitor<wildfly>: {title: WildFly or JBoss EAP, manual: *servers}
monitor<zombies>: {title: Zombie processes, manual: *host}
monitor.resource:
  title: Recovery target
  meaning: the resource that is recovered when the monitor fails
  default: the resource of `zone`, or else the last `exec`, `service` or `zone` resource, or else the last resource
  manual: &common reference/monitors.html#common-keys
monitor.every:
  title: Interval
  meaning: the time from the start of one check to the start of the next
  manual: *common
monitor.within:
  title: Timeout
  meaning: the timeout of one check
  manual: *common
monitor.tries:
  title: Tries
  meaning: the number of consecutive bad results that confirm a failure
  default: "`2`"
  manual: *common
monitor.retry_every:
  title: Retry interval
  meaning: the time from a bad result to the next check
  default: up to 5 s
  manual: reference/monitors.html#retries-and-timeouts
monitor.on_timeout:
  title: If a check times out
  meaning: "`confirm`: a secondary check decides; `retry`: one bad result; `recover`: a failure at once; `warn`: only a warning"
  default: "`confirm`"
  manual: reference/monitors.html#retries-and-timeouts
monitor.start_wait:
  title: Wait after a start
  meaning: the time after a start of the resource in which bad results are ignored
  manual: *common
monitor.zone:
  title: Zone
  meaning: the zone from inside which the check runs
  default: the global zone
  manual: *common
monitor.recovery:
  title: Recovery actions
  meaning: the response to failures that this monitor detects
  default: as for the resource
  manual: reference/monitors.html#keys
monitor<all>.resource: &first {default: that of the first member}
monitor<any>.resource: *first
monitor<all>.every: &unused {unused: true}
monitor<all>.within: *unused
monitor<all>.tries: *unused
monitor<all>.retry_every: *unused
monitor<all>.on_timeout: *unused
monitor<all>.start_wait: *unused
monitor<all>.zone: *unused
monitor<any>.every: *unused
monitor<any>.within: *unused
monitor<any>.tries: *unused
monitor<any>.retry_every: *unused
monitor<any>.on_timeout: *unused
monitor<any>.start_wait: *unused
monitor<any>.zone: *unused
monitor.application: Application
monitor.background: Runs in the background
monitor.bad: Failure threshold
monitor.certificate: {title: Certificate check, suggest: [any, trusted]}
monitor.connection: Reserved connection
monitor.database: Database
monitor.directory: Directory
monitor.edition: Edition
monitor.entry: Directory entry
monitor.environment: Environment variables
monitor.expect: Expected reply
monitor.forecast: Space forecast
monitor.good_statuses: Good exit statuses
monitor.host: Server address
monitor.ignore: Exceptions
monitor.interface: Interface
monitor.lag: Replica lag limit
monitor.lag_query: Lag query
monitor.least: Minimum number
monitor.level: Check level
monitor.link: Datalink
monitor.lock_manager: Lock manager
monitor.most: Maximum number
monitor.name: Name
monitor.of: Monitors
monitor.password_file: Password file
monitor.pool: Pool
monitor.port: Port
monitor.prompt: Login prompt
monitor.read: Device to read
monitor.replicas: Expected replicas
monitor.role: Database role
monitor.run: Command
monitor.say: Text to send
monitor.service: Service name
monitor.share: Share
monitor.slow: Latency warning
monitor.socket: Unix socket
monitor.source: Data source
monitor.starting_is_bad: Startup counts as a failure
monitor.status: Expected HTTP status
monitor.table: Table
monitor.targets: Ping targets
monitor.tls: TLS
monitor.uid: User ID
monitor.url: URL
monitor.user: User
monitor.version: Version
monitor.warn: Warning threshold
monitor.write: Directory to write to

# Fencing
fence:
  title: Fence devices
  meaning: for each node, the devices that power it off or cut it off from the disks, in the order in which they are tried
  manual: reference/fencing.html#device-types
fence<agent>: {title: ClusterLabs fence agent, manual: reference/fencing.html#fence-agents}
fence<ipmi>: IPMI controller
fence<libvirt>: {title: libvirt guest, manual: reference/fence-libvirt.html#keys}
fence<manual>: Confirmation by an operator
fence<proxmox>: {title: Proxmox VE guest, manual: reference/fence-proxmox.html#token-and-certificate}
fence<redfish>: Redfish controller
fence<scsi>: {title: SCSI reservations, manual: reference/fencing.html#shared-disks-scsi}
fence<vsphere>: {title: VMware vSphere guest, manual: reference/fence-vsphere.html#user-and-certificate}
fence.timeout:
  title: Timeout
  meaning: how long the device may take to confirm
  default: "`20s`, or an agent's own time if that is longer"
  manual: reference/fencing.html#device-types
fence.delay:
  title: Delay
  meaning: the wait before this device is used
  default: "none, except with `arbiter: ping`"
  manual: reference/fencing.html#device-types
fence.after:
  title: After the power-off
  meaning: "`start` powers the node on again; `stay-off` leaves it off"
  default: "`start`"
  manual: reference/fencing.html#device-types
fence.early_failover:
  title: Early failover
  meaning: "`true` skips the wait for the lease if this device reports that a silent node is off. A false report can corrupt a pool"
  default: "`false`"
  manual: reference/fencing.html#failover-after-a-power-loss
fence.address: Address
fence.agent: Agent
fence.certificate: Certificate
fence<redfish>.certificate: {suggest: [unchecked]}
fence.cipher: Cipher suite
fence.devices: Disks of each node
fence.disks: Disks
fence.hosts: Hypervisors
fence.key_file: SSH key file
fence.known_hosts: Host key file
fence.method: Preempt method
fence.options: Options
fence.password_file: Password file
fence.port: Port
fence.secrets: Secret parameters
fence.system: Redfish system
fence.token: API token
fence.trust: Trust the agent
fence.uri: libvirt URI
fence.user: User
fence.uuid: UUID
fence.vmid: VM ID

# Alerts
alerts:
  title: Alerts
  meaning: the receivers of messages about incidents and problems
  manual: reference/alerts.html#alerts
alert<command>: {title: Custom command, manual: reference/alerts.html#commands}
alert<mail>: {title: Email, manual: reference/alerts.html#mail}
alert<patlite>: {title: PATLITE signal tower, manual: reference/alerts.html#warning-lights}
alert<snmp>: {title: SNMP notification, manual: reference/alerts.html#snmp}
alert<syslog>: {title: Syslog, manual: reference/alerts.html#keys-of-each-type}
alert<webhook>: {title: Webhook, manual: reference/alerts.html#webhooks}
alert.when:
  title: Kinds of message
  meaning: sends only messages of these kinds
  default: all kinds except `warning`
  manual: reference/alerts.html#alerts
alert.groups:
  title: Groups
  meaning: sends only the incidents and problems of these groups
  default: all groups, the nodes and the cluster
  manual: reference/alerts.html#alerts
alert.ping:
  title: Dead man's switch
  meaning: sends a sign of life at this interval, and no other messages
  default: none
  manual: reference/alerts.html#dead-mans-switch
alert.auth: Authentication hash
alert.buzzer: Buzzer
alert.certificate: {title: Certificate, suggest: [trusted, any]}
alert.community_file: Community file
alert.degraded: Lamp when degraded
alert.down: Lamp when down
alert.engine: Engine ID
alert.facility: Syslog facility
alert.format: Message format
alert.helo: HELO name
alert.kind: Notification type
alert.mib: MIB
alert.model: Model
alert.password_file: Password file
alert.port: Port
alert.privacy_file: Encryption password file
alert.protocol: Protocol
alert.proxy: Proxy
alert.proxy_password_file: Proxy password file
alert.proxy_user: Proxy user
alert.run: Command
alert.sender: Sender
alert.sendmail: Sendmail command
alert.server: Server address
alert.tls: TLS
alert.to: Recipients
alert.token_file: Token file
alert.url: URL
alert.user: User
alert.well: Lamp when healthy

# Remote clusters
cluster_links:
  title: Remote clusters
  meaning: other clusters with which this one exchanges events
  manual: reference/cluster-links.html#keys-of-a-remote-cluster
cluster_links.key_file: Key file
cluster_links.addresses: {title: Addresses, default: nothing is sent}
cluster_links.port: {title: Port, default: "`3125`"}
cluster_links.listen: {title: Listening addresses, default: the node's own addresses}
cluster_links.send:
  title: Events to send
  meaning: the events that this cluster sends, by name
cluster_links.send.group:
  title: Group
  meaning: the group that triggers the event
cluster_links.send.when:
  title: Trigger
  meaning: "`online`: the group has started; `offline`: it runs on no node"
  default: "`online`"
cluster_links.receive:
  title: Events to receive
  meaning: the action for each event of the remote cluster, by name
cluster_links.receive.groups:
  title: Groups
  meaning: the groups for which the action runs, each on its owner
cluster_links.receive.restart:
  title: Resource to restart
  meaning: a resource that is restarted with its dependents
  default: "`run` is required"
cluster_links.receive.run:
  title: Command
  meaning: a command that runs as root, with a timeout of 300 s
  default: "`restart` is required"

# Scripts and CLUSTERPRO names
scripts:
  title: Distributed scripts
  meaning: files below `scripts/` that are copied to every node with the configuration
  manual: reference/scripts.html#distributed-scripts
clusterpro:
  title: CLUSTERPRO names
  meaning: the names that the clp commands and the CLP_* variables use
  default: Sundog's names
  manual: reference/configuration.html#scripts-and-clusterpro-names
clusterpro.cluster: {title: Cluster name, meaning: &former the name under CLUSTERPRO, default: Sundog's names}
clusterpro.servers: {title: Nodes, meaning: &entries one entry for each object that had another name}
clusterpro.heartbeats: {title: Heartbeat links, meaning: *entries}
clusterpro.groups: {title: Groups, meaning: *entries}
clusterpro.resources: {title: Resources, meaning: *entries}
clusterpro.monitors: {title: Monitors, meaning: *entries}
former.name: {title: Name, meaning: *former}
former.type: {title: Type, meaning: the type under CLUSTERPRO}
former.comment: {title: Comment, meaning: the comment that the clp commands show, default: none}
former.priority: {title: Priority, meaning: the lowest number comes first, default: the order of the list}
former.node: {title: Node, meaning: &object the object in this configuration}
former.link: {title: Heartbeat link, meaning: *object, default: none}
former.group: {title: Group, meaning: *object}
former.resource: {title: Resource, meaning: "the object in this configuration, as GROUP.RESOURCE"}
former.checks: {title: Health checks, meaning: "the monitors and resources whose checks replace it, as GROUP.NAME"}
