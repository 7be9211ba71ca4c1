"""Code that several alert types share."""
