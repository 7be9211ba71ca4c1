# An NFS and SMB file server on two nodes with shared disks.
# docs/examples/file-server.md explains how to set it up.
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
      # Leave the properties sharenfs and sharesmb off: the resources below do the sharing.
      data: {type: zpool, pool: tank, lost_half: wait}
      projects:
        type: nfs-share
        path: /tank/projects
        # The list must include the floating IP address, from which the monitor connects.
        options: rw=@10.0.0.0/24
        # The NFSv4 client records move with the pool, so that clients keep their locks. Here no client sees them.
        clients: /tank/.nfs-clients
        needs: [data]
      documents:
        type: smb-share
        path: /tank/documents
        name: documents                          # \\10.0.0.100\documents
        options: rw=@10.0.0.0/24
        needs: [data]
      # The address starts last and stops first. A client that reached a server without its share would get errors;
      # one that reaches no server waits.
      ip: {type: floating-ip, address: 10.0.0.100/24, needs: [projects, documents]}
    monitors:
      # Each monitor opens its share as a client does, so it also notices a server that runs but serves nothing.
      nfs: {type: nfs, host: 10.0.0.100, share: /tank/projects}
      smb: {type: smb, host: 10.0.0.100, share: documents, user: monitor, password_file: /etc/sundog/smb-monitor}
      # Warns when the pool is 80 % full, or will be full within a week.
      space: {type: pool, pool: tank}
