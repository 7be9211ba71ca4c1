# Five zones on three nodes, each zone with its own pool on shared disks.
# docs/examples/five-zones.md explains how to set it up.
cluster: shop

# The groups of a node that is silent for this long fail over. The default is 2s; 10s outlasts a short network outage.
timing: {timeout: 10s}

# Three nodes have three votes, and need no tie-breaker. Each has 64G, and keeps 8G for the global zone.
nodes:
  n1: {addresses: [10.0.0.1, 192.168.7.1], capacity: {memory: 56G}}
  n2: {addresses: [10.0.0.2, 192.168.7.2], capacity: {memory: 56G}}
  n3: {addresses: [10.0.0.3, 192.168.7.3], capacity: {memory: 56G}}

# Two independent heartbeat links, so that one failed switch causes no failover.
links:
  lan1: {type: lan, network: 10.0.0.0/24}        # the clients' network
  lan2: {type: lan, network: 192.168.7.0/24}     # a private network

# A failover waits until the old owner is powered off, so that two hosts never write to one pool.
# A controller without power cannot confirm that; an operator then runs 'sundog fence confirm'.
fence:
  n1:
    - {type: ipmi, address: 10.9.0.1, user: sundog, password_file: /etc/sundog/bmc, cipher: 3}
    - {type: manual}
  n2:
    - {type: ipmi, address: 10.9.0.2, user: sundog, password_file: /etc/sundog/bmc, cipher: 3}
    - {type: manual}
  n3:
    - {type: ipmi, address: 10.9.0.3, user: sundog, password_file: /etc/sundog/bmc, cipher: 3}
    - {type: manual}

# Every node checks its own hardware, also while it is a standby.
monitors:
  hardware: {type: faults}

alerts:
  ops: {type: mail, to: [ops@example.com], server: 10.0.0.25}

# One group for each zone, so that the zones move independently. 'uses' repeats the memory cap in the zone's file.
groups:
  db:
    nodes: [n1, n2, n3]             # in order of preference
    uses: {memory: 24G}
    priority: 10                    # gets its memory first if not all zones fit
    resources:
      data: {type: zpool, pool: db}
      zone: {type: zone, zone: db, config: zones/db.cfg, needs: [data]}
      ip:   {type: floating-ip, address: 10.0.0.101/24, zone: db, needs: [zone]}

  app:
    nodes: [n2, n3, n1]
    uses: {memory: 16G}
    after: [db]                     # starts after the database, and stops before it
    resources:
      data: {type: zpool, pool: app}
      zone: {type: zone, zone: app, config: zones/app.cfg, needs: [data]}
      ip:   {type: floating-ip, address: 10.0.0.102/24, zone: app, needs: [zone]}

  web1:
    nodes: [n2, n1, n3]
    uses: {memory: 8G}
    resources:
      data: {type: zpool, pool: web1}
      zone: {type: zone, zone: web1, config: zones/web1.cfg, needs: [data]}
      ip:   {type: floating-ip, address: 10.0.0.103/24, zone: web1, needs: [zone]}

  web2:
    nodes: [n3, n1, n2]
    uses: {memory: 8G}
    apart: [web1]                   # one failed node never takes both web servers down
    resources:
      data: {type: zpool, pool: web2}
      zone: {type: zone, zone: web2, config: zones/web2.cfg, needs: [data]}
      ip:   {type: floating-ip, address: 10.0.0.104/24, zone: web2, needs: [zone]}

  test:
    nodes: [n3, n2, n1]
    uses: {memory: 16G}
    resources:
      data: {type: zpool, pool: test}
      zone: {type: zone, zone: test, config: zones/test.cfg, needs: [data]}
      ip:   {type: floating-ip, address: 10.0.0.105/24, zone: test, needs: [zone]}
