"""Generates configurations with many complete groups: a pool, a zone with its file, an address, an application and
monitors.
"""

HEAD = """cluster: shop
nodes:
  n1: {addresses: [10.0.0.1, 192.168.7.1]}
  n2: {addresses: [10.0.0.2, 192.168.7.2]}
  n3: {addresses: [10.0.0.3, 192.168.7.3]}
links:
  private: {type: lan, network: 192.168.7.0/24}
  public: {type: lan, network: 10.0.0.0/16}
groups:
"""
GROUP = """  # The shop of customer {number}; ask the web team before moving it during business hours.
  {name}:
    nodes: [n1, n2, n3]
    failback: manual
    resources:
      data:
        type: zpool
        pool: {name}-data
      zone:
        type: zone
        zone: {name}
        config: zones/{name}.cfg
        needs: [data]
      ip:
        type: floating-ip
        address: {address}/16
        zone: {name}
        needs: [zone]
      app:
        type: exec
        start: /opt/shop/bin/shopctl --instance {name} --config /{name}-data/etc/shop.conf start
        stop: /opt/shop/bin/shopctl --instance {name} --config /{name}-data/etc/shop.conf stop
        needs: [ip]
    monitors:
      page:
        type: http
        url: http://{address}:8080/health
        expect: status ok
        every: 10s
      port:
        type: tcp
        host: {address}
        port: 5432
        every: 10s
"""
ZONE = """create -b
set zonepath=/{name}-data/zone
set autoboot=false
set ip-type=shared
add capped-memory
set physical=4G
end
add attr
set name=comment
set type=string
set value="The shop of customer {number}"
end
"""


def full_groups(count: int) -> tuple[str, dict[str, str]]:
    """Return cluster.yaml and the files that it references."""
    groups = [
        {"number": number, "name": f"customer-{number:04}", "address": f"10.0.{1 + number // 250}.{1 + number % 250}"}
        for number in range(count)
    ]
    return HEAD + "".join(GROUP.format(**one) for one in groups), {
        f"zones/{one['name']}.cfg": ZONE.format(**one) for one in groups
    }
