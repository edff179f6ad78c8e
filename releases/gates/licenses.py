"""License gate: check the licenses in an item's SBOM against the policy."""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

from releases.gates.checks import LicenseCheck, UnknownLicenseAction
from releases.gates.gate import Gate, GateItem, GateOutcome
from releases.gates.layout import GateLayout
from releases.gates.violations import UNLISTED_FINDINGS_MARKER
from releases.states import GateVerdict
from report_formats.facts.licenses import (
    NO_ASSERTION,
    LicenseVerdict,
    evaluate_license,
    format_expression,
)
from report_formats.kind import as_list, as_mapping
from report_formats.port import Facts

_MAX_LISTED: Final = 10


def evaluate_licenses(gate: Gate, rule: LicenseCheck, item: GateItem, facts: Facts) -> GateOutcome:
    """Check every license in the SBOM. A denied license takes precedence over an unknown one."""
    problems = list(_find_license_problems(rule, facts))
    denied = [sentence for status, sentence, _ in problems if status == LicenseVerdict.DENIED]
    unknown = [sentence for status, sentence, _ in problems if status == LicenseVerdict.UNKNOWN]
    counts = _count_components(rule, facts)
    if not problems:
        has_checked = counts[LicenseVerdict.UNKNOWN] < counts.total()
        outcome = GateOutcome.for_item(item, GateVerdict.PASS, _describe_pass(counts))
        return replace(outcome, applicable=has_checked)
    verdict = gate.failure_verdict if denied else GateVerdict.INCONCLUSIVE
    if unknown and verdict == GateVerdict.WARN:
        # A warning about one license must not pass another that is unknown.
        verdict = GateVerdict.INCONCLUSIVE
    messages = [*denied, *unknown]
    more = (
        f" And {len(messages) - _MAX_LISTED} more licenses." if len(messages) > _MAX_LISTED else ""
    )
    remedy = "Replace these components, or ask a policy editor to allow the license or exempt the package."
    text = " ".join(messages[:_MAX_LISTED]) + more
    explanation = text + _describe_unknown(counts)
    return GateOutcome(
        verdict,
        f"{item}: {text}",
        gate.satisfied_by or remedy,
        {violation: 1 for *_, violations in problems for violation in violations},
        explanation=f"{item}: {explanation}",
        layout=GateLayout(explanation),
    )


def _count_components(rule: LicenseCheck, facts: Facts) -> Counter[LicenseVerdict]:
    counts = Counter[LicenseVerdict]()
    for entry in map(as_mapping, as_list(facts.get("expressions"))):
        status = evaluate_license(str(entry["expression"]), allow=rule.allow, deny=rule.deny)
        counts[status] += int(str(entry["components"]))
    return counts


def _describe_pass(counts: Counter[LicenseVerdict]) -> str:
    total, allowed = counts.total(), counts[LicenseVerdict.ALLOWED]
    if counts[LicenseVerdict.UNKNOWN] == total:
        return f"no license was checked.{_describe_unknown(counts)}"
    if allowed == total > 1:
        return f"all {total} components have allowed licenses."
    message = f"{_format_share(allowed, total)} an allowed license.{_describe_unknown(counts)}"
    if exempt := counts[LicenseVerdict.DENIED]:
        message += f" {_format_share(exempt, total)} a denied license and an exemption."
    return message


def _describe_unknown(counts: Counter[LicenseVerdict]) -> str:
    unknown = counts[LicenseVerdict.UNKNOWN]
    return f" {_format_share(unknown, counts.total())} an unknown license." if unknown else ""


def _format_share(count: int, total: int) -> str:
    return (
        f"{count} of {total} component{'' if total == 1 else 's'} {'has' if count == 1 else 'have'}"
    )


def _find_license_problems(
    rule: LicenseCheck, facts: Facts
) -> Iterator[tuple[LicenseVerdict, str, list[str]]]:
    for entry in map(as_mapping, as_list(facts.get("expressions"))):
        expression = str(entry["expression"])
        status = evaluate_license(expression, allow=rule.allow, deny=rule.deny)
        if status == LicenseVerdict.UNKNOWN and rule.unknown is UnknownLicenseAction.ALLOW:
            continue
        packages = [str(name) for name in as_list(entry["packages"])]
        count = entry["components"]
        remaining = [name for name in packages if remove_version(name) not in rule.excepted]
        # Exemptions apply only if the report lists every package with this license.
        if status == LicenseVerdict.ALLOWED or (not remaining and count == len(packages)):
            continue
        problem = _describe_problem(expression, status)
        violations = [f"{problem}: {remove_version(name)}" for name in remaining]
        if count != len(packages):
            violations.append(UNLISTED_FINDINGS_MARKER)
        label = _describe_problem(format_expression(expression), status)
        yield status, f"{label}: {_format_packages(remaining or packages, count)}.", violations


def _describe_problem(expression: str, status: LicenseVerdict) -> str:
    if expression == NO_ASSERTION:
        return "No license is declared for"
    return f"{expression} {'is denied' if status == LicenseVerdict.DENIED else 'is unknown'}"


def _format_packages(packages: Sequence[str], count: object) -> str:
    more = int(str(count)) - len(packages[:3])
    return ", ".join(packages[:3]) + (f" and {more} more" if more > 0 else "")


def remove_version(purl: str) -> str:
    """Reduce `pkg:npm/%40acme/tool@1.2?x=y` to `pkg:npm/%40acme/tool`."""
    name = purl.partition("?")[0].partition("#")[0]
    before, at, _ = name.rpartition("@")
    return before if at and before and not before.endswith("/") else name
