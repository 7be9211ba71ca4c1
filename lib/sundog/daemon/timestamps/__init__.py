"""State timestamps of nodes and groups. They are only displayed, and no decision depends on them."""
