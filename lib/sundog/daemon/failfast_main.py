"""The module path under which earlier versions start sundog-failfast."""

from sundog.failfast.main import main

__all__ = ["main"]

if __name__ == "__main__":
    main()
