"""The sections of cluster.yaml.

Each module defines a section's shape, validates it, and builds its part of the model.
"""
