"""sundog-failfast: resets this host when its lease expires. Uses only the standard library."""
