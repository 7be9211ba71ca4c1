#!/bin/sh
# Creates the database shop, its owner, and the monitor's user. Run it as root where the group db is online.
# It reads the password of the user shop from standard input.
set -eu
printf 'Password of the database user shop: ' >&2
if [ -t 0 ]; then
    trap 'stty echo; echo >&2' EXIT
    stty -echo
fi
IFS= read -r password

# The passwords reach psql through its input, so that they appear in no process's arguments.
escape_quotes() {
    sed "s/'/''/g"
}
shop=$(printf '%s\n' "$password" | escape_quotes)
monitor=$(escape_quotes < /etc/sundog/monitor-password)

cd /
su postgres -c '/opt/ooce/pgsql-15/bin/psql -X -v ON_ERROR_STOP=1' <<END
CREATE ROLE shop LOGIN PASSWORD '$shop';
CREATE ROLE monitor LOGIN PASSWORD '$monitor';
CREATE DATABASE shop OWNER shop;
\\connect shop
CREATE SCHEMA AUTHORIZATION monitor;
SET ROLE shop;
CREATE TABLE orders (id serial PRIMARY KEY, item text NOT NULL);
END
