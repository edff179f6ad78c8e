"""Setup step: activate a policy in each environment."""

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import replace
from itertools import pairwise
from typing import Any, Final

from django import forms
from django.urls import reverse

from catalog.models import ArtifactKind, Environment, Tier
from catalog.permissions import GlobalPermission, Permission, has_global_permission
from common.forms.outdated import reject_if_outdated
from portal.setup.project_policies import copy_for_environment, keep_metric_gates, list_metric_gates
from portal.setup.promotion_order import get_base_name, get_predecessors, require_predecessor
from portal.setup.state import SetupState
from portal.setup.step import SetupStep, StepProgress
from releases.actions.activate_policy import activate_policy
from releases.models import PolicyActivation, PolicyVersion
from releases.policy.document import Policy
from releases.policy.document.descriptions import summarize_requirements
from releases.policy_presets import (
    get_or_create_preset_policy,
    get_policy_presets,
    get_preset_policy_name,
)
from releases.policy_presets.updates import get_preset_update


class PolicyForm(forms.Form):
    """Choose one policy for each environment."""

    def __init__(self, state: SetupState, data: Any = None) -> None:
        super().__init__(data)
        offered = {
            version.policy.name: version
            for version in PolicyVersion.objects.usable_in(state.project).latest_published()
        }
        for index, environment in enumerate(state.environments):
            if not state.permissions.has(Permission.ACTIVATE_POLICY, environment.pk):
                continue
            has_policy = environment.pk in state.policies
            earlier = state.environments[:index]
            usable = _filter_usable(offered, earlier)
            self.fields[f"in_{environment.pk}"] = forms.ChoiceField(
                label=environment.name,
                choices=[
                    ("", "Keep current policy" if has_policy else "Choose a policy"),
                    *_build_choices(usable.values(), state),
                ],
                initial=""
                if has_policy
                else _suggest_model_policy(state, environment)
                or _suggest_policy(environment, usable, offered),
                help_text=f"A version must be deployed to {earlier[-1].name} first."
                if earlier
                else "",
                required=not has_policy,
            )


class PolicyStep(SetupStep):
    """Offer published policies and presets."""

    name = "policy"
    position = 20
    title = "Policy"
    lead = "Choose the checks and approvals that each deployment needs. You can change them later."
    submit_label = "Save policies"
    required_permission = Permission.ACTIVATE_POLICY

    def get_progress(self, state: SetupState) -> StepProgress:
        """Complete when every environment has an active policy."""
        messages = [
            _describe(state, environment, previous)
            for previous, environment in pairwise([None, *state.environments])
            if environment and environment.pk in state.policies
        ]
        if (
            state.environments
            and not messages
            and not _build_choices(
                PolicyVersion.objects.usable_in(state.project).latest_published(), state
            )
        ):
            messages = [
                "No policy is published yet. Ask a user who can edit policies to create one."
            ]
            return StepProgress(messages=messages)
        is_done = 0 < len(state.environments) == len(messages)
        if (
            not messages
            or (state.is_model_path and not state.reads_code_reviews)
            or state.project.repositories.active()
        ):
            return StepProgress(is_done, messages)
        purpose = "Connect a repository, so that nobody can approve what they pushed under another address."
        label = "Connect repository" + (" for code review" if state.reads_code_reviews else "")
        url = reverse("forges:repositories", args=[state.project.slug])
        return StepProgress(is_done, [*messages, purpose], links=[(url, label)])

    def get_form(self, state: SetupState, data: Any = None) -> forms.Form | None:
        """Preselect the policies used in other environments of the same tier."""
        return reject_if_outdated(PolicyForm(state, data)) if state.environments else None

    def submit(self, state: SetupState, fields: dict[str, Any]) -> str:
        """Activate the selected policies."""
        for index, environment in enumerate(state.environments):
            kind, _, chosen = fields.get(f"in_{environment.pk}", "").partition(":")
            if kind:
                activate_policy(
                    environment, _resolve_choice(state, index, kind, chosen), by=state.caller
                )
        return "Policies saved."


def _resolve_choice(state: SetupState, index: int, kind: str, chosen: str) -> PolicyVersion:
    """A preset with a metric is copied for the project, because each model has its own."""
    environment = state.environments[index]
    if kind == "version":
        version = PolicyVersion.objects.get(pk=chosen)
    elif list_metric_gates(preset := get_policy_presets()[chosen]["document"]):
        return copy_for_environment(
            state, environment, keep_metric_gates(preset, state.own_policies.get(environment))
        )
    else:
        version = get_or_create_preset_policy(chosen, by=state.caller)
    if not index:
        return version
    if version.policy.project_id:
        return copy_for_environment(state, environment, version.document)
    return require_predecessor(version, state.environments[index - 1], by=state.caller)


def _describe(state: SetupState, environment: Environment, previous: Environment | None) -> str:
    version = state.policies[environment.pk].policy_version
    text = f"{environment.name}: {_format_policy(version, state)}"
    if previous is None or set(previous.names) & set(get_predecessors(version)):
        return text
    return (
        f"{text}. Releases can skip {previous.name}; choose the policy again to enforce the order."
    )


def _filter_usable(
    offered: Mapping[str, PolicyVersion], earlier: Iterable[Environment]
) -> dict[str, PolicyVersion]:
    """Leave out the wizard's variants, and policies that require an environment that is not earlier."""
    names = {name for environment in earlier for name in environment.names}
    return {
        name: version
        for name, version in offered.items()
        if set(get_predecessors(version)) <= names
        and (get_base_name(version) == name or get_base_name(version) not in offered)
    }


def _build_choices(offered: Iterable[PolicyVersion], state: SetupState) -> list[tuple[str, str]]:
    by_title = sorted(offered, key=lambda version: version.policy.title)
    # Choosing the preset of an existing policy would activate that policy, not a new one.
    existing = {version.policy.name for version in by_title}
    choices = [(f"version:{version.pk}", _format_policy(version, state)) for version in by_title]
    if has_global_permission(state.caller, GlobalPermission.EDIT_POLICIES):
        choices += [
            (
                f"preset:{name}",
                f"New: {preset['title']} ({_summarize_requirements(preset['document'], state)})",
            )
            for name, preset in get_policy_presets().items()
            if get_preset_policy_name(name, existing) not in existing
            or list_metric_gates(preset["document"])
        ]
    return choices


def _format_policy(version: PolicyVersion, state: SetupState) -> str:
    scope = "; a preset update is available" if get_preset_update(version.document) else ""
    return f"{version.policy.title} ({_summarize_requirements(version.document, state)}{scope})"


def _summarize_requirements(document: Mapping[str, Any], state: SetupState) -> str:
    """Summarize the requirements for an image and a model, or for a model if the pipeline ships no code."""
    policy, kind = Policy.from_document(document), ArtifactKind.IMAGE
    if state.project.pipeline_settings.get("is_model_only"):
        kind = ArtifactKind.MODEL
        gates = [gate for gate in policy.gates if kind in (gate.applies_to.kinds or [kind])]
        policy = replace(policy, gates=tuple(gates))
    return f"requires {summarize_requirements(policy, kind)}"


def _suggest_model_policy(state: SetupState, environment: Environment) -> str:
    may_create = has_global_permission(state.caller, GlobalPermission.EDIT_POLICIES)
    is_suitable = state.is_model_path and environment in state.final_environments
    return "preset:model-and-service" if may_create and is_suitable else ""


def _suggest_policy(
    environment: Environment,
    usable: Mapping[str, PolicyVersion],
    offered: Mapping[str, PolicyVersion],
) -> str:
    """Preselect the policy most used in this tier. For production, never one without approvers."""
    is_production = environment.tier == Tier.PRODUCTION
    allowed = {
        name: version
        for name, version in usable.items()
        if not is_production or Policy.from_document(version.document).approvals
    }
    activations = PolicyActivation.objects.filter(
        ended_at=None, environment__tier=environment.tier, policy_version__policy__project=None
    )
    used = activations.order_by("policy_version").values_list(
        "policy_version__policy__name", flat=True
    )
    names = (name if name in usable else get_base_name(offered[name]) for name in used)
    ranked = [allowed[name] for name, _ in Counter(names).most_common() if name in allowed]
    if ranked:  # Ties go to the oldest policy.
        return f"version:{next(filter(_is_for_images, ranked), ranked[0]).pk}"
    preset = "small-team" if is_production else "nobody-signs"
    name = get_preset_policy_name(preset, offered)
    if name in offered:  # The preset's policy may have been edited since it was created.
        return f"version:{allowed[name].pk}" if name in allowed else ""
    return f"preset:{preset}"


def _is_for_images(version: PolicyVersion) -> bool:
    """Return whether all gates apply to images, rather than only to other kinds such as models."""
    kinds = (gate.applies_to.kinds for gate in Policy.from_document(version.document).gates)
    return all(not kind or ArtifactKind.IMAGE in kind for kind in kinds)


STEP: Final = PolicyStep()
