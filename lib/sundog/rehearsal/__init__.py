"""`sundog rehearse`: the decisions of core/, with a real configuration, on simulated hosts and in simulated time."""
