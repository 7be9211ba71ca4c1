"""Replaces everything in a support bundle that identifies a site or its people with placeholders, such as `user-1`.

There are three layers. Addresses, URLs and certificates are recognised by their form. Names and free text are learned
from the configuration and the journals (name_finder.py). Finally, every word that is neither Sundog's nor the system's
(safe_words.py) is replaced, so that a name in an unexpected place is hidden too.
"""
