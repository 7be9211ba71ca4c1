"""`sundog trial`, the host self-test: runs a temporary pool, zone and address through the cluster's own
resource code.
"""
