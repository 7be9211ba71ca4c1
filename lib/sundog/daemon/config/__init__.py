"""This node's active configuration, and the rollout of the next one.

Planning and carrying out an operator's change needs other components, so that is in daemon/config_changes/.
"""
