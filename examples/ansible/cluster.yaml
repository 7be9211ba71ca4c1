# Two nodes with shared disks, which build.yaml installs and applies.
# docs/examples/ansible.md explains how to use it.
cluster: shop

# The groups of a node that is silent for this long fail over.
timing: {timeout: 10s}

nodes:
  n1: {addresses: [10.0.0.1, 192.168.7.1]}
  n2: {addresses: [10.0.0.2, 192.168.7.2]}

links:
  lan1: {type: lan, network: 10.0.0.0/24}        # the clients' network
  lan2: {type: lan, network: 192.168.7.0/24}     # a private network

# The quorum disk is the third vote. Sundog labels a blank partition at its first use.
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

# Add your application between the pool and the address, and your alerts, as the other examples do.
groups:
  data:
    nodes: [n1, n2]
    resources:
      pool: {type: zpool, pool: tank, lost_half: wait}
      ip: {type: floating-ip, address: 10.0.0.100/24, needs: [pool]}
