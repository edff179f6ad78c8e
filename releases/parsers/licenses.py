"""Normalizes SBOM license expressions and evaluates them against allow and deny lists.

The whole expression is evaluated: if only MIT is allowed, `MIT OR GPL-3.0-only` passes and `MIT AND
GPL-3.0-only` does not.
"""

import re
from enum import IntEnum
from fnmatch import fnmatchcase
from functools import cache, lru_cache
from typing import Any, Final

from releases.parsers.bounded_read import clip

NOT_STATED: Final = "NOASSERTION"
_OWN: Final = "LicenseRef-"
_LONGEST: Final = 1000
_IN_A_NAME: Final = re.compile(r"[^A-Za-z0-9.]+")


class Standing(IntEnum):
    """A policy's verdict on a license. For licenses joined with AND, the highest value applies."""

    ALLOWED = 0
    UNKNOWN = 1
    DENIED = 2


@lru_cache(maxsize=8192)
def expression_of(licenses: tuple[str, ...]) -> str:
    """Combine a component's licenses into one SPDX expression with current identifiers.

    Free text becomes a custom identifier such as `LicenseRef-Apache-Software-License`.
    """
    parts = dict.fromkeys(map(_expression, licenses))
    operands = [f"({part})" if " OR " in part else part for part in parts]
    return " AND ".join(operands) if len(parts) > 1 else next(iter(parts), NOT_STATED)


def ids_in(expression: str) -> tuple[str, ...]:
    """Return the identifiers of all licenses in the expression."""
    return _ids(_parsed(expression))


def is_known(license_id: str) -> bool:
    """Return whether the license is on the SPDX license list."""
    return license_id.partition(" WITH ")[0] in _listed()


def standing_of(expression: str, *, allow: tuple[str, ...], deny: tuple[str, ...]) -> Standing:
    """Return whether software under the license expression may be used.

    Args:
        allow: identifiers, with shell-style wildcards. If empty, every SPDX license that is not in
            `deny` is allowed.
    """
    if expression == NOT_STATED:
        return Standing.UNKNOWN
    return _judged(_parsed(expression), allow, deny)


def _judged(node: Any, allow: tuple[str, ...], deny: tuple[str, ...]) -> Standing:
    if not getattr(node, "args", ()):
        return _of_one(_name(node), allow, deny)
    parts = [_judged(operand, allow, deny) for operand in node.args]
    return min(parts) if node.operator.strip() == "OR" else max(parts)


def _of_one(name: str, allow: tuple[str, ...], deny: tuple[str, ...]) -> Standing:
    if name in allow:
        return Standing.ALLOWED  # an exact match overrides a deny pattern like `GPL-*`
    names = {name, name.partition(" WITH ")[0]}
    if _is_named(names, deny):
        return Standing.DENIED
    if _is_named(names, allow):
        return Standing.ALLOWED
    if not is_known(name):
        return Standing.UNKNOWN
    return Standing.DENIED if allow else Standing.ALLOWED


def _is_named(names: set[str], patterns: tuple[str, ...]) -> bool:
    return any(fnmatchcase(name, pattern) for name in names for pattern in patterns)


@lru_cache(maxsize=8192)
def _expression(license_text: str) -> str:
    text = clip(license_text, _LONGEST)
    try:
        parsed = _licensing().parse(text, validate=False)
    except Exception:  # noqa: BLE001 -- it raises AttributeError and others for texts such as "MIT OR"
        parsed = None
    if parsed is None or any(" " in id_ and " WITH " not in id_ for id_ in _ids(parsed)):
        return f"{_OWN}{_IN_A_NAME.sub('-', text).strip('-')[:100] or 'unnamed'}"
    return str(parsed.render())


@lru_cache(maxsize=8192)
def _parsed(expression: str) -> Any:
    return _licensing().parse(expression, validate=False)


def _ids(node: Any) -> tuple[str, ...]:
    if not getattr(node, "args", ()):
        return (_name(node),)
    return tuple(dict.fromkeys(name for operand in node.args for name in _ids(operand)))


def _name(node: Any) -> str:
    return str(node.render())


@cache
def _licensing() -> Any:
    # Imported lazily because it loads the entire SPDX license list.
    from license_expression import get_spdx_licensing  # type: ignore[import-untyped]  # noqa: PLC0415

    return get_spdx_licensing()


@cache
def _listed() -> frozenset[str]:
    return frozenset(
        str(name) for name in _licensing().known_symbols if not str(name).startswith(_OWN)
    )
