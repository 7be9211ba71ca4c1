"""Placement: chooses the node for each group, forecasts the effect of failures, and plans load balancing.

All of it is pure, so the leader and the previews for operators share the same decisions.
"""
