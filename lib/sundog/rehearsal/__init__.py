"""`sundog rehearse`: runs the real core with a real configuration on simulated hosts, in simulated time."""
