"""Measures a lab from outside, with polling clients and observers. Nothing here changes the lab."""
