"""Compare normalized paths in a repository, each of which is a file or a whole directory."""

from collections.abc import Collection


def is_within(path: str, directory: str) -> bool:
    return directory in {".", path} or path.startswith(f"{directory}/")


def intersect_paths(first: Collection[str], second: Collection[str]) -> frozenset[str]:
    """Return the paths that both collections cover."""
    return frozenset(
        path
        for paths, directories in ((first, second), (second, first))
        for path in paths
        if any(is_within(path, directory) for directory in directories)
    )
