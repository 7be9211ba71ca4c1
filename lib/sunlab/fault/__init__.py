"""The fault manager of a lab node, fmd(8): injected faults, and services in maintenance."""
