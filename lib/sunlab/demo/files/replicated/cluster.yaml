# A shop's database on two hosts that share no disk. Each has its own pool, and a witness gives the third vote.
cluster: shop
key_file: /etc/sundog/key
nodes:
  n1: {addresses: [10.77.0.1, 192.168.77.1]}
  n2: {addresses: [10.77.0.2, 192.168.77.2]}
links:
  private: {type: lan, network: 192.168.77.0/24}
  public:  {type: lan, network: 10.77.0.0/24}
quorum:
  holders:
    w1: {type: witness, address: 10.77.0.3}
groups:
  db:
    nodes: [n1, n2]
    failback: manual
    resources:
      data:   {type: zfs-replica, dataset: tank/shop, max_loss: 60s}
      server: {type: exec, start: /opt/shop/store.py 5432 /tank/shop/orders &, needs: [data]}
      ip:     {type: floating-ip, address: 10.77.0.101/24, needs: [data]}
