"""Who uses the console: passwords, OpenID Connect, tokens, sessions, and limits on attempts."""
