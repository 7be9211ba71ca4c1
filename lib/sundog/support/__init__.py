"""Diagnostics of one host: the host check, the journal of all nodes, and the support bundle.

The command runs them directly. The coordinator runs them in a child process, for the console.
"""
