# PostgreSQL on two nodes that share no disk. ZFS replication copies it to the standby.
# docs/examples/replicated-database.md explains how to set it up.
cluster: shop

# The groups of a node that is silent for this long fail over. The default is 2s; 10s outlasts a short network outage.
timing: {timeout: 10s}

nodes:
  n1: {addresses: [10.0.0.1, 192.168.7.1]}
  n2: {addresses: [10.0.0.2, 192.168.7.2]}

# Two independent heartbeat links, so that one failed switch causes no failover.
links:
  lan1: {type: lan, network: 10.0.0.0/24}        # the clients' network
  lan2: {type: lan, network: 192.168.7.0/24}     # a private network, which also carries the replicated data

# The witness is the third vote, so either node survives the loss of the other.
# No fence device is needed: the nodes share no disk, and a node that loses its lease resets itself.
quorum:
  holders:
    w1: {type: witness, address: 10.0.0.9}

# Every node checks its own hardware, also while it is a standby.
monitors:
  hardware: {type: faults}

alerts:
  ops: {type: mail, to: [ops@example.com], server: 10.0.0.25}

groups:
  db:
    nodes: [n1, n2]
    resources:
      data:
        type: zfs-replica
        dataset: tank/pgdata        # holds the tables and their log, so each copy is from one instant
        link: lan2
        every: 5s                   # the interval between two rounds of replication
        max_loss: 1m                # a standby that is further behind takes over only with an operator's consent
      # The type finds the programs, runs them as the owner of the data, and checks the server through its socket.
      server: {type: postgresql, data: /tank/pgdata/15}
      # The address starts last and stops first, so clients never reach a server that is still recovering.
      ip: {type: floating-ip, address: 10.0.0.110/24, needs: [server]}
    monitors:
      # Logs in at the clients' address, and commits a row.
      sql:
        type: postgresql
        host: 10.0.0.110
        database: shop
        user: monitor
        password_file: /etc/sundog/monitor-password
        level: write
        resource: server
      # Warns when the pool is 80 % full, or will be full within a week.
      space: {type: pool, pool: tank}
