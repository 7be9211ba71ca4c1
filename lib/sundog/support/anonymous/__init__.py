"""Replaces what identifies a site or its people in a support bundle by stand-ins, such as `user-1`.

There are three layers. Addresses, URLs and certificates are known by their shape. Names and free text are learned from
the configuration and the journals (sources.py). Last, every word is replaced that is neither Sundog's nor the system's
(vocabulary.py), so that a name in a place that nobody has thought of is hidden too.
"""
