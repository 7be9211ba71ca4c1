"""Code that remains only for programs written against earlier releases. Sundog itself imports none of it.

aliases.txt gives each name its released path.
"""
