"""Build and compare approval statements.

The statement is the canonical document of everything being approved. A change to any field changes
its digest and invalidates earlier approvals.
"""

from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import Any

from django.db.models import TextField

from common.canonical import canonical_digest
from releases.contents.version_changes import (
    VersionChange,
    is_within_approved_change,
    serialize_for_statement,
)
from releases.models import ChangeRequest, PolicyVersion
from releases.policy.baselines.effective import EffectivePolicy
from releases.quarantine.lookup import QuarantineMatch

VERSION = "gatehouse.statement/v1"

_FIELD_LABELS = {
    "release": "the release",
    "environment": "the environment",
    "target": "the deployment target",
    "policy": "the policy",
    "baselines": "a baseline policy",
    "gates": "the gate inputs",
    "kind": "the kind of change",
    "not_before": "the earliest start",
    "lifted_bars": "the quarantine history",
    "values": "the Helm values",
    "diff": "the manifest diff",
    "imported": "the imported live state",
    "report_only": "the report-only mode",
    "model_risk_tiers": "the risk tier of a model",
    "overwritten": "what the rollback undoes",
    "standard": "the standard change classification",
}


def build_approval_statement(  # noqa: PLR0913 -- one argument per part of the statement
    change_request: ChangeRequest,
    policies: EffectivePolicy,
    gates: Sequence[Mapping[str, Any]],
    steps: Sequence[VersionChange],
    bars: Sequence[QuarantineMatch],
    standard: Mapping[str, Any] | None,
    *,
    target: Mapping[str, Any],
    diff: Mapping[str, Any],
    model_risk_tiers: Mapping[str, str],
    overwritten: Sequence[int] = (),
) -> Mapping[str, Any]:
    """Return the statement document. It contains no floats and no personal data.

    The deployed versions are part of it, and may change while approvals are collected. The current
    statement is reused as long as nothing else differs and it covers the remaining change; see
    ``releases.contents.version_changes``. Legacy statements lack the deployed versions, so those of
    the last evaluation are used.
    """
    fields = _build_base_fields(
        change_request, policies.version, gates, target
    ) | _serialize_removed_quarantines(bars)
    if policies.baseline_versions:
        fields["baselines"] = _serialize_baselines(policies)
    if diff:
        fields["diff"] = dict(diff)
    if model_risk_tiers:
        fields["model_risk_tiers"] = dict(model_risk_tiers)
    if overwritten and change_request.restores_id:  # an upgrade invalidates no approval
        fields["overwritten"] = list(overwritten)
    if standard is not None:
        fields["standard"] = dict(standard)
    current = change_request.statement
    if current is not None and _get_binding_fields(current.document) == _get_binding_fields(fields):
        stated_versions = current.document.get("running", change_request.running)
        if stated_versions is None or is_within_approved_change(
            stated_versions, steps, undoes=change_request.undoes_id
        ):
            return dict(current.document)
    return {**fields, "running": serialize_for_statement(steps)}


def _build_base_fields(
    change_request: ChangeRequest,
    policy_version: PolicyVersion | None,
    gates: Sequence[Mapping[str, Any]],
    target: Mapping[str, Any],
) -> dict[str, Any]:
    release = change_request.release
    environment = change_request.environment
    takes_back = change_request.takes_back_id
    values = change_request.helm_values
    return {
        **_get_requester_values(change_request),
        **({"takes_back": takes_back} if takes_back else {}),
        **({"imported": change_request.imported} if change_request.imported else {}),
        **({"report_only": True} if change_request.is_report_only else {}),
        **({"values": values.digest or "none"} if values else {}),
        "statement": VERSION,
        "change_request": change_request.number,
        "kind": change_request.kind,
        "project": change_request.project.slug,
        "release": {"version": release.version, "content_digest": release.content_digest},
        "environment": {"name": environment.name, "tier": environment.tier},
        "target": dict(target),
        "policy": _serialize_policy(policy_version),
        "gates": list(gates),
        "not_before": change_request.not_before.isoformat() if change_request.not_before else None,
    }


def _get_requester_values(change_request: ChangeRequest) -> dict[str, Any]:
    """Return the requester's fields, except text fields, which may contain personal data."""
    values = {}
    for name, field in ChangeRequest.get_requester_fields().items():
        value = getattr(change_request, name)
        if value and not isinstance(field, TextField):
            values[name] = value.isoformat() if isinstance(value, datetime) else value
    return values


def _serialize_removed_quarantines(bars: Sequence[QuarantineMatch]) -> dict[str, Any]:
    """Approvers must know about removed quarantines. The field is omitted if there are none."""
    lifted = [
        {"bar": bar.bar.pk, "digest": bar.bar.digest}
        for bar in bars
        if bar.bar.lifted_at is not None
    ]
    return {"lifted_bars": lifted} if lifted else {}


def compute_statement_digest(document: Mapping[str, Any]) -> str:
    """Return the statement digest, ``sha256:…`` over the canonical bytes."""
    return canonical_digest(dict(document))


def describe_statement_changes(before: Mapping[str, Any], after: Mapping[str, Any]) -> list[str]:
    """Describe the fields that differ, listing gates individually."""
    requester_labels = {
        name: f"the {field.verbose_name}"
        for name, field in ChangeRequest.get_requester_fields().items()
    }
    changed = [
        label
        for key, label in (requester_labels | _FIELD_LABELS).items()
        if before.get(key) != after.get(key)
    ]
    if _FIELD_LABELS["standard"] in changed and _get_binding_fields(before).get(
        "standard"
    ) == _get_binding_fields(after).get("standard"):
        changed.remove(_FIELD_LABELS["standard"])
    if _FIELD_LABELS["gates"] in changed:
        changed.remove(_FIELD_LABELS["gates"])
        changed += _describe_gate_changes(before["gates"], after["gates"])
    # Legacy statements lack the deployed versions. If nothing else differs, those must have
    # changed.
    if "running" in before or not changed:
        changed += _describe_deployed_changes(before.get("running", []), after.get("running", []))
    return changed


def _describe_deployed_changes(
    before: Sequence[Mapping[str, Any]], after: Sequence[Mapping[str, Any]]
) -> list[str]:
    new = [f"{entry['artifact']} {entry['version']}" for entry in after if entry not in before]
    if new:
        return [f"the deployed versions (now {', '.join(new)})"]
    return ["the deployed versions"] if before != after else []


def _describe_gate_changes(
    before: Sequence[Mapping[str, Any]], after: Sequence[Mapping[str, Any]]
) -> list[str]:
    old = {(gate["gate"], gate["item"]): gate for gate in before}
    new = {(gate["gate"], gate["item"]): gate for gate in after}
    changed = [key for key in {**old, **new} if old.get(key) != new.get(key)]
    changed.sort(key=lambda key: (key[0], key[1] or ""))
    return [f"the gate {gate}" + (f" for {item}" if item else "") for gate, item in changed]


def _get_binding_fields(document: Mapping[str, Any]) -> dict[str, Any]:
    """Return the fields that must not change under an approval.

    Approvals depend on whether a change is standard, not on the wording of the reasons why it is
    not.
    """
    fields = {name: value for name, value in document.items() if name != "running"}
    if "standard" in fields and not fields["standard"]["result"]:
        fields["standard"] = False
    return fields


def get_gate_report_digests(gate: Mapping[str, Any]) -> list[str]:
    """Return the digests of the reports behind a gate entry of a statement.

    `evidence` is the newest report; `reports` is present only if there were several.
    """
    newest = [gate["evidence"]] if gate["evidence"] else []
    return list(gate.get("reports", newest))


def _serialize_baselines(policies: EffectivePolicy) -> list[dict[str, Any]]:
    entries = []
    for version in policies.baseline_versions:
        entry = _serialize_policy(version) or {}
        if version.policy.name in policies.limited:
            entry["only_matching_rules"] = True
        entries.append(entry)
    return entries


def _serialize_policy(policy_version: PolicyVersion | None) -> dict[str, Any] | None:
    if policy_version is None:
        return None
    return {
        "name": policy_version.policy.name,
        "version": policy_version.number,
        "digest": policy_version.digest,
    }
