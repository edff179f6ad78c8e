"""Plans of Terraform and OpenTofu: what they would make and destroy (`hashicorp/terraform-json` plan.go).

A plan holds every password in the clear; `sensitive` only marks them. So nothing but addresses and numbers is
read, and the file is not kept.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Sequence
from typing import BinaryIO, Final

from common.canonical import Json
from releases.outcomes import EvidenceOutcome
from releases.parsers.bounded_read import clip
from releases.parsers.errors import EvidenceRejected
from releases.parsers.kind import (
    Kind,
    Row,
    as_list,
    as_mapping,
    name_of_all,
    summaries,
    summed,
    worst,
)
from releases.parsers.look import Look
from releases.parsers.port import Facts, Parsed
from releases.parsers.preset import Preset
from releases.parsers.strict_json import read_json_of_a_tool
from releases.parsers.values import objects, text, texts

LARGEST: Final = 32 * 1024 * 1024
MOST_CHANGES: Final = 50_000
_LISTED: Final = 100
_TYPES: Final = 200
_ACTIONS: Final = ("create", "update", "delete", "replace", "forget")
_COUNTS: Final = (*_ACTIONS, "import", "destroys")
_WORDS: Final = {
    "create": "to create",
    "update": "to change",
    "replace": "to replace",
    "delete": "to destroy",
    "forget": "to forget",
    "actions": "to invoke",
}
#: Keys of `for_each` may be secrets themselves.
_LONG_KEY: Final = re.compile(r'\["[^"]{41,}"\]')


class Plan(Kind):
    """Facts: create, update, delete, replace, forget, import, destroys, by_type, destroyed and more."""

    kind = "plan"
    version = "2"
    title = "Infrastructure plan"
    report = "plan of the infrastructure"
    hint = "Plan: Terraform or OpenTofu (show -json)"
    facts = {
        "create": "resources to create",
        "update": "to change",
        "delete": "to destroy",
        "replace": "to destroy and make anew",
        "forget": "that nobody will manage",
        "import": "to take over",
        "destroys": "delete and replace together",
        "by_type": "the same for each type",
        "destroyed": "the first 100 addresses",
        "drift": "changed outside",
        "checks_failed": "failed checks",
        "actions": "actions to run beside",
        "changes": "whether anything would happen",
    }
    presets = (
        Preset(
            "nothing-destroyed",
            "Nothing is destroyed in production",
            'environment.tier != "production" || evidence.destroys == 0',
        ),
    )
    added_later = {"actions": 0}
    first_facts = ("destroys", *_ACTIONS)
    facts_for_rules = ("by_type",)
    columns = ("Resource", "What happens")

    def looks_like(self, look: Look) -> bool:
        """Return whether it says its format and what would change."""
        members = look.members
        return "format_version" in members and (
            "resource_changes" in members or "planned_values" in members
        )

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        """Return what the plan would do; raise EvidenceRejected for any other report."""
        plan = as_mapping(read_json_of_a_tool(stream, limit=min(limit, LARGEST)))
        version = text(plan, "format_version")
        if not version or not ("resource_changes" in plan or "planned_values" in plan):
            raise EvidenceRejected(
                "The report is no plan. Terraform writes one with: terraform show -json PLAN."
            )
        if version.partition(".")[0] not in {"0", "1"}:
            raise EvidenceRejected(f"This plan has format {clip(version, 20)}; 0 and 1 are known.")
        changes = list(objects(plan.get("resource_changes")))
        if len(changes) > MOST_CHANGES:
            raise EvidenceRejected(f"The plan has more than {MOST_CHANGES:,} changes.")
        facts = _facts(plan, changes)
        outcome, said = _judged(plan, facts)
        addresses = {text(change, "address") for change in changes if change.get("mode") != "data"}
        return Parsed(outcome, facts, said, holds_secrets=True, subjects=addresses)

    def rows(self, facts: Facts) -> Sequence[Row]:
        """Return what would be destroyed."""
        return [Row(str(each), "destroyed or replaced") for each in as_list(facts["destroyed"])]

    def together(self, reports: Sequence[Parsed]) -> Sequence[Parsed]:
        """Return the sum, as for the plans of several folders."""
        facts = summed(reports, (*_COUNTS, "drift", "checks_failed", "actions"))
        by_type: dict[str, dict[str, Json]] = {}
        for name in dict.fromkeys(
            key for one in reports for key in as_mapping(one.facts["by_type"])
        ):
            of_type = [
                Parsed(one.outcome, as_mapping(as_mapping(one.facts["by_type"]).get(name)), "")
                for one in reports
            ]
            by_type[name] = summed(of_type, _ACTIONS)
        facts["by_type"] = by_type
        facts["destroyed"] = [each for one in reports for each in as_list(one.facts["destroyed"])][
            :_LISTED
        ]
        facts["changes"] = any(one.facts["changes"] for one in reports)
        return [Parsed(worst(reports), facts, summaries(reports), name_of_all(reports))]


def _facts(plan: Facts, changes: Sequence[Facts]) -> dict[str, Json]:
    counts = Counter[str]()
    by_type: dict[str, Counter[str]] = defaultdict(Counter)
    destroyed: list[str] = []
    seen: set[tuple[str, str]] = set()
    for each in changes:
        # A deposed object has the address of the one that took its place.
        key = text(each, "address"), text(each, "deposed")
        if text(each, "mode") == "data" or key in seen:
            continue
        seen.add(key)
        change = as_mapping(each.get("change"))
        counts["import"] += "importing" in change
        for action in _what_happens(texts(change.get("actions"))):
            counts[action] += 1
            by_type[text(each, "type")][action] += 1
            if action in {"delete", "replace"}:
                destroyed.append(_LONG_KEY.sub('["…"]', key[0]))
    actions = len(as_list(plan.get("action_invocations")))  # since Terraform 1.14
    listed = sorted(by_type, key=lambda name: -by_type[name].total())[:_TYPES]
    checks = [text(each, "status") for each in objects(plan.get("checks"))]
    return {
        **{name: counts[name] for name in (*_ACTIONS, "import")},
        "destroys": counts["delete"] + counts["replace"],
        "by_type": {
            name: {action: by_type[name][action] for action in _ACTIONS} for name in listed
        },
        "destroyed": [clip(each, 300) for each in destroyed[:_LISTED]],
        "drift": len(as_list(plan.get("resource_drift"))),
        "checks_failed": sum(each in {"fail", "error"} for each in checks),
        "actions": actions,
        "changes": counts.total() + actions > 0,
    }


def _what_happens(actions: tuple[str, ...]) -> tuple[str, ...]:
    """Return what an entry means; whatever is new and deletes something is a replacement."""
    if set(actions) <= {"no-op", "read"}:
        return ()
    if "forget" in actions:
        return tuple(each for each in actions if each in {"forget", "create"})
    if len(actions) == 1 and actions[0] in _ACTIONS:
        return actions
    return ("replace",) if "delete" in actions else ("update",)


def _judged(plan: Facts, facts: Facts) -> tuple[EvidenceOutcome, str]:
    if plan.get("errored") is True:
        return EvidenceOutcome.ERROR, "Planning ended in an error, so the plan is not whole."
    if plan.get("complete") is False:
        return EvidenceOutcome.INCONCLUSIVE, "The plan is for a part only, and others would follow."
    said = [f"{facts[name]} {words}" for name, words in _WORDS.items() if facts[name]]
    return EvidenceOutcome.PASS, f"{', '.join(said)}." if said else "Nothing would change."
