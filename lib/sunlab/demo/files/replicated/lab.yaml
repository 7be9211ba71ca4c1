# Two nodes with one local disk each, a witness, and a client on the public network.
lab: demo
networks:
  public:  {subnet: 10.77.0.0/24}
  private: {subnet: 192.168.77.0/24}
disks:
  c0t1d0s0: {size: 128M}
  c0t2d0s0: {size: 128M}
nodes:
  n1: {addresses: {public: 10.77.0.1/24, private: 192.168.77.1/24}, disks: [c0t1d0s0]}
  n2: {addresses: {public: 10.77.0.2/24, private: 192.168.77.2/24}, disks: [c0t2d0s0]}
  w1: {addresses: {public: 10.77.0.3/24}, disks: []}
clients:
  client: {addresses: {public: 10.77.0.200/24}}
files:
  /etc/sundog/cluster.yaml: cluster.yaml
  /etc/sundog/witness.yaml: witness.yaml
  /etc/sundog/key: {from: key, mode: "0600"}
  /opt/shop/store.py: {from: store.py, mode: "0755"}
