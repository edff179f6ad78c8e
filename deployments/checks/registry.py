"""Finds the kinds of check, and judges what somebody set up."""

from collections.abc import Iterator, Mapping
from functools import cache
from typing import Any, Final

from common.plugins import load_modules
from deployments.checks import kinds
from deployments.checks.kind import CHECK, WORD, CheckKind, Wanted

LONGEST: Final = 120
"""Minutes."""
MOST: Final = 10
_ALL: Final = frozenset({"kind", "name", "minutes"})


@cache
def known_checks() -> dict[str, CheckKind]:
    """Return every kind by its name."""
    found = [module.KIND for module in load_modules(kinds)]
    return {each.name: each for each in sorted(found, key=lambda each: each.name)}


def complaints_of_checks(checks: Any) -> list[str]:
    """Return what is wrong with a target's checks, a sentence each."""
    if not isinstance(checks, list):
        return ['Use a list, such as [{"kind": "http", "address": "https://…", "minutes": 5}].']
    if len(checks) > MOST:
        return [f"Use at most {MOST}."]
    return [
        f"Check {place}: {said}" for place, each in enumerate(checks, 1) for said in _wrong(each)
    ]


def _wrong(wanted: Any) -> Iterator[str]:
    if not isinstance(wanted, Mapping):
        yield "use an object."
        return
    kind = known_checks().get(str(wanted.get("kind")))
    if kind is None:
        yield f"its kind is one of {', '.join(known_checks())}."
        return
    known = _ALL | kind.needs.keys() | kind.takes.keys()
    if strange := sorted(set(wanted) - known):
        yield f"{kind.title} has no {', '.join(map(str, strange))[:200]}."
    missing = [name for name in kind.needs if not wanted.get(name)]
    yield from (f"it lacks {name}: {kind.needs[name]}." for name in missing)
    yield from _odd_values(kind, wanted, is_whole=not missing)


def _odd_values(kind: CheckKind, wanted: Wanted, *, is_whole: bool) -> Iterator[str]:
    minutes = wanted.get("minutes", 0)
    if type(minutes) is not int or not 0 <= minutes <= LONGEST:
        yield f"minutes is a whole number up to {LONGEST}."
    texts = [each for name, each in wanted.items() if name not in {"minutes", "status"}]
    if any(not isinstance(each, str) or len(each) > 2000 for each in texts):  # noqa: PLR2004 -- characters
        yield "all but minutes is text of at most 2000 characters."
    elif is_whole and (said := kind.complaint(wanted)):
        yield said


def title_of(wanted: Wanted) -> str:
    """Return what people call a check."""
    return str(wanted.get("name") or known_checks()[wanted["kind"]].title)


def waits_for_word(record: Mapping[str, Any]) -> bool:
    """Return whether the step with this record is a check that a person still has to answer."""
    wanted = record.get(CHECK)
    if not wanted or WORD in record:
        return False
    return known_checks()[wanted["kind"]].is_said
