"""The passive vote holders that this node uses."""
