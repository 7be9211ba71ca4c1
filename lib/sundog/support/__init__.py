"""Diagnostics: the host check, the merged journal of all nodes, and the support bundle.

The command runs them directly. The coordinator runs them in a child process, for the console.
"""
