"""Feeds the cluster history from the journal, the ledger and the other nodes."""
