"""Normalizes SBOM license expressions and evaluates them against allow and deny lists.

The whole expression is evaluated: if only MIT is allowed, `MIT OR GPL-3.0-only` passes and `MIT AND
GPL-3.0-only` does not.
"""

import re
from collections.abc import Mapping
from enum import IntEnum
from fnmatch import fnmatchcase
from functools import cache, lru_cache
from typing import Any, Final

from report_formats.facts.license_names import build_name_index, build_name_key
from report_formats.parsing.bounded_read import truncate_line

NO_ASSERTION: Final = "NOASSERTION"
CUSTOM_LICENSE_PREFIX: Final = "LicenseRef-"
_MAX_EXPRESSION_LENGTH: Final = 1000
_INVALID_ID_CHARACTERS: Final = re.compile(r"[^A-Za-z0-9.]+")
# Debian packages can have hundreds of licenses, which must not be truncated like free text.
_LONG_EXPRESSION: Final = re.compile(r"\S{1,500}(?: (?:AND|OR|WITH) \S{1,500}){1,1000}")
_CLASSIFIER_PREFIX: Final = "License ::"
_GNU_SUFFIX: Final = re.compile(r"-(?:only|or-later)$")
_BARE_GPL: Final = re.compile(r"(^|\(| AND | OR )GPL(?=$|\)| AND | OR )", re.IGNORECASE)
_DEPRECATED_IDS: Final = {
    f"gpl-{version}-with-{name}-exception": f"GPL-{version}-only WITH {exception}"
    for version, name, exception in (
        ("2.0", "autoconf", "Autoconf-exception-2.0"),
        ("2.0", "bison", "Bison-exception-2.2"),
        ("2.0", "classpath", "Classpath-exception-2.0"),
        ("2.0", "font", "Font-exception-2.0"),
        ("2.0", "gcc", "GCC-exception-2.0"),
        ("3.0", "autoconf", "Autoconf-exception-3.0"),
        ("3.0", "gcc", "GCC-exception-3.1"),
    )
}
"""Those that the library does not replace. https://spdx.org/licenses/#deprecated"""
_CATEGORIES: Final = frozenset(
    map(build_name_key, ("OSI Approved", "DFSG approved", "Freely Distributable", "Public Domain"))
)
"""Classifiers that describe a license without naming it."""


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
    stated = {
        _GNU_SUFFIX.sub("", license_id)
        for text in licenses
        if not text.startswith(_CLASSIFIER_PREFIX)
        for name in extract_license_ids(_normalize_expression(text))
        for license_id in find_spdx_ids(name)
    }
    parts = dict.fromkeys(
        _normalize_expression(text) for text in licenses if not _is_redundant(text, stated)
    )
    operands = [f"({part})" if " OR " in part else part for part in parts]
    return " AND ".join(operands) if len(parts) > 1 else next(iter(parts), NO_ASSERTION)


def _is_redundant(text: str, stated: set[str]) -> bool:
    """Return whether the text is a classifier that only repeats the stated licenses less precisely."""
    if not stated or not text.startswith(_CLASSIFIER_PREFIX):
        return False
    return build_name_key(text) in _CATEGORIES or any(
        _GNU_SUFFIX.sub("", license_id) in stated for license_id in find_spdx_ids(text)
    )


@lru_cache(maxsize=8192)
def find_spdx_ids(name: str) -> tuple[str, ...]:
    """Return the SPDX licenses that a name can mean: one for "MIT License", several for "GPL"."""
    name = _DEPRECATED_IDS.get(name.lower(), name)
    return (name,) if is_spdx_license(name) else _get_name_index().get(build_name_key(name), ())


def get_preferred_id(name: str) -> str:
    """Return the SPDX identifier if the name can mean only one, and otherwise the name."""
    ids = find_spdx_ids(name)
    return ids[0] if len(ids) == 1 else name


def format_expression(expression: str) -> str:
    """Return the expression with SPDX identifiers in place of the names that have one."""
    return re.sub(r"[^\s()]+", lambda match: get_preferred_id(match[0]), expression)


def extract_license_ids(expression: str) -> tuple[str, ...]:
    return _collect_ids(_parse_expression(expression))


def is_spdx_license(license_id: str) -> bool:
    return license_id.partition(" WITH ")[0] in get_spdx_ids()


def evaluate_license(
    expression: str, *, allow: tuple[str, ...], deny: tuple[str, ...]
) -> LicenseVerdict:
    """Return whether software under the license expression may be used.

    Args:
        allow: identifiers or names, with shell-style wildcards. If empty, every SPDX license that is
            not in `deny` is allowed.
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
    name = _DEPRECATED_IDS.get(name.lower(), name)
    if (name in allow and name not in deny) or name in _list_exceptions(allow, deny):
        return LicenseVerdict.ALLOWED
    names = {name, name.partition(" WITH ")[0]}
    if _matches_any(names | {name.rpartition(" WITH ")[2]}, _resolve_list(deny, is_denied=True)):
        return LicenseVerdict.DENIED
    if _matches_any(names, _resolve_list(allow, is_denied=False)):
        return LicenseVerdict.ALLOWED
    if not is_spdx_license(name):
        # Names are resolved here, so that stored SBOMs and policies that list a name keep working.
        verdicts = {_evaluate_license_id(spdx_id, allow, deny) for spdx_id in find_spdx_ids(name)}
        return verdicts.pop() if len(verdicts) == 1 else LicenseVerdict.UNKNOWN
    return LicenseVerdict.DENIED if allow else LicenseVerdict.ALLOWED


@lru_cache(maxsize=8192)
def resolve_list_entry(entry: str, *, is_denied: bool) -> tuple[str, ...]:
    """Return the SPDX licenses that an entry of an allow or deny list stands for, if any.

    Denying a GNU version without a suffix, such as `GPL-3.0`, also denies "or later". Denying
    `GPL-2.0+` denies every version from 2.0.
    """
    if set(entry) & set("*?["):
        return tuple(name for name in sorted(get_spdx_ids()) if _matches_any({name}, (entry,)))
    names = extract_license_ids(_normalize_expression(entry))
    is_family = len(names) == 1 and len(find_spdx_ids(entry)) > 1
    ids = [spdx_id for name in ([entry] if is_family else names) for spdx_id in find_spdx_ids(name)]
    if is_denied and not is_spdx_license(entry) and "only" not in entry.lower():
        ids += [other for name in ids for other in _list_covered_versions(name)]
    return tuple(dict.fromkeys(ids))


def _list_covered_versions(spdx_id: str) -> list[str]:
    """Return the other GNU licenses that a user means by a version, or by a version and a plus sign."""
    if "-only" in spdx_id:
        return [spdx_id.replace("-only", "-or-later")]
    if not spdx_id.endswith("-or-later"):
        return []
    family, first = spdx_id.partition("-")[0], spdx_id.removesuffix("-or-later")
    return [name for name in find_spdx_ids(family) if name >= first]


@lru_cache(maxsize=256)
def _resolve_list(entries: tuple[str, ...], *, is_denied: bool) -> tuple[str, ...]:
    """Return patterns for the entries, in each spelling that a component's license can have."""
    patterns: list[str] = []
    for entry in (part for text in entries for part in split_list_entry(text)):
        patterns += [entry, entry.removeprefix(CUSTOM_LICENSE_PREFIX)]
        if not set(entry) & set("*?["):
            patterns += extract_license_ids(_normalize_expression(entry))
            patterns += resolve_list_entry(entry, is_denied=is_denied)
    return tuple(dict.fromkeys(patterns))


def split_list_entry(entry: str) -> list[str]:
    """Return the licenses of an entry that is itself a list, such as `GPL-3.0; AGPL-3.0`."""
    names: list[str] = []
    for part in filter(None, (text.strip(" \"'") for text in re.split("[,;]", entry))):
        words = part.split()
        names += words if all(map(_is_known, words)) and not _is_known(part) else [part]
    return [entry] if _is_known(entry) else names


def _is_known(entry: str) -> bool:
    return bool(resolve_list_entry(entry, is_denied=False))


@lru_cache(maxsize=256)
def _list_exceptions(allow: tuple[str, ...], deny: tuple[str, ...]) -> frozenset[str]:
    """Return the licenses that are allowed one by one, which overrides a deny pattern like `GPL-*`."""
    return _list_single_licenses(allow) - _list_single_licenses(deny)


def _list_single_licenses(entries: tuple[str, ...]) -> frozenset[str]:
    resolved = (resolve_list_entry(row, is_denied=False) for row in entries if "*" not in row)
    return frozenset(ids[0] for ids in resolved if len(ids) == 1)


def _matches_any(names: set[str], patterns: tuple[str, ...]) -> bool:
    """SPDX identifiers are not case-sensitive."""
    return any(fnmatchcase(name.lower(), row.lower()) for name in names for row in patterns)


@lru_cache(maxsize=8192)
def _normalize_expression(license_text: str) -> str:
    is_expression = _LONG_EXPRESSION.fullmatch(license_text)
    text = truncate_line(
        license_text, len(license_text) if is_expression else _MAX_EXPRESSION_LENGTH
    )
    try:
        # The library would read a bare "GPL" as version 1.0 or later, which no other version's ban covers.
        parsed = _get_licensing().parse(_BARE_GPL.sub(r"\1GNU-GPL", text), validate=False)
    except Exception:  # noqa: BLE001 -- it raises AttributeError and others for texts such as "MIT OR"
        parsed = None
    if parsed is None or any(" " in id_ and " WITH " not in id_ for id_ in _collect_ids(parsed)):
        name = _INVALID_ID_CHARACTERS.sub("-", text).strip("-")[:100] or "unnamed"
        return f"{CUSTOM_LICENSE_PREFIX}{name}"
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
def _get_name_index() -> Mapping[frozenset[str], tuple[str, ...]]:
    return build_name_index(get_spdx_ids())


@cache
def get_spdx_ids() -> frozenset[str]:
    return frozenset(
        str(name)
        for name in _get_licensing().known_symbols
        if not str(name).startswith(CUSTOM_LICENSE_PREFIX)
    )
