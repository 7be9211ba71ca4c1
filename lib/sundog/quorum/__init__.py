"""Clients of the quorum devices: quorum disks, witnesses and ZooKeeper ensembles."""
