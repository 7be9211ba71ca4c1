"""This node's active configuration, and the rollout of the next one.

Planning and carrying out an operator's change needs the whole daemon, so that is in daemon/config_changes/.
"""
