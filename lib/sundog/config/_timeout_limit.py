"""The limit of `timing.timeout`, for modules that do not load the schema."""

MAX_CLUSTER_TIMEOUT_S = 60
