"""The coordinator's control socket: its operations, access rights, reply types and client."""
