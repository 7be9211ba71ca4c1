"""NFS in the lab: the NAS, and a client for version 3 over TCP (RFC 1813) that serves the kernel through FUSE."""
