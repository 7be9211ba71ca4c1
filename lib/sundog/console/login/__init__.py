"""Authentication for the console: passwords, OpenID Connect, sessions and the rate limit on logins."""
