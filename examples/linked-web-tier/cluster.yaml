# The web tier: nginx and an application that uses the database of another cluster.
# docs/examples/linked-web-tier.md explains how to set it up.
cluster: shop

# The groups of a node that is silent for this long fail over. The default is 2s; 10s outlasts a short network outage.
timing: {timeout: 10s}

# Three nodes have three votes, and need no tie-breaker. They share no storage, so self-fencing is enough.
nodes:
  n1: {addresses: [10.0.0.1, 192.168.7.1]}
  n2: {addresses: [10.0.0.2, 192.168.7.2]}
  n3: {addresses: [10.0.0.3, 192.168.7.3]}

# Two independent heartbeat links, so that one failed switch causes no failover.
links:
  lan1: {type: lan, network: 10.0.0.0/24}        # the clients' network
  lan2: {type: lan, network: 192.168.7.0/24}     # a private network

# Every node checks its own hardware, also while it is a standby.
monitors:
  hardware: {type: faults}

alerts:
  ops: {type: mail, to: [ops@example.com], server: 10.0.0.25}

# Every node gets these files with the configuration, in /etc/sundog/files.
scripts:
  - scripts/app.py
  - scripts/nginx.conf

groups:
  web:
    nodes: [n1, n2, n3]
    resources:
      app: {type: exec, start: scripts/app.py, background: true}
      # The proxy does not need the application, so it keeps its clients' connections while the application restarts.
      proxy: {type: nginx, config: /etc/sundog/files/scripts/nginx.conf}
      ip: {type: floating-ip, address: 10.0.0.100/24, needs: [proxy]}
    monitors:
      # This page does not use the database. A failover of the web tier would not repair the database.
      page: {type: http, url: "http://10.0.0.100/health", expect: ok, resource: app}

# The application connects to the database only when it starts, so it is restarted when the database has moved.
cluster_links:
  data:
    key_file: /etc/sundog/link-key
    receive:
      db-moved: {groups: [web], restart: app}
