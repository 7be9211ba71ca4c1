"""Incidents: what belongs together of what happened to the cluster, from the chronicle that each host keeps."""
