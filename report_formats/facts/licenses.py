"""Normalizes SBOM license expressions and evaluates them against allow and deny lists.

The whole expression is evaluated: if only MIT is allowed, `MIT OR GPL-3.0-only` passes and `MIT AND
GPL-3.0-only` does not.
"""

import re
from enum import IntEnum
from fnmatch import fnmatchcase
from functools import cache, lru_cache
from typing import Any, Final

from report_formats.parsing.bounded_read import truncate_line

NO_ASSERTION: Final = "NOASSERTION"
_CUSTOM_LICENSE_PREFIX: Final = "LicenseRef-"
_MAX_EXPRESSION_LENGTH: Final = 1000
_INVALID_ID_CHARACTERS: Final = re.compile(r"[^A-Za-z0-9.]+")


class LicenseVerdict(IntEnum):
    """A policy's verdict on a license. For licenses joined with AND, the highest value applies."""

    ALLOWED = 0
    UNKNOWN = 1
    DENIED = 2


@lru_cache(maxsize=8192)
def build_license_expression(licenses: tuple[str, ...]) -> str:
    """Combine a component's licenses into one SPDX expression with current identifiers.

    Free text becomes a custom identifier such as `LicenseRef-Apache-Software-License`.
    """
    parts = dict.fromkeys(map(_normalize_expression, licenses))
    operands = [f"({part})" if " OR " in part else part for part in parts]
    return " AND ".join(operands) if len(parts) > 1 else next(iter(parts), NO_ASSERTION)


def extract_license_ids(expression: str) -> tuple[str, ...]:
    return _collect_ids(_parse_expression(expression))


def is_spdx_license(license_id: str) -> bool:
    return license_id.partition(" WITH ")[0] in _get_spdx_ids()


def evaluate_license(
    expression: str, *, allow: tuple[str, ...], deny: tuple[str, ...]
) -> LicenseVerdict:
    """Return whether software under the license expression may be used.

    Args:
        allow: identifiers, with shell-style wildcards. If empty, every SPDX license that is not in
            `deny` is allowed.
    """
    if expression == NO_ASSERTION:
        return LicenseVerdict.UNKNOWN
    return _evaluate_node(_parse_expression(expression), allow, deny)


def _evaluate_node(node: Any, allow: tuple[str, ...], deny: tuple[str, ...]) -> LicenseVerdict:
    if not getattr(node, "args", ()):
        return _evaluate_license_id(_render_node(node), allow, deny)
    parts = [_evaluate_node(operand, allow, deny) for operand in node.args]
    return min(parts) if node.operator.strip() == "OR" else max(parts)


def _evaluate_license_id(
    name: str, allow: tuple[str, ...], deny: tuple[str, ...]
) -> LicenseVerdict:
    if name in allow:
        return LicenseVerdict.ALLOWED  # an exact match overrides a deny pattern like `GPL-*`
    names = {name, name.partition(" WITH ")[0]}
    if _matches_any(names, deny):
        return LicenseVerdict.DENIED
    if _matches_any(names, allow):
        return LicenseVerdict.ALLOWED
    if not is_spdx_license(name):
        return LicenseVerdict.UNKNOWN
    return LicenseVerdict.DENIED if allow else LicenseVerdict.ALLOWED


def _matches_any(names: set[str], patterns: tuple[str, ...]) -> bool:
    return any(fnmatchcase(name, pattern) for name in names for pattern in patterns)


@lru_cache(maxsize=8192)
def _normalize_expression(license_text: str) -> str:
    text = truncate_line(license_text, _MAX_EXPRESSION_LENGTH)
    try:
        parsed = _get_licensing().parse(text, validate=False)
    except Exception:  # noqa: BLE001 -- it raises AttributeError and others for texts such as "MIT OR"
        parsed = None
    if parsed is None or any(" " in id_ and " WITH " not in id_ for id_ in _collect_ids(parsed)):
        name = _INVALID_ID_CHARACTERS.sub("-", text).strip("-")[:100] or "unnamed"
        return f"{_CUSTOM_LICENSE_PREFIX}{name}"
    return str(parsed.render())


@lru_cache(maxsize=8192)
def _parse_expression(expression: str) -> Any:
    return _get_licensing().parse(expression, validate=False)


def _collect_ids(node: Any) -> tuple[str, ...]:
    if not getattr(node, "args", ()):
        return (_render_node(node),)
    return tuple(dict.fromkeys(name for operand in node.args for name in _collect_ids(operand)))


def _render_node(node: Any) -> str:
    return str(node.render())


@cache
def _get_licensing() -> Any:
    # Imported lazily because it loads the entire SPDX license list.
    from license_expression import get_spdx_licensing  # type: ignore[import-untyped]  # noqa: PLC0415

    return get_spdx_licensing()


@cache
def _get_spdx_ids() -> frozenset[str]:
    return frozenset(
        str(name)
        for name in _get_licensing().known_symbols
        if not str(name).startswith(_CUSTOM_LICENSE_PREFIX)
    )
