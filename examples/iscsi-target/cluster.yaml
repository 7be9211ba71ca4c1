# An iSCSI target on two nodes with shared disks.
# docs/examples/iscsi-target.md explains how to set it up.
cluster: san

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

# Every node checks its own hardware, also while it is a standby.
monitors:
  hardware: {type: faults}

alerts:
  ops: {type: mail, to: [ops@example.com], server: 10.0.0.25}

groups:
  disks:
    nodes: [n1, n2]
    resources:
      data: {type: zpool, pool: tank, lost_half: wait}
      target:
        type: iscsi-target
        target: iqn.2026-01.com.example:shop
        # Every volume below this file system that has a LUN. Volumes come and go without a change here.
        volumes_below: tank/disks
        # No other initiator sees the volumes.
        initiators: [iqn.2026-01.com.example:client1]
        chap_secret_file: /etc/sundog/chap
        needs: [data]
      # The address starts last and stops first, so initiators never log in to a node that lacks their disks.
      ip: {type: floating-ip, address: 10.0.0.100/24, needs: [target]}
    monitors:
      # Warns when the pool is 80 % full, or will be full within a week.
      space: {type: pool, pool: tank}
      # Fails over if this node cannot reach the router, while the other node can.
      router: {type: ping, targets: [10.0.0.254]}
