"""The stateless server side of the configuration builder: checks, edits, merges, imports and exports drafts."""
