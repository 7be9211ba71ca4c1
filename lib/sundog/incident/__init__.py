"""Incidents: related failures and their consequences, built from the cluster history that all nodes share."""
