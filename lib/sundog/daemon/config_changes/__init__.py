"""Plans, previews, checks and carries out an operator's changes, including restarts and the automatic rollback."""
