"""Load the kinds of post-deploy check and validate their settings."""

from collections.abc import Iterator, Mapping
from functools import cache
from typing import Any, Final

from common.plugins import load_modules
from deployments.checks import kinds
from deployments.checks.kind import CHECK, WORD, CheckKind, Wanted

LONGEST: Final = 120
MOST: Final = 10
_ALL: Final = frozenset({"kind", "name", "minutes"})


@cache
def known_checks() -> dict[str, CheckKind]:
    """Return the check kinds by name."""
    loaded = [module.KIND for module in load_modules(kinds)]
    return {kind.name: kind for kind in sorted(loaded, key=lambda kind: kind.name)}


def complaints_of_checks(checks: Any) -> list[str]:
    """Return the validation errors for a target's checks."""
    if not isinstance(checks, list):
        return ['Use a list, such as [{"kind": "http", "address": "https://…", "minutes": 5}].']
    if len(checks) > MOST:
        return [f"Use at most {MOST} checks."]
    return [
        f"Check {index}: {error}"
        for index, check in enumerate(checks, 1)
        for error in _wrong(check)
    ]


def _wrong(config: Any) -> Iterator[str]:
    if not isinstance(config, Mapping):
        yield "must be a JSON object."
        return
    kind = known_checks().get(str(config.get("kind")))
    if kind is None:
        yield f"kind must be one of {', '.join(known_checks())}."
        return
    allowed = _ALL | kind.needs.keys() | kind.takes.keys()
    if unknown := sorted(set(config) - allowed):
        yield f"unknown fields for {kind.title}: {', '.join(map(str, unknown))[:200]}."
    missing = [name for name in kind.needs if not config.get(name)]
    yield from (f"{name} is required: {kind.needs[name]}." for name in missing)
    yield from _odd_values(kind, config, is_whole=not missing)


def _odd_values(kind: CheckKind, config: Wanted, *, is_whole: bool) -> Iterator[str]:
    minutes = config.get("minutes", 0)
    if type(minutes) is not int or not 0 <= minutes <= LONGEST:
        yield f"minutes must be an integer from 0 to {LONGEST}."
    texts = [value for name, value in config.items() if name not in {"minutes", "status"}]
    if any(not isinstance(text, str) or len(text) > 2000 for text in texts):  # noqa: PLR2004 -- characters
        yield "all fields except minutes and status must be strings of at most 2000 characters."
    elif is_whole and (error := kind.complaint(config)):
        yield error


def title_of(config: Wanted) -> str:
    """Return the check's display name."""
    return str(config.get("name") or known_checks()[config["kind"]].title)


def waits_for_word(record: Mapping[str, Any]) -> bool:
    """Return whether the step with this record is a pending manual verification."""
    config = record.get(CHECK)
    if not config or WORD in record:
        return False
    return known_checks()[config["kind"]].is_said
