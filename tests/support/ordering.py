"""The order of tests: in groups, so that each fixture is created as rarely as possible."""

from collections import defaultdict

from tests.support.cached_fixtures import commits, get_chain, has_shared_fixtures


def sort_tests(items: list) -> None:
    """Groups with slow tests come first, so that only short ones remain at the end of a run."""
    items[:] = [item for tests in sorted(group_tests(items), key=_get_group_key) for item in tests]


def group_tests(items: list) -> list[list]:
    """Split each file by the cached fixture that its tests start from.

    A test with another fixture ends the open transaction, and the next file would create its rows again.
    A file with module or class fixtures stays whole.
    """
    files, groups = defaultdict(list), defaultdict(list)
    for item in items:
        files[item.path].append(item)
    for path, tests in files.items():
        if any(map(has_shared_fixtures, tests)):
            groups[path] = tests
            continue
        for item in sorted(tests, key=_get_fixture_key):
            is_committing, _, names = _get_fixture_key(item)
            groups[path, is_committing, *names[:1]].append(item)
    return list(groups.values())


def _get_fixture_key(item) -> tuple:
    names = [f"{factory.__module__}.{factory.__name__}" for factory in get_chain(item)]
    return commits(item), not names, names


def _get_group_key(tests: list) -> tuple:
    is_fast = not any(item.get_closest_marker("slow") for item in tests)
    is_committing, is_uncached, names = _get_fixture_key(tests[0])
    has_own_fixtures = has_shared_fixtures(tests[0])
    return is_fast, is_uncached, is_committing, has_own_fixtures, names[:1], tests[0].path
