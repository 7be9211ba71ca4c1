"""What watches over this host: failfast, its deadline, the host's health, its ping targets."""
