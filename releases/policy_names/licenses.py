"""Check the licenses and the exempt packages of a license gate."""

import re
from typing import Final

from packaging.licenses import InvalidLicenseExpression, canonicalize_license_expression

from releases.gates.licenses import remove_version
from releases.policy_names.result import NameCheck, build_mistake, suggest_spelling
from releases.policy_names.terms import Term, TermKind
from report_formats.facts.licenses import (
    CUSTOM_LICENSE_PREFIX,
    NO_ASSERTION,
    find_spdx_ids,
    get_spdx_ids,
    resolve_list_entry,
    split_list_entry,
)

_GNU_FAMILIES: Final = ("AGPL", "GPL", "LGPL")
_NO_LICENSE: Final = frozenset({NO_ASSERTION, "NONE"})
_SUGGESTIONS: Final = {
    "BSL": " Did you mean BUSL-1.1 (Business Source) or BSL-1.0 (Boost)?",
    "UNLICENSED": "",  # npm's mark for proprietary code, the opposite of Unlicense
}
"""For the names whose most similar SPDX ID is another license."""


def check_license(term: Term) -> NameCheck:
    matches: list[str] = []
    for name in split_list_entry(term.value):
        exception = re.split("(?i) WITH ", name)[1:]
        if exception and not resolve_list_entry(exception[0], is_denied=False):
            suggestion = suggest_spelling(exception[0], get_spdx_ids())
            return build_mistake(term, f"{exception[0]} is not an SPDX exception.{suggestion}")
        if name.removeprefix(CUSTOM_LICENSE_PREFIX).upper() in _NO_LICENSE:
            advice = "To block components without a license, use the setting for unknown licenses."
            return build_mistake(term, f"{name} is not a license. {advice}")
        if name.startswith(CUSTOM_LICENSE_PREFIX):
            matches.append(name)
        elif ids := resolve_list_entry(name, is_denied=term.kind is TermKind.DENIED_LICENSE):
            matches += ids
        elif _is_spdx_id(name):
            matches.append(name)
        else:
            return build_mistake(term, _describe_unknown_license(name))
    return NameCheck(term, matches)


def _is_spdx_id(name: str) -> bool:
    """This list also has the IDs that the SBOM reader takes as plain names."""
    try:
        canonicalize_license_expression(name)
    except InvalidLicenseExpression:
        return False
    return True


def _describe_unknown_license(name: str) -> str:
    suggestion = _suggest_license(name.strip("^$.*-"))
    custom = CUSTOM_LICENSE_PREFIX + re.sub(r"[^A-Za-z0-9.]+", "-", name).strip("-")
    return f"{name} is not an SPDX license.{suggestion} For a custom license, enter {custom}."


def _suggest_license(name: str) -> str:
    if name.upper() in _SUGGESTIONS:
        return _SUGGESTIONS[name.upper()]
    if resolve_list_entry(f"{name}-*", is_denied=False):
        return f" Did you mean {name}-*?"
    family = name.partition("-")[0].upper()
    if family in _GNU_FAMILIES:
        return suggest_spelling(name, find_spdx_ids(family)) or f" Did you mean {family}-*?"
    return suggest_spelling(name, [*sorted(get_spdx_ids()), *_GNU_FAMILIES])


def check_package(term: Term) -> NameCheck:
    """An SBOM without package URLs names its components, so a plain name can be right too."""
    if "*" in term.value:
        return build_mistake(term, f"{term.value} has a wildcard. List each exempt package.")
    package = remove_version(term.value)
    if package.startswith("pkg:"):
        package = package.replace("/@", "/%40")
    if package == term.value:
        return NameCheck(term)
    return build_mistake(term, f"Write it as SBOMs do, without a version. Enter {package}.")
