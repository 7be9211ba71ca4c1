"""Quorum and consensus: the voters, the election of a leader, and the replication of the ledger with Disk Paxos.

In this package, "the timeout" is `timing.timeout`. A probe is a write of the leader's block that renews its authority.
The numbered claims in docs/developer/timing.md give the full argument.
"""
