"""Code that the database monitors share."""
