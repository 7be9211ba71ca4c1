"""Code that the fence device types share."""
