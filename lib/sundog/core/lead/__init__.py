"""The leader's decisions: membership, fencing, operator requests, failover and placement.

core/lead/ledger_planner.py calls the other modules to compute the next ledger. In this package, "the timeout" is
`timing.timeout`, and times are seconds on the leader's clock.
"""
