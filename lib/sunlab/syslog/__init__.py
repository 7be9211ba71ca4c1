"""A node's syslogd(8), which forwards messages from /dev/log to the files and hosts in /etc/syslog.conf."""
