# An NFS server in a zone, on two nodes with shared disks. Its lock records move with the zone's root.
# docs/examples/zone-file-server.md explains how to set it up.
cluster: office

# The groups of a node that is silent for this long fail over. The default is 2s; 10s outlasts a short network outage.
timing: {timeout: 10s}

nodes:
  n1: {addresses: [10.0.0.1, 192.168.7.1]}
  n2: {addresses: [10.0.0.2, 192.168.7.2]}

# Two independent heartbeat links, so that one failed switch causes no failover.
links:
  lan1: {type: lan, network: 10.0.0.0/24}        # the clients' network
  lan2: {type: lan, network: 192.168.7.0/24}     # a private network

# The quorum disk is the third vote, so either node survives the loss of the other.
quorum:
  holders:
    disk1: {type: disk, device: /dev/rdsk/c0t5d0s6}

# A failover waits until the old owner is powered off, so that two hosts never write to one pool.
# A controller without power cannot confirm that; an operator then runs 'sundog fence confirm'.
fence:
  n1:
    - {type: ipmi, address: 10.9.0.1, user: sundog, password_file: /etc/sundog/bmc, cipher: 3}
    - {type: manual}
  n2:
    - {type: ipmi, address: 10.9.0.2, user: sundog, password_file: /etc/sundog/bmc, cipher: 3}
    - {type: manual}

alerts:
  ops: {type: mail, to: [ops@example.com], server: 10.0.0.25}

groups:
  files:
    nodes: [n1, n2]
    resources:
      # The pool has the zone's root, tank/zone, and the dataset that is delegated to the zone, tank/data.
      data: {type: zpool, pool: tank, lost_half: wait}
      nic: {type: vnic, vnic: files0, over: net0}
      zone: {type: zone, zone: files, config: zones/files.cfg, needs: [data, nic]}
      # The zone sets this address itself, before its lock daemons start. The resource only checks it.
      ip: {type: floating-ip, address: 10.0.0.100/24, zone: files, needs: [zone]}
    monitors:
      # Version 3 also checks rpcbind, mountd, lockd and statd. start_wait allows for the zone's boot.
      nfs: {type: nfs, host: 10.0.0.100, share: /projects, version: 3, lock_manager: required, start_wait: 5m}
      # Warns when the pool is 80 % full, or will be full within a week.
      space: {type: pool, pool: tank}
