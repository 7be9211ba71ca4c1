"""The wizards of the builder. Each turns a user's answers into a configuration, without any I/O.

The page keeps the answers, and sends all of them after each change. They are a flat mapping from the name of a field to
its text, and hold only what the user has entered. A wizard completes them with defaults, builds the files, and
validates those as `sundog check` does. It returns each finding with the field that caused it.
"""
