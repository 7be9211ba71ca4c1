"""What the coordinator gives to the SMF methods of this host: permits, and stretched time limits."""
