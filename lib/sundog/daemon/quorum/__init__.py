"""This node's access to quorum devices and ping targets."""
