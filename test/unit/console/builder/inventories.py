"""A cluster without groups, and replies of the operation `inventory` for it."""

BASE = """\
cluster: shop
nodes:
  n1: {addresses: [10.0.0.1, 192.168.7.1]}
  n2: {addresses: [10.0.0.2, 192.168.7.2]}
  n3: {addresses: [10.0.0.3, 192.168.7.3]}
links:
  public: {type: lan, network: 10.0.0.0/24}
  private: {type: lan, network: 192.168.7.0/24}
"""
ZONE_CONFIG = "create -b\nset zonepath=/zones/web1\nset brand=sparse\nset autoboot=false\nset ip-type=shared\n"
SERVICE = "svc:/application/orders:default"


def pool(name, guid="1", file_systems=None, **more):
    """Return a pool, which is imported if it has `file_systems`."""
    found = {"name": name, "guid": guid, "state": "ONLINE", "imported": file_systems is not None, "is_root": False}
    return {**found, "is_held": False, "file_systems": file_systems or {}, **more}


def zone(config=ZONE_CONFIG, state="installed"):
    return {"name": "web1", "state": state, "path": "/zones/web1", "brand": "sparse", "config": config}


def host(number, pools=(), zones=()):
    networks = {"net0": "10.0.0", "net1": "192.168.7", "net2": "172.16.0"}
    root = pool("rpool", f"9{number}", {"rpool": "/rpool", "rpool/export": "/export"}, is_root=True)
    return {
        "pools": [root, *pools],
        "zones": list(zones),
        "addresses": [
            {"interface": interface, "address": f"{prefix}.{number}", "network": f"{prefix}.0/24"}
            for interface, prefix in networks.items()
        ],
        "services": {SERVICE: "disabled", "svc:/network/ssh:default": "online"},
        "errors": {},
    }


def shop_inventory(config=ZONE_CONFIG):
    """Pool shopweb, with zone web1, is imported on n2. All nodes see it, but n3 does not see pool shopdb."""
    imported = pool("shopweb", file_systems={"shopweb": "/zones", "shopweb/web1": "/zones/web1"})
    nodes = {
        "n1": host(1, [pool("shopweb"), pool("shopdb", "2")]),
        "n2": host(2, [imported, pool("shopdb", "2")], [zone(config)]),
        "n3": host(3, [pool("shopweb")]),
    }
    return {"ok": True, "nodes": nodes, "missing": {}}
