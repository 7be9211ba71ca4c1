"""Processes, file locks and log output: operating system services that are not specific to Solaris."""
