"""Format the approval statement for display, field by field."""

from collections.abc import Iterable, Iterator, Mapping
from datetime import datetime
from typing import Any

import orjson

from catalog.zones import format_local_time
from deployments.targets.approval_statement import describe_signed_target as target_in_words
from portal.change_requests.detail import ChangeRequestDetail
from portal.change_requests.request_fields import format_request_fields
from releases.approvals.statement import get_gate_report_digests
from releases.models import GateResult

StatementFields = list[tuple[str, str]]


def format_statement_fields(detail: ChangeRequestDetail) -> StatementFields:
    """Return ``(label, value)`` pairs, or an empty list before the first evaluation."""
    statement = detail.change_request.statement
    if statement is None:
        return []
    return [*_iter_fields(statement.document), *_iter_gates(statement.document, detail.gates)]


def format_statement_json(detail: ChangeRequestDetail) -> str:
    """Return the statement as indented JSON. The hashed form has no whitespace."""
    statement = detail.change_request.statement
    if statement is None:
        return ""
    return orjson.dumps(
        statement.document, option=orjson.OPT_INDENT_2 | orjson.OPT_SORT_KEYS
    ).decode()


def _iter_fields(document: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    release, environment = document["release"], document["environment"]
    yield (
        "Release",
        f"{release['version']} of {document['project']}, content digest {release['content_digest']}",
    )
    yield "Environment", f"{environment['name']}, {environment['tier']}"
    yield "Deployment target", target_in_words(document["target"])
    policy = document["policy"]
    yield (
        "Policy",
        f"{policy['name']} version {policy['version']}, {policy['digest']}"
        if policy
        else "no active policy",
    )
    for baseline in document.get("baselines", ()):
        yield (
            f"Baseline {baseline['name']}",
            f"version {baseline['version']}, {baseline['digest']}",
        )
    yield "Change type", document["kind"]
    yield "Earliest start", _format_start_time(document["not_before"])
    yield from format_request_fields(document, besides=("kind", "not_before"))
    if "values" in document:
        yield "Helm values", document["values"]
    if diff := document.get("diff"):
        counts = ", ".join(f"{diff[change]} {change}" for change in ("added", "removed", "changed"))
        yield "Manifest diff", f"{counts}, {diff['digest']}"
    if "standard" in document:
        violations = " ".join(document["standard"]["against"])
        yield "Standard change", f"no: {violations}" if violations else "yes, no approval required"
    if "running" in document:  # Missing from older statements.
        yield "Deployed versions", _format_deployed_versions(document["running"])


def _iter_gates(
    document: Mapping[str, Any], results: Iterable[GateResult]
) -> Iterator[tuple[str, str]]:
    inapplicable = {result.position for result in results if not result.applicable}
    for position, gate in enumerate(document["gates"]):
        outcome = "not applicable" if position in inapplicable else gate["outcome"]
        item_suffix = f" for {gate['item']}" if gate["item"] else ""
        reports = ", ".join(get_gate_report_digests(gate))
        evidence = f", evidence {reports}" if reports else ""
        yield f"Gate {gate['gate']}{item_suffix}", f"{outcome}{evidence}"


def _format_deployed_versions(running: Iterable[Mapping[str, Any]]) -> str:
    labels = [
        f"{entry['artifact']} {entry['version']}{'' if entry.get('certain', True) else ' (state unknown)'}"
        for entry in running
    ]
    return ", ".join(labels) or "no artifact of this release is deployed"


def _format_start_time(not_before: str | None) -> str:
    return (
        format_local_time(datetime.fromisoformat(not_before))
        if not_before
        else "as soon as approved"
    )
