"""The quorum disk: a shared raw partition that serves as a voter and as a heartbeat link."""
