"""Looking into JSON that another tool wrote: what is not there, or is of another type, is nothing."""

from collections.abc import Iterator

from common.canonical import Json
from releases.parsers.kind import as_list
from releases.parsers.port import Facts


def objects(value: Json) -> Iterator[Facts]:
    """Yield the objects of a list; nothing for what is no list."""
    return (each for each in as_list(value) if isinstance(each, dict))


def text(of: Json, *path: str) -> str:
    """Return the text at the end of a path through objects; empty where there is none."""
    for name in path:
        of = of.get(name) if isinstance(of, dict) else None
    return of if isinstance(of, str) else ""


def texts_of(members: Facts, *names: str) -> list[str]:
    """Return the text of each of these members; an empty one where there is none.

    For what a report has a hundred thousand times: it takes half as long as ``text`` for each.
    """
    said = map(members.get, names)
    return [each if isinstance(each, str) else "" for each in said]


def texts(value: Json) -> tuple[str, ...]:
    """Return the texts of a list."""
    return tuple(each for each in as_list(value) if isinstance(each, str))


def path_tail(path: str) -> str:
    """Return a relative path whole; of an absolute one the last two parts, to drop the checkout folder."""
    path = path.strip().replace("\\", "/")
    parts = [part for part in path.split("/") if part not in {"", "."}]
    is_absolute = path.startswith("/") or path[1:3] == ":/"
    return "/".join(parts[-2:] if is_absolute else parts)


def number(value: Json) -> float | None:
    """Return a number, also one that stands in a text; None for anything else."""
    if isinstance(value, bool) or not isinstance(value, str | int | float):
        return None
    try:
        read = float(value)
    except ValueError:
        return None
    return read if abs(read) < float("inf") else None
