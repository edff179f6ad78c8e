"""A project's own copies of the presets that check a model's metric."""

import copy
from collections.abc import Mapping, Sequence
from itertools import chain, count
from typing import Any

from catalog.models import Environment, User
from portal.setup.state import SetupState
from releases.actions.create_policy import create_policy
from releases.actions.publish_policy import publish_policy
from releases.actions.save_policy_version import save_policy_version
from releases.forms.policies import make_unique_name
from releases.models import Policy, PolicyVersion

Document = Mapping[str, Any]


def list_metric_gates(document: Document) -> list[dict[str, Any]]:
    return [gate for gate in document["gates"] if "compare" in gate and not gate.get("evidence")]


def find_metric_gate(document: Document, artifact: str) -> dict[str, Any]:
    """Return the gate that names the model, or else the first metric gate."""
    return max(list_metric_gates(document), key=lambda gate: artifact in _get_names(gate))


def copy_for_environment(
    state: SetupState, environment: Environment, document: Document
) -> PolicyVersion:
    """Publish the document as the project's policy for this environment, with the promotion order."""
    project = state.project
    if index := state.environments.index(environment):
        order = {"verified_in": [state.environments[index - 1].name]}
        document = {**document, "requires": document.get("requires", {}) | order}
    base = f"{project.slug[:38]}-{environment.name[:20]}".rstrip("-")
    others = Policy.objects.exclude(project=project)
    names = chain([base], (f"{base}-{number}" for number in count(2)))
    name = next(name for name in names if not others.filter(name=name).exists())
    policy = project.policies.filter(name=name).first() or create_policy(
        name=name,
        title=f"{project.name} {environment.name}"[:100],
        project=project,
        by=state.caller,
    )
    return publish_document(policy, document, by=state.caller)


def keep_metric_gates(preset: Document, current: PolicyVersion | None) -> Document:
    """Return the preset with the metrics that the project has already chosen."""
    if not (current and (chosen := list_metric_gates(current.document))):
        return preset
    others = [gate for gate in preset["gates"] if gate not in list_metric_gates(preset)]
    return {**preset, "gates": [*chosen, *others]}


def publish_document(policy: Policy, document: Document, *, by: User) -> PolicyVersion:
    newest = PolicyVersion.objects.filter(policy=policy).latest_published().first()
    if newest and newest.document == document:
        return newest
    return publish_policy(save_policy_version(policy, document=document, by=by), by=by)


def set_model_metric(
    document: Document, artifact: str, metric: Mapping[str, Any], others: Sequence[str]
) -> Document:
    """Return a copy with this as the model's first metric. The ``others`` keep their requirements."""
    document = copy.deepcopy(document)
    gate = find_metric_gate(document, artifact)
    names, current = _get_names(gate), gate["compare"]["metrics"][0]
    updated = {key: value for key, value in (current | metric).items() if value is not None}
    if updated == current and (not names or artifact in names):
        return document
    if rest := [name for name in names or others if name != artifact]:
        gate.setdefault("applies_to", {})["artifacts"] = rest
        gate = copy.deepcopy(gate) | {"name": make_unique_name("quality", document["gates"])}
        gate["applies_to"]["artifacts"] = [artifact]
        document["gates"].append(gate)
    gate["compare"]["metrics"][0] = updated
    return document


def _get_names(gate: Mapping[str, Any]) -> list[str]:
    return list(gate.get("applies_to", {}).get("artifacts", ()))
