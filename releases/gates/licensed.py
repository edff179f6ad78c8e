"""Whether what is in an item may be used: the licences of its SBOM against those that the policy allows."""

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
    """Ask the rule about every licence that the SBOM states; a denied one says more than an unknown one."""
    said = list(_objections(rule, facts))
    denied = [sentence for standing, sentence, _ in said if standing == Standing.DENIED]
    unknown = [sentence for standing, sentence, _ in said if standing == Standing.UNKNOWN]
    if not said:
        count = facts.get("components")
        return GateOutcome(
            GateVerdict.PASS, f"{item}: all {count} components are under licences that may be used."
        )
    verdict = gate.refusal if denied else GateVerdict.INCONCLUSIVE
    if unknown and verdict == GateVerdict.WARN:
        # A warning about one licence does not let another through that nobody knows.
        verdict = GateVerdict.INCONCLUSIVE
    shown = [*denied, *unknown]
    more = f" And {len(shown) - _SHOWN} more licences." if len(shown) > _SHOWN else ""
    wanted = (
        "Replace them, or let whoever writes the policy allow the licence or except the package."
    )
    return GateOutcome(
        verdict,
        f"{item}: {' '.join(shown[:_SHOWN])}{more}",
        gate.satisfied_by or wanted,
        {violation: 1 for *_, violations in said for violation in violations},
    )


def _objections(rule: Licenses, facts: Facts) -> Iterator[tuple[Standing, str, list[str]]]:
    for each in map(as_mapping, as_list(facts.get("expressions"))):
        expression = str(each["expression"])
        standing = standing_of(expression, allow=rule.allow, deny=rule.deny)
        if standing == Standing.UNKNOWN and rule.unknown is UnknownLicenses.ALLOW:
            continue
        packages = [str(name) for name in as_list(each["packages"])]
        count = each["components"]
        left = [name for name in packages if _without_version(name) not in rule.excepted]
        # An exception holds only where every package under the licence is listed.
        if standing == Standing.ALLOWED or (not left and count == len(packages)):
            continue
        problem = _what(expression, standing)
        violations = [f"{problem}: {_without_version(name)}" for name in left]
        if count != len(packages):
            violations.append(UNLISTED)
        yield standing, f"{problem}: {_named(left or packages, count)}.", violations


def _what(expression: str, standing: Standing) -> str:
    if expression == NOT_STATED:
        return "No licence is stated for"
    return f"{expression} {'is denied' if standing == Standing.DENIED else 'is not known'}"


def _named(packages: Sequence[str], count: object) -> str:
    more = int(str(count)) - len(packages[:3])
    return ", ".join(packages[:3]) + (f" and {more} more" if more > 0 else "")


def _without_version(purl: str) -> str:
    """Return `pkg:npm/%40acme/tool` of `pkg:npm/%40acme/tool@1.2?x=y`."""
    name = purl.partition("?")[0].partition("#")[0]
    before, at, _ = name.rpartition("@")
    return before if at and not before.endswith("/") else name
