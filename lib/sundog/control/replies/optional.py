"""Provides `NotRequired`, which the standard library has only from Python 3.11 on."""

from typing import TYPE_CHECKING, Annotated

#: Marks a field that may be absent, in the metadata of its annotation.
MAY_BE_ABSENT = object()

if TYPE_CHECKING:
    from typing_extensions import NotRequired as NotRequired
else:

    class NotRequired:
        def __class_getitem__(cls, annotation: object) -> object:
            return Annotated[annotation, MAY_BE_ABSENT]
