"""Lines of fields as zoneadm and ipadm print them for programs: ':' separates, a backslash takes the next as it is."""


def fields(line: str) -> list[str]:
    """The fields of one line, without their backslashes."""
    found: list[str] = []
    field = ""
    rest = iter(line)
    for char in rest:
        if char == "\\":
            field += next(rest, "")
        elif char == ":":
            found.append(field)
            field = ""
        else:
            field += char
    found.append(field)
    return found
