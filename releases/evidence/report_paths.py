"""Compare the paths of unnamed reports (docs/reference/evidence-rules.md).

A part of a path is ignored only if it clearly changes with each run. A short number may be a version in a
build matrix, and mistaking one cell for a rerun of another would hide a failure.
"""

import posixpath
import re
from collections import defaultdict
from collections.abc import Sequence
from functools import lru_cache
from pathlib import PureWindowsPath
from typing import Final

_GENERIC_WORDS: Final = frozenset({
    "artifact", "artifacts", "build", "ci", "coverage", "failed", "failures", "grype", "job",
    "jobs", "json", "junit", "out", "output", "plan", "pytest", "report", "reports", "result",
    "results", "sarif", "sbom", "scan", "scans", "second", "test", "tests", "tmp", "trivy", "unit",
    "vuln", "vulns", "xml",
})  # fmt: skip
"""Words that no version follows, and that do not name a matrix cell."""
_TEMPORARY_ENTRY: Final = re.compile(
    r"(?<![^/])(?:(?:private/)?var/folders/[^/]+/[^/]+/T|_?(?i:te?mp))/([^/]*)"
)
_RANDOM_NAME: Final = re.compile(
    r"""
    ^tmp\.?\w{6,10}(?!\w) | ^pytest-of-.*
    | (?<![^._-])(?:
        [0-9a-f]{6}
        | (?=\w*[A-Z]\w*[A-Z]|\w+[A-Z])(?=\w*[a-z])(?!\w*[a-z]{4})(?:[^\W_]{2}){3,5}  # mktemp, not camelCase
        | (?!py)(?=\w*[0-9][a-z])(?!\w*[a-z]{5})[a-z0-9_]{8}  # Python's tempfile
    )(?![^.])
    """,
    re.VERBOSE,
)
_DATE: Final = (
    r"(?<![0-9])(?:20[0-9]{2}(?:[-_./]?[0-9]{2}){2}|(?:[0-9]{1,2}[-_.]){2}20[0-9]{2}|20[0-9]{2}(?:-[0-9]{1,2}){2})"
    r"(?:[-t_ .][0-9]{2}(?:[-_.:]?[0-9]{2}){1,2}(?:\.[0-9]+)?(?:z|\+[0-9:]{4,5})?)?(?![0-9])"
)
_RUN_ID: Final = re.compile(
    rf"""
    [0-9a-f]{{8}}(?:-[0-9a-f]{{4}}){{3}}-[0-9a-f]{{12}}
    | (?<![^/])[^/_]*_[^/_]*_(?=20[0-9]{{2}}-[^/]*\.trx$)  # dotnet test: USER_MACHINE_DATE.trx
    | {_DATE}
    | (?<![a-z0-9])(?=[a-f]*[0-9])[0-9a-f]{{7,}}(?![a-z0-9])  # a commit or another hash
    | [0-9]{{5,}}
    | (?<![a-z])(?:runs?|pipelines?|builds|attempts?|try|_work)[-_/ ]?[0-9]+(?!\.?[0-9])
    | [#@][0-9]+(?=/)  # Jenkins workspaces
    | (?<![^/])tmp\.\w{{6,}}(?=/)  # mktemp
    """,
    re.VERBOSE,
)
_VERSION: Final = re.compile(r"[0-3]?[0-9]|64|7[0-4]|8[0-6]|31[0-9]|20[0-3][0-9]|[12][0-9]04")
"""Numbers that often name a runtime, an architecture, or a release of Windows or Ubuntu."""
_LONG_NUMBER_DIGITS: Final = 4
_SHARD: Final = re.compile(
    r"(?<![a-z])(?:shard|split|chunk|part)[-_ ]?[0-9]+(?:[-_]?of[-_]?[0-9]+)?"
)
_RETRY: Final = re.compile(
    r"(?<![a-z])(?:re-?(?:runs?|try|tries)|attempt)(?![a-z])(?:[-_]?[0-9](?!\.?[0-9]))?",
    re.IGNORECASE,
)
_WORD: Final = re.compile(r"[^\W\d_]+|\d+")

PathKey = tuple[str, ...]


def get_path_key(path: str, *, is_test_run: bool = False) -> PathKey:
    """Return the words of a path without dates, run numbers and temporary directories.

    Args:
        is_test_run: whether to ignore shard numbers, because reruns are compared test by test.
    """
    path = posixpath.normpath(path.replace("\\", "/"))
    path = _TEMPORARY_ENTRY.sub(lambda match: _RANDOM_NAME.sub("", match[1]), path)
    if is_test_run:
        path = _SHARD.sub("/", path.lower())
    key: list[str] = []
    for word in _WORD.findall(_RUN_ID.sub("/", path.lower())):
        may_count_runs = not key or key[-1] in _GENERIC_WORDS or len(word) >= _LONG_NUMBER_DIGITS
        if not (word.isdigit() and may_count_runs) or _VERSION.fullmatch(word):
            key.append(word)
    return tuple(key)


@lru_cache(maxsize=4)  # one upload is compared with every earlier report
def get_path_keys(paths: tuple[str, ...], *, is_test_run: bool) -> frozenset[PathKey]:
    """Return the distinct keys of a report's files."""
    return frozenset(get_path_key(path, is_test_run=is_test_run) for path in paths)


def find_retried_paths(earlier: Sequence[str], later: Sequence[str]) -> set[str]:
    """Return the earlier test files that a later file retries, judging by their paths."""
    # The files' tests are merged, and those of another cell must not pass for a retry.
    is_alone = all(map(_RETRY.search, later))
    retries = [path for path in later if _RETRY.search(path) and (is_alone or _get_words(path))]
    if not retries:
        return set()
    cells = set(map(_get_words, retries))
    by_directory = defaultdict(set)
    for path in retries:
        if _RETRY.search(PureWindowsPath(path).name):
            by_directory[_get_directory(path)].add(_get_words(path))
    return {
        path
        for path in earlier
        if (words := _get_words(path)) in cells
        or any(other <= words for other in by_directory[_get_directory(path)])
    }


def _get_words(path: str) -> frozenset[str]:
    """Return the words that can name a module or a matrix cell."""
    return frozenset(get_path_key(_RETRY.sub("-", path), is_test_run=True)) - _GENERIC_WORDS


def _get_directory(path: str) -> PathKey:
    return get_path_key(posixpath.dirname(path.replace("\\", "/")) + "/", is_test_run=True)


def list_paths_in_run(path: str, number: int, new_number: int) -> list[str]:
    """Return the paths that a job may use in another run. The number can also be a version by chance."""
    pattern, new = re.compile(rf"(?<![0-9])(?<![0-9]\.){number}(?!\.?[0-9])"), str(new_number)
    each = (path[: match.start()] + new + path[match.end() :] for match in pattern.finditer(path))
    return [path, pattern.sub(new, path), *each]
