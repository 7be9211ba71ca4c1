"""Membership: which nodes belong to the cluster, which are heard, and which leader a node follows.

In this package, "the timeout" is `timing.timeout`. A member is one boot of a node. The leader evicts a member whose
lease has expired; the ledger then keeps its record, marked as not joined.
"""
