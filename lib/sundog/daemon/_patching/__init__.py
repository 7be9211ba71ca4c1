"""Carries out `sundog upgrade --os`, which patches the operating system of one node after another.

No node directs the others. The run is a record in the ledger (core/ledger/_patch_run.py), and the coordinator of the
node that it names takes the next step. A run therefore survives the reboot of any node, and a power cut of all.

plan.py checks the cluster and chooses the order, turn.py has the steps of one node, scheduler.py begins a turn and
notices a node that stays away, and status/_patch_progress.py describes the record.
"""
