"""Code that resource types share, or load only when they need it."""
