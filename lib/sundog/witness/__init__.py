"""sundogd --witness: a quorum device that runs on a host outside the cluster."""
