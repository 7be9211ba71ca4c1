# A web shop. A zone serves the pages, and a database stores the orders. Each group has a pool and a floating IP address.
cluster: shop
key_file: /etc/sundog/key
timing: {timeout: 1s}
nodes:
  n1: {addresses: [10.77.0.1, 192.168.77.1]}
  n2: {addresses: [10.77.0.2, 192.168.77.2]}
  n3: {addresses: [10.77.0.3, 192.168.77.3]}
links:
  private: {type: lan, network: 192.168.77.0/24}
  public:  {type: lan, network: 10.77.0.0/24}
groups:
  web:
    nodes: [n1, n2, n3]
    failback: manual
    resources:
      data: {type: zpool, pool: shopweb, lost_half: wait}
      zone: {type: zone, zone: web1, config: zones/web1.cfg, needs: [data]}
      ip:   {type: floating-ip, address: 10.77.0.100/24, zone: web1, needs: [zone]}
  db:
    nodes: [n2, n3, n1]
    failback: manual
    resources:
      data:   {type: zpool, pool: shopdb, lost_half: wait}
      server: {type: exec, start: /opt/shop/store.py 5432 /shopdb/orders &, needs: [data]}
      ip:     {type: floating-ip, address: 10.77.0.101/24, needs: [data]}
