"""Build and compare approval statements.

The statement is the canonical document of everything being approved. A change to any field changes
its digest and invalidates earlier approvals.
"""

from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import Any

from django.conf import settings
from django.db.models import TextField
from django.utils.module_loading import import_string

from common.canonical import digest_of
from releases.bars import BarOn
from releases.baselines.effective import EffectivePolicy
from releases.models import ChangeRequest, PolicyVersion
from releases.step import Step, as_stated, covers

VERSION = "gatehouse.statement/v1"

_SAID = {
    "release": "the release",
    "environment": "the environment",
    "target": "the deployment target",
    "policy": "the policy",
    "baselines": "a baseline policy",
    "gates": "the gate inputs",
    "kind": "the kind of change",
    "not_before": "the earliest start",
    "lifted_bars": "the quarantine history",
    "standard": "the standard change classification",
}


def statement_of(
    change_request: ChangeRequest,
    policies: EffectivePolicy,
    gates: Sequence[Mapping[str, Any]],
    steps: Sequence[Step],
    bars: Sequence[BarOn],
    standard: Mapping[str, Any] | None = None,
) -> Mapping[str, Any]:
    """Return the statement document. It contains no floats and no personal data.

    The deployed versions are part of it, and may change while approvals are collected. The current
    statement is reused as long as nothing else differs and it covers the remaining change; see
    ``releases.step``. Legacy statements lack the deployed versions, so those of the last evaluation
    are used.
    """
    fields = _said(change_request, policies.version, gates) | _lifted(bars)
    if policies.baseline_versions:
        fields["baselines"] = [_policy(version) for version in policies.baseline_versions]
    if standard is not None:
        fields["standard"] = dict(standard)
    current = change_request.statement
    if current is not None and _binding(current.document) == _binding(fields):
        stated_versions = current.document.get("running", change_request.running)
        if stated_versions is None or covers(stated_versions, steps):
            return dict(current.document)
    return {**fields, "running": as_stated(steps)}


def _said(
    change_request: ChangeRequest,
    policy_version: PolicyVersion | None,
    gates: Sequence[Mapping[str, Any]],
) -> dict[str, Any]:
    release = change_request.release
    environment = change_request.environment
    takes_back = change_request.takes_back_id
    describe_target = import_string(settings.STATEMENT_TARGET)
    return {
        **_filled_in(change_request),
        **({"takes_back": takes_back} if takes_back else {}),
        "statement": VERSION,
        "change_request": change_request.number,
        "kind": change_request.kind,
        "project": change_request.project.slug,
        "release": {"version": release.version, "content_digest": release.content_digest},
        "environment": {"name": environment.name, "tier": environment.tier},
        "target": describe_target(environment),
        "policy": _policy(policy_version),
        "gates": list(gates),
        "not_before": change_request.not_before.isoformat() if change_request.not_before else None,
    }


def _filled_in(change_request: ChangeRequest) -> dict[str, Any]:
    """Return the requester's fields, except text fields, which may contain personal data."""
    values = {}
    for name, field in ChangeRequest.asked_fields().items():
        value = getattr(change_request, name)
        if value and not isinstance(field, TextField):
            values[name] = value.isoformat() if isinstance(value, datetime) else value
    return values


def _lifted(bars: Sequence[BarOn]) -> dict[str, Any]:
    """Approvers must know about removed quarantines. The field is omitted if there are none."""
    lifted = [
        {"bar": bar.bar.pk, "digest": bar.bar.digest}
        for bar in bars
        if bar.bar.lifted_at is not None
    ]
    return {"lifted_bars": lifted} if lifted else {}


def digest_of_statement(document: Mapping[str, Any]) -> str:
    """Return the statement digest, ``sha256:…`` over the canonical bytes."""
    return digest_of(dict(document))


def what_changed(before: Mapping[str, Any], after: Mapping[str, Any]) -> list[str]:
    """Describe the fields that differ, listing gates individually."""
    requester_labels = {
        name: f"the {field.verbose_name}" for name, field in ChangeRequest.asked_fields().items()
    }
    changed = [
        label
        for key, label in (requester_labels | _SAID).items()
        if before.get(key) != after.get(key)
    ]
    if _SAID["standard"] in changed and _binding(before).get("standard") == _binding(after).get(
        "standard"
    ):
        changed.remove(_SAID["standard"])
    if _SAID["gates"] in changed:
        changed.remove(_SAID["gates"])
        changed += _gates_changed(before["gates"], after["gates"])
    # Legacy statements lack the deployed versions. If nothing else differs, those must have
    # changed.
    if "running" in before or not changed:
        changed += _running_changed(before.get("running", []), after.get("running", []))
    return changed


def _running_changed(
    before: Sequence[Mapping[str, Any]], after: Sequence[Mapping[str, Any]]
) -> list[str]:
    new = [f"{entry['artifact']} {entry['version']}" for entry in after if entry not in before]
    if new:
        return [f"the deployed versions (now {', '.join(new)})"]
    return ["the deployed versions"] if before != after else []


def _gates_changed(
    before: Sequence[Mapping[str, Any]], after: Sequence[Mapping[str, Any]]
) -> list[str]:
    old = {(gate["gate"], gate["item"]): gate for gate in before}
    new = {(gate["gate"], gate["item"]): gate for gate in after}
    changed = [key for key in {**old, **new} if old.get(key) != new.get(key)]
    return [f"the gate {gate}" + (f" for {item}" if item else "") for gate, item in sorted(changed)]


def _binding(document: Mapping[str, Any]) -> dict[str, Any]:
    """Return the fields that must not change under an approval.

    Approvals depend on whether a change is standard, not on the wording of the reasons why it is
    not.
    """
    fields = {name: value for name, value in document.items() if name != "running"}
    if "standard" in fields and not fields["standard"]["result"]:
        fields["standard"] = False
    return fields


def reports_behind(gate: Mapping[str, Any]) -> list[str]:
    """Return the digests of the reports behind a gate entry of a statement.

    `evidence` is the newest report; `reports` is present only if there were several.
    """
    newest = [gate["evidence"]] if gate["evidence"] else []
    return list(gate.get("reports", newest))


def _policy(policy_version: PolicyVersion | None) -> dict[str, Any] | None:
    if policy_version is None:
        return None
    return {
        "name": policy_version.policy.name,
        "version": policy_version.number,
        "digest": policy_version.digest,
    }
