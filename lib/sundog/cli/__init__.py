"""The `sundog` command. Each module here with a click `command` is a subcommand."""
