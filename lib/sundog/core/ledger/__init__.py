"""The ledger, the replicated record of members, voters and group owners, and the values that it contains."""
