"""Options, output and requests that several subcommands share."""
