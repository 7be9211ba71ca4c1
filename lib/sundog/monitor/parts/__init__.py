"""Code that several monitor types share."""
