# PostgreSQL on two nodes at the main site, with a third copy at a remote site.
# docs/examples/two-sites.md explains how to set it up.
cluster: shop

# The groups of a node that is silent for this long fail over. The default is 2s; 10s outlasts a short network outage.
timing: {timeout: 10s}

# A group fails over within its site, and changes sites only on request. This is the default.
site_failover: manual
# If the east was down and cannot reach the west, db waits for the WAN or an operator: the west may have taken over.

# All votes are in the east, so an outage of the WAN takes none away.
nodes:
  n1: {addresses: [10.0.0.1, 192.168.7.1], site: east}
  n2: {addresses: [10.0.0.2, 192.168.7.2], site: east}
  n3: {addresses: [172.16.1.3], site: west, votes: 0}

links:
  lan1: {type: lan, network: [10.0.0.0/24, 172.16.1.0/24]}    # one subnet at each site, joined by routers
  lan2: {type: lan, network: 192.168.7.0/24}                  # a private network in the east

# The witness is the third vote, so either node in the east survives the loss of the other.
quorum:
  holders:
    w1: {type: witness, address: 10.0.0.9, site: east}

# Every node checks its own hardware, also while it is a standby.
monitors:
  hardware: {type: faults}

# Each site has a mail server, so that the surviving site can report the loss of the other.
alerts:
  ops-east: {type: mail, to: [ops@example.com], server: 10.0.0.25}
  ops-west: {type: mail, to: [ops@example.com], server: 172.16.1.25}

groups:
  db:
    nodes: [n1, n2, n3]
    resources:
      data:
        type: zfs-replica
        dataset: tank/pgdata
        every: 5s                   # between n1 and n2
        max_loss: 1m
        standbys:
          # Across the WAN, in both directions. A lag beyond max_loss raises an alert.
          n3: {every: 30s, limit: 2M, max_loss: 5m}
      server: {type: postgresql, data: /tank/pgdata/15}
      ip: {type: floating-ip, address: {east: 10.0.0.110/24, west: 172.16.1.110/24}, needs: [server]}
      # The name follows the address of the group's site. Its primary server must survive the loss of the east.
      name:
        type: hostname
        name: shop.example.com
        server: 172.16.1.53
        key_file: /etc/sundog/dns-key
        ttl: 10s
        needs: [ip]
    monitors:
      # Logs in at the clients' address, and commits a row. In the west, it uses that site's address.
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
