"""Identifies, authorises and limits the clients of the control socket."""
