"""The decisions for groups whose data is replicated, not shared (rules 17 to 21)."""
