"""The builder's work on the server: check, edit, merge, import and export a draft of cluster.yaml. No state."""
