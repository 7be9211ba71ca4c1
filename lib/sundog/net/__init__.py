"""Communication between nodes: frames, their encoding and authentication, heartbeat links and TCP."""
