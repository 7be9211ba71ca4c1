"""sundog-failfast: resets this host when its lease has run out. Standard library only."""
