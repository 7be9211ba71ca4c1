"""sundog-failfast: resets this host when its lease expires. Uses only the standard library.

Its memory is locked, so it imports `_signal` and `_socket`: their wrappers would load enum and collections.
"""
