"""Splits the parsable output of zoneadm and ipadm: ':' separates fields, and a backslash escapes a character."""


def split_fields(line: str) -> list[str]:
    """Split one line into its fields, and remove the escaping backslashes."""
    values: list[str] = []
    field = ""
    chars = iter(line)
    for char in chars:
        if char == "\\":
            field += next(chars, "")
        elif char == ":":
            values.append(field)
            field = ""
        else:
            field += char
    values.append(field)
    return values
