"""What one signs, and what is different about it later.

The statement is the canonical document of everything that was put to the vote. Whatever changes one of
its members changes its digest, and the approvals given to the old one no longer count (design, rule 3).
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
    "target": "the target",
    "policy": "the policy",
    "baselines": "a baseline policy",
    "gates": "the gate inputs",
    "kind": "the kind of change",
    "not_before": "the time it may begin",
    "lifted_bars": "a bar that was lifted",
    "standard": "whether it is a standard change",
}


def statement_of(
    change_request: ChangeRequest,
    policies: EffectivePolicy,
    gates: Sequence[Mapping[str, Any]],
    steps: Sequence[Step],
    bars: Sequence[BarOn],
    standard: Mapping[str, Any] | None = None,
) -> Mapping[str, Any]:
    """Return the document; every member is exact (no floats) and none is personal data.

    What runs there is part of it, and may move while people sign. The present statement goes on as long as
    nothing else differs and what it showed covers the step that is left; see ``releases.step``. Statements of
    old do not say what ran there: what was there when the request was evaluated last stands for it.
    """
    said = _said(change_request, policies.version, gates) | _lifted(bars)
    if policies.baseline_versions:
        said["baselines"] = [_policy(version) for version in policies.baseline_versions]
    if standard is not None:
        said["standard"] = dict(standard)
    present = change_request.statement
    if present is not None and _binding(present.document) == _binding(said):
        shown = present.document.get("running", change_request.running)
        if shown is None or covers(shown, steps):
            return dict(present.document)
    return {**said, "running": as_stated(steps)}


def _said(
    change_request: ChangeRequest,
    policy_version: PolicyVersion | None,
    gates: Sequence[Mapping[str, Any]],
) -> dict[str, Any]:
    release = change_request.release
    environment = change_request.environment
    takes_back = change_request.takes_back_id
    target_of = import_string(settings.STATEMENT_TARGET)
    return {
        **_filled_in(change_request),
        **({"takes_back": takes_back} if takes_back else {}),
        "statement": VERSION,
        "change_request": change_request.number,
        "kind": change_request.kind,
        "project": change_request.project.slug,
        "release": {"version": release.version, "content_digest": release.content_digest},
        "environment": {"name": environment.name, "tier": environment.tier},
        "target": target_of(environment),
        "policy": _policy(policy_version),
        "gates": list(gates),
        "not_before": change_request.not_before.isoformat() if change_request.not_before else None,
    }


def _filled_in(change_request: ChangeRequest) -> dict[str, Any]:
    """Return what the requester set; long texts may name people, whom no statement names."""
    filled_in = {}
    for name, field in ChangeRequest.asked_fields().items():
        value = getattr(change_request, name)
        if value and not isinstance(field, TextField):
            filled_in[name] = value.isoformat() if isinstance(value, datetime) else value
    return filled_in


def _lifted(bars: Sequence[BarOn]) -> dict[str, Any]:
    """Whoever signs for what was barred once has to know it; a statement without such a bar says nothing."""
    lifted = [
        {"bar": each.bar.pk, "digest": each.bar.digest}
        for each in bars
        if each.bar.lifted_at is not None
    ]
    return {"lifted_bars": lifted} if lifted else {}


def digest_of_statement(document: Mapping[str, Any]) -> str:
    """Return the statement digest, ``sha256:…`` over the canonical bytes."""
    return digest_of(dict(document))


def what_changed(before: Mapping[str, Any], after: Mapping[str, Any]) -> list[str]:
    """Return in words which members differ, the gates one by one."""
    asked = {
        name: f"the {field.verbose_name}" for name, field in ChangeRequest.asked_fields().items()
    }
    changed = [
        said for member, said in (asked | _SAID).items() if before.get(member) != after.get(member)
    ]
    if _SAID["gates"] in changed:
        changed.remove(_SAID["gates"])
        changed += _gates_changed(before["gates"], after["gates"])
    # Statements of old do not say what ran there: if nothing else differs, it is that.
    if "running" in before or not changed:
        changed += _running_changed(before.get("running", []), after.get("running", []))
    return changed


def _running_changed(
    before: Sequence[Mapping[str, Any]], after: Sequence[Mapping[str, Any]]
) -> list[str]:
    new = [f"{each['artifact']} {each['version']}" for each in after if each not in before]
    if new:
        return [f"what runs there (now {', '.join(new)})"]
    return ["what runs there"] if before != after else []


def _gates_changed(
    before: Sequence[Mapping[str, Any]], after: Sequence[Mapping[str, Any]]
) -> list[str]:
    old = {(gate["gate"], gate["item"]): gate for gate in before}
    new = {(gate["gate"], gate["item"]): gate for gate in after}
    changed = [key for key in {**old, **new} if old.get(key) != new.get(key)]
    return [f"the gate {gate}" + (f" for {item}" if item else "") for gate, item in sorted(changed)]


def _binding(document: Mapping[str, Any]) -> dict[str, Any]:
    """Return the fields that must not change under an approval.

    Approvals depend on whether a change is standard, not on the list of reasons why it is not.
    """
    fields = {name: value for name, value in document.items() if name != "running"}
    if "standard" in fields and not fields["standard"]["result"]:
        fields["standard"] = False
    return fields


def reports_behind(gate: Mapping[str, Any]) -> list[str]:
    """Return the digests of the reports that a gate of a statement was read from.

    `evidence` is the newest; `reports` is there only where they were several.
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
