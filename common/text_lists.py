"""Lists of names in a sentence."""

from collections.abc import Sequence


def join_with_and(names: list[str], conjunction: str = "and") -> str:
    """Return ``A``, ``A and B`` or ``A, B and C``."""
    *first, last = names or [""]
    return f"{', '.join(first)} {conjunction} {last}" if first else last


def join_first(names: Sequence[str], limit: int = 5, conjunction: str = "and") -> str:
    """Return the first names, as in ``A, B and 3 more``."""
    more = [f"{len(names) - limit} more"] if len(names) > limit else []
    return join_with_and([*names[:limit], *more], conjunction)
