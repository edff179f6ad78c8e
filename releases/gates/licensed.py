"""License gate: check the licenses in an item's SBOM against the policy."""

from collections.abc import Iterator, Sequence
from typing import Final

from releases.gates.asks import Licenses, UnknownLicenses
from releases.gates.gate import Gate, GateOutcome, Item
from releases.gates.violations import UNLISTED
from releases.outcomes import GateVerdict
from releases.parsers.kind import as_list, as_mapping
from releases.parsers.licenses import NOT_STATED, Standing, standing_of
from releases.parsers.port import Facts

_SHOWN: Final = 10


def judge_licenses(gate: Gate, rule: Licenses, item: Item, facts: Facts) -> GateOutcome:
    """Check every license in the SBOM. A denied license takes precedence over an unknown one."""
    problems = list(_objections(rule, facts))
    denied = [sentence for status, sentence, _ in problems if status == Standing.DENIED]
    unknown = [sentence for status, sentence, _ in problems if status == Standing.UNKNOWN]
    if not problems:
        count = facts.get("components")
        return GateOutcome(
            GateVerdict.PASS, f"{item}: all {count} components have allowed licenses."
        )
    verdict = gate.refusal if denied else GateVerdict.INCONCLUSIVE
    if unknown and verdict == GateVerdict.WARN:
        # A warning about one license must not pass another that is unknown.
        verdict = GateVerdict.INCONCLUSIVE
    messages = [*denied, *unknown]
    more = f" And {len(messages) - _SHOWN} more licenses." if len(messages) > _SHOWN else ""
    remedy = "Replace these components, or ask a policy editor to allow the license or exempt the package."
    return GateOutcome(
        verdict,
        f"{item}: {' '.join(messages[:_SHOWN])}{more}",
        gate.satisfied_by or remedy,
        {violation: 1 for *_, violations in problems for violation in violations},
    )


def _objections(rule: Licenses, facts: Facts) -> Iterator[tuple[Standing, str, list[str]]]:
    for entry in map(as_mapping, as_list(facts.get("expressions"))):
        expression = str(entry["expression"])
        status = standing_of(expression, allow=rule.allow, deny=rule.deny)
        if status == Standing.UNKNOWN and rule.unknown is UnknownLicenses.ALLOW:
            continue
        packages = [str(name) for name in as_list(entry["packages"])]
        count = entry["components"]
        remaining = [name for name in packages if _without_version(name) not in rule.excepted]
        # Exemptions apply only if the report lists every package with this license.
        if status == Standing.ALLOWED or (not remaining and count == len(packages)):
            continue
        problem = _what(expression, status)
        violations = [f"{problem}: {_without_version(name)}" for name in remaining]
        if count != len(packages):
            violations.append(UNLISTED)
        yield status, f"{problem}: {_named(remaining or packages, count)}.", violations


def _what(expression: str, status: Standing) -> str:
    if expression == NOT_STATED:
        return "No license is declared for"
    return f"{expression} {'is denied' if status == Standing.DENIED else 'is unknown'}"


def _named(packages: Sequence[str], count: object) -> str:
    more = int(str(count)) - len(packages[:3])
    return ", ".join(packages[:3]) + (f" and {more} more" if more > 0 else "")


def _without_version(purl: str) -> str:
    """Reduce `pkg:npm/%40acme/tool@1.2?x=y` to `pkg:npm/%40acme/tool`."""
    name = purl.partition("?")[0].partition("#")[0]
    before, at, _ = name.rpartition("@")
    return before if at and not before.endswith("/") else name
