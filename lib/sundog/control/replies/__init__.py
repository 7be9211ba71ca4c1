"""The replies of the control socket, as TypedDicts with a description of each field.

There is one module for each subject; table.py names the reply of each operation. docs/reference/replies.md and the
OpenAPI description are generated from these types, and the unit tests check every reply of a real coordinator against
them. SMF methods and the start-up of the command do not import this package, because they must start quickly.
"""
