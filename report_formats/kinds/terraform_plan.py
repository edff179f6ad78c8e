"""Parser for Terraform and OpenTofu plans (`hashicorp/terraform-json` plan.go).

A plan contains secrets in plain text; `sensitive` only flags them. Only resource addresses and
counts are read, and the file is not stored.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from hashlib import sha256
from typing import BinaryIO, Final

from common.canonical import Json
from report_formats.errors import EvidenceRejected
from report_formats.gate_presets import Preset
from report_formats.kind import (
    AdverseFact,
    Kind,
    Row,
    as_list,
    as_mapping,
    get_shared_name,
    get_worst_outcome,
    join_summaries,
    sum_facts,
)
from report_formats.outcomes import EvidenceOutcome
from report_formats.parsing.bounded_read import truncate_line
from report_formats.parsing.json_values import get_text, get_text_list, iter_objects
from report_formats.parsing.strict_json import read_tool_json
from report_formats.port import Facts, Parsed
from report_formats.sniffing import ReportPreview

MAX_REPORT_BYTES: Final = 32 * 1024 * 1024
MAX_CHANGES: Final = 50_000
_MAX_LISTED_ADDRESSES: Final = 100
_MAX_LISTED_TYPES: Final = 200
_ACTIONS: Final = ("create", "update", "delete", "replace", "forget")
_COUNT_FACTS: Final = (*_ACTIONS, "import", "destroys")
_ACTION_LABELS: Final = {
    "create": "to create",
    "update": "to change",
    "replace": "to replace",
    "delete": "to destroy",
    "forget": "to forget",
    "actions": "to invoke",
}
# Long `for_each` keys can be secrets.
_LONG_KEY: Final = re.compile(r'\["[^"]{41,}"\]')


class InfrastructurePlan(Kind):
    """The `plan` evidence kind: the resources that a plan would create, change or destroy."""

    kind = "plan"
    version = "2"
    title = "Infrastructure plan"
    report = "infrastructure plan"
    hint = "Plan: Terraform or OpenTofu (show -json)"
    facts = {
        "create": "number of resources to create",
        "update": "number of resources to update",
        "delete": "number of resources to destroy",
        "replace": "number of resources to destroy and recreate",
        "forget": "number of resources to remove from the state",
        "import": "number of resources to import",
        "destroys": "sum of delete and replace",
        "by_type": "the same counts by resource type",
        "destroyed": "addresses of the first 100 resources to destroy or replace",
        "destroyed_digest": "if there are more, a digest of all their addresses",
        "drift": "number of resources changed outside Terraform",
        "checks_failed": "number of failed checks",
        "actions": "number of actions to invoke",
        "changes": "whether the plan changes anything",
    }
    problem_nouns = {
        "delete": ("resource would be destroyed", "resources would be destroyed"),
        "replace": ("resource would be replaced", "resources would be replaced"),
        "destroys": (
            "resource would be destroyed or replaced",
            "resources would be destroyed or replaced",
        ),
    }
    next_step = "Change the configuration"
    presets = (
        Preset(
            "nothing-destroyed",
            "No resources are destroyed in production",
            'environment.tier != "production" || evidence.destroys == 0',
        ),
    )
    added_later = {"actions": 0}
    first_facts = ("destroys", *_ACTIONS)
    facts_for_rules = ("by_type", "destroyed_digest")
    columns = ("Resource", "Change")
    adverse_facts = (
        AdverseFact(
            "destroys",
            "Resources to delete or replace",
            listed_in="destroyed",
            is_serious=True,
            parts=("delete", "replace"),
        ),
        AdverseFact("forget", "Resources to remove from the state"),
        AdverseFact("drift", "Resources changed outside Terraform"),
        AdverseFact("checks_failed", "Failed checks"),
    )

    def looks_like(self, look: ReportPreview) -> bool:
        fields = look.members
        return "format_version" in fields and (
            "resource_changes" in fields or "planned_values" in fields
        )

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        plan = as_mapping(read_tool_json(stream, limit=min(limit, MAX_REPORT_BYTES)))
        version = get_text(plan, "format_version")
        if not version or not ("resource_changes" in plan or "planned_values" in plan):
            raise EvidenceRejected(
                "The file is not a Terraform plan. Generate one with terraform show -json PLAN."
            )
        if version.partition(".")[0] not in {"0", "1"}:
            raise EvidenceRejected(
                f"Plan format version {truncate_line(version, 20)} is not supported. Supported major "
                "versions are 0 and 1."
            )
        changes = list(iter_objects(plan.get("resource_changes")))
        if len(changes) > MAX_CHANGES:
            raise EvidenceRejected(f"The plan has more than {MAX_CHANGES:,} changes.")
        facts = _build_facts(plan, changes)
        outcome, summary = _evaluate_outcome(plan, facts)
        addresses = {
            get_text(change, "address") for change in changes if change.get("mode") != "data"
        }
        return Parsed(outcome, facts, summary, holds_secrets=True, subjects=addresses)

    def rows(self, facts: Facts) -> Sequence[Row]:
        """Return the resources that would be destroyed or replaced."""
        return [
            Row(str(address), "destroyed or replaced") for address in as_list(facts["destroyed"])
        ]

    def list_serious_aspects(self, facts: Facts) -> Mapping[str, str]:
        """Deleting is worse than replacing, and a long plan can change beyond its listed addresses."""
        addresses = list(map(str, as_list(facts["destroyed"])))
        aspects: dict[str, str] = {}
        for name, counts in as_mapping(facts["by_type"]).items():
            of_type = [address for address in addresses if f".{name}." in f".{address}"]
            label = (
                of_type[0] if len(of_type) == 1 else f"resources of the type {name or 'unknown'}"
            )
            count = min(int(str(as_mapping(counts)["delete"])), _MAX_LISTED_ADDRESSES)
            aspects |= {f"delete {name} {number}": label for number in range(count)}
        if digest := facts.get("destroyed_digest"):
            aspects[str(digest)] = f"resources beyond the first {_MAX_LISTED_ADDRESSES}"
        return aspects

    def together(self, reports: Sequence[Parsed]) -> Sequence[Parsed]:
        """Add up the plans, for example those of several root modules."""
        facts = sum_facts(reports, (*_COUNT_FACTS, "drift", "checks_failed", "actions"))
        by_type: dict[str, dict[str, Json]] = {}
        for name in dict.fromkeys(
            key for report in reports for key in as_mapping(report.facts["by_type"])
        ):
            type_reports = [
                Parsed(
                    report.outcome, as_mapping(as_mapping(report.facts["by_type"]).get(name)), ""
                )
                for report in reports
            ]
            by_type[name] = sum_facts(type_reports, _ACTIONS)
        facts["by_type"] = by_type
        destroyed = [
            str(address) for report in reports for address in as_list(report.facts["destroyed"])
        ]
        digests = [
            str(digest) for report in reports if (digest := report.facts.get("destroyed_digest"))
        ]
        facts["destroyed"] = [*destroyed[:_MAX_LISTED_ADDRESSES]]
        facts |= _digest_long_list([*destroyed, *digests])
        facts["changes"] = any(report.facts["changes"] for report in reports)
        return [
            Parsed(
                get_worst_outcome(reports), facts, join_summaries(reports), get_shared_name(reports)
            )
        ]


def _build_facts(plan: Facts, changes: Sequence[Facts]) -> dict[str, Json]:
    counts = Counter[str]()
    by_type: dict[str, Counter[str]] = defaultdict(Counter)
    destroyed: list[str] = []
    seen: set[tuple[str, str]] = set()
    for entry in changes:
        # A deposed object has the same address as its replacement.
        key = get_text(entry, "address"), get_text(entry, "deposed")
        if get_text(entry, "mode") == "data" or key in seen:
            continue
        seen.add(key)
        change = as_mapping(entry.get("change"))
        counts["import"] += "importing" in change
        for action in _classify_actions(get_text_list(change.get("actions"))):
            counts[action] += 1
            by_type[get_text(entry, "type")][action] += 1
            if action in {"delete", "replace"}:
                destroyed.append(_LONG_KEY.sub('["…"]', key[0]))
    actions = len(as_list(plan.get("action_invocations")))  # since Terraform 1.14
    top_types = sorted(by_type, key=lambda name: -by_type[name].total())[:_MAX_LISTED_TYPES]
    checks = [get_text(entry, "status") for entry in iter_objects(plan.get("checks"))]
    return {
        **{name: counts[name] for name in (*_ACTIONS, "import")},
        "destroys": counts["delete"] + counts["replace"],
        "by_type": {
            name: {action: by_type[name][action] for action in _ACTIONS} for name in top_types
        },
        "destroyed": [truncate_line(entry, 300) for entry in destroyed[:_MAX_LISTED_ADDRESSES]],
        **_digest_long_list(destroyed),
        "drift": len(as_list(plan.get("resource_drift"))),
        "checks_failed": sum(check in {"fail", "error"} for check in checks),
        "actions": actions,
        "changes": counts.total() + actions > 0,
    }


def _digest_long_list(entries: Sequence[str]) -> dict[str, Json]:
    if len(entries) <= _MAX_LISTED_ADDRESSES:
        return {}
    return {"destroyed_digest": sha256(ascii(sorted(entries)).encode()).hexdigest()}


def _classify_actions(actions: tuple[str, ...]) -> tuple[str, ...]:
    """Return the actions to count. An unknown combination that includes `delete` is a replacement."""
    if set(actions) <= {"no-op", "read"}:
        return ()
    if "forget" in actions:
        return tuple(action for action in actions if action in {"forget", "create"})
    if len(actions) == 1 and actions[0] in _ACTIONS:
        return actions
    return ("replace",) if "delete" in actions else ("update",)


def _evaluate_outcome(plan: Facts, facts: Facts) -> tuple[EvidenceOutcome, str]:
    if plan.get("errored") is True:
        return EvidenceOutcome.ERROR, "Planning failed with an error, so the plan is incomplete."
    if plan.get("complete") is False:
        return (
            EvidenceOutcome.INCONCLUSIVE,
            "The plan is partial. Further plans are needed to apply all changes.",
        )
    parts = [f"{facts[name]} {label}" for name, label in _ACTION_LABELS.items() if facts[name]]
    return EvidenceOutcome.PASS, f"{', '.join(parts)}." if parts else "No changes."
