"""Support for sites that move from CLUSTERPRO X (EXPRESSCLUSTER)."""
