"""svccfg(8) and its subcommands."""
