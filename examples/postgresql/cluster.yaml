# PostgreSQL on two nodes with a shared disk.
# docs/examples/postgresql.md explains how to set it up.
cluster: data

# The groups of a node that is silent for this long fail over. The default is 2s; 10s outlasts a short network outage.
timing: {timeout: 10s}

nodes:
  db1: {addresses: [10.0.0.11, 192.168.7.11]}
  db2: {addresses: [10.0.0.12, 192.168.7.12]}

# Two independent heartbeat links, so that one failed switch causes no failover.
links:
  lan1: {type: lan, network: 10.0.0.0/24}        # the clients' network
  lan2: {type: lan, network: 192.168.7.0/24}     # a private network

# The quorum disk is the third vote, so either node survives the loss of the other.
quorum:
  holders:
    disk1: {type: disk, device: /dev/rdsk/c1t5d0s6}

# A failover waits until the old owner is powered off, so that two hosts never write to one pool.
# A controller without power cannot confirm that; an operator then runs 'sundog fence confirm'.
fence:
  db1:
    - {type: ipmi, address: 10.9.0.11, user: sundog, password_file: /etc/sundog/bmc, cipher: 3}
    - {type: manual}
  db2:
    - {type: ipmi, address: 10.9.0.12, user: sundog, password_file: /etc/sundog/bmc, cipher: 3}
    - {type: manual}

# Every node checks its own hardware, also while it is a standby.
monitors:
  hardware: {type: faults}

alerts:
  ops: {type: mail, to: [ops@example.com], server: 10.0.0.25}

groups:
  db:
    nodes: [db1, db2]
    resources:
      data: {type: zpool, pool: pgdata}
      # The type finds the programs, runs them as the owner of the data, and checks the server through its socket.
      server: {type: postgresql, data: /pgdata/15}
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
      space: {type: pool, pool: pgdata}
