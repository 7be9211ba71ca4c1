"""The name by which sundog-failfast was started before it had a folder of its own."""

from sundog.failfast.main import main

__all__ = ["main"]

if __name__ == "__main__":
    main()
