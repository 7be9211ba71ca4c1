"""A value that yaml_editor.py writes without quotes, although YAML gives the word a meaning."""


class Keyword(str):
    """A word such as `false`, in a key that takes a boolean."""


FALSE = Keyword("false")
