"""Setup step: a model's quality gate, inventory record, trainers, bindings and automatic requests."""

import copy
import json
from collections.abc import Iterator
from functools import partial
from typing import Any, Final

from django import forms
from django.conf import settings
from django.urls import reverse

from catalog.actions.update_environment import update_environment
from catalog.errors import InvalidState
from catalog.models import ArtifactKind
from catalog.protection.proposal_context import review_together
from common.forms.outdated import reject_if_outdated
from models_registry.inventory.actions.save_record import save_inventory_record
from models_registry.models import RegisteredModel
from portal.setup.assignments import OWNER, TRAINER, assign
from portal.setup.bindings import binds_workloads
from portal.setup.imports import list_importable_targets, request_imports
from portal.setup.model_form import METRIC_FIELDS, ModelSetupForm, find_unmatched_trainers
from portal.setup.model_references import plan_bindings
from portal.setup.project_policies import list_metric_gates, publish_document, set_model_metric
from portal.setup.state import SetupState
from portal.setup.step import SetupStep, StepProgress
from portal.setup.writes import Write, apply_writes
from releases.actions.activate_policy import activate_policy
from releases.actions.model_subscriptions import set_model_subscription
from releases.policy.editors import describe_editors

MAX_LISTED_MODELS: Final = 20
_TRAINING_LINE_HELP: Final = (
    "A name in the registry proves nothing, so two people review an automatic request unless someone "
    "vouches for the version. End the training script with this line, where “version” is the new "
    "version's number. It needs the Gatehouse CLI, and the trainer's or the job's token in "
    "GATEHOUSE_TOKEN, with the scopes read, artifacts and releases."
)


class ModelStep(SetupStep):
    """Follows the team step, so that the owner and the trainers are members or invited."""

    name = "model"
    position = 35
    title = "Model"
    lead = "Your answers go to this project's own policy and to the model inventory."
    submit_label = "Save model"

    def is_shown(self, state: SetupState) -> bool:
        """A project whose registry has only prompts skips this step."""
        if not state.is_model_path or state.skips_registry:
            return False
        prompts = state.project.artifacts.filter(kind=ArtifactKind.PROMPT)
        return bool(state.models) or not prompts.exists()

    def get_progress(self, state: SetupState) -> StepProgress:
        """Complete when one model is set up."""
        if not (state.registries and state.policies):
            return StepProgress()
        if not state.models:
            message = "Waiting for a registered model version that matches the name patterns."
            return StepProgress(messages=[message], is_pending=state.has_reviewer)
        selected = _select_model(state)
        url = reverse("portal:set-up", args=[state.project.slug])
        links = [
            (f"{url}?model={row.pk}&edit=model#step-model", f"Switch to {row.name}")
            for row in state.models[:MAX_LISTED_MODELS]
            if row != selected
        ]
        messages = list(_describe_model(state, selected))
        if len(state.models) > max(len(state.configured_models), 1):
            messages.append(
                f"Gatehouse found {len(state.models)} models, and watches the aliases of all. "
                "If some belong to "
                "other projects, narrow the registry's name patterns."
            )
        if not state.own_policies:
            messages.append(
                "The project uses only shared policies. To choose its own metric, select a model "
                f"preset in the Policy step, or ask {describe_editors()} to."
            )
        code = ""
        if selected in state.configured_models:
            links += _link_unbound_targets(state, selected)
        if selected in state.configured_models and selected.subscription.is_active:
            messages.append(_TRAINING_LINE_HELP)
            code = _build_training_line(state, selected)
        return StepProgress(
            bool(state.configured_models),
            messages,
            links=links,
            is_optional=state.has_deployments and not state.configured_models,
            code=code,
        )

    def get_form(self, state: SetupState, data: Any = None) -> forms.Form | None:
        return (
            reject_if_outdated(ModelSetupForm(state, _select_model(state), data))
            if state.models and state.policies
            else None
        )

    def submit(self, state: SetupState, fields: dict[str, Any]) -> str:
        """A write that needs a second person is proposed, and the others continue."""
        if not fields:
            raise InvalidState("Connect a registry with a model, and choose the policies first.")
        with review_together():
            writes = [*_plan_policies(state, fields), *_plan_settings(state, fields)]
            messages = apply_writes(writes, by=state.caller)
            if fields.get("imports"):
                messages += request_imports(state, list_importable_targets(state))
            # Last, so that the first automatic request finds everything in place.
            messages += apply_writes([_plan_subscription(fields)], by=state.caller)
        return " ".join(["Model saved.", *messages])


def _select_model(state: SetupState) -> RegisteredModel:
    chosen = [row for row in state.models if str(row.pk) == state.chosen_model]
    return (chosen or state.configured_models or _list_bound_models(state) or state.models)[0]


def _list_bound_models(state: SetupState) -> list[RegisteredModel]:
    names = {row.artifact_name for target in state.targets for row in target.get_model_bindings()}
    return [model for model in state.models if model.artifact.name in names]


def _plan_policies(state: SetupState, fields: dict[str, Any]) -> Iterator[Write]:
    """Publish each changed policy, and yield its activation."""
    model = fields["model"]
    others = (
        [row.artifact.name for row in state.models]
        if set(state.configured_models) - {model}
        else []
    )
    for environment, version in state.own_policies.items() if fields["changes_policy"] else ():
        document = copy.deepcopy(version.document)
        if "metric" in fields and list_metric_gates(document):
            metric = {name: fields[name] for name in METRIC_FIELDS}
            document = set_model_metric(document, model.artifact.name, metric, others)
        for gate in document["gates"]:
            if "fairness" in gate and "attributes" in fields:
                gate["fairness"]["attributes"] = fields["attributes"]
        if document != version.document:
            yield partial(
                activate_policy,
                environment,
                publish_document(version.policy, document, by=state.caller),
            )


def _plan_settings(state: SetupState, fields: dict[str, Any]) -> Iterator[Write]:
    project, model, artifact = state.project, fields["model"], fields["model"].artifact
    for key in ("purpose", "risk_tier"):
        yield partial(save_inventory_record, project, artifact.name, {key: fields[key]})
    yield partial(assign, project, OWNER, artifact.name, fields["owner"])
    for name, person in fields["trainers"].items():
        yield partial(assign, project, TRAINER, name, person)
    yield from plan_bindings(fields["references"], model)
    was_automatic = hasattr(model, "subscription") and model.subscription.is_active
    if fields["is_automatic"] and not was_automatic:
        for environment in state.environments[1:]:
            yield partial(update_environment, environment, auto_promote=True)


def _plan_subscription(fields: dict[str, Any]) -> Write:
    return partial(
        set_model_subscription,
        fields["model"],
        is_active=fields["is_automatic"],
        pause_seconds=fields["pause_seconds"],
    )


def _describe_model(state: SetupState, model: RegisteredModel) -> Iterator[str]:
    if model not in state.configured_models:
        yield f"Found {model.name}."
        return
    record, subscription = model.artifact.inventory_model, model.subscription
    owner = f"owned by {record.owner.display_name}" if record.owner else "no owner"
    if state.find_assignee(OWNER, model.artifact.name):
        owner = "its owner is invited"
    mode = "automatically" if subscription.is_active else "manually"
    yield f"{model.name}: {record.risk_tier} risk tier, {owner}. New versions are requested {mode}."
    if subscription.is_active and subscription.pause_seconds:
        yield f"After {subscription.pause_seconds} seconds without a new version, the best one is requested."
    if subscription.skip_reason:
        yield f"The latest version was not requested. {subscription.skip_reason}"
    for author in find_unmatched_trainers(state):
        event = (
            "they accept the invitation"
            if state.find_assignee(TRAINER, author.value)
            else f"someone vouches for {author.version} on its page"
        )
        yield f"The trainer {author.value} counts as an unknown author until {event}."


def _build_training_line(state: SetupState, model: RegisteredModel) -> str:
    """Return a Python statement. ``version`` stands for the number that the registry assigned."""
    options = ["--url", settings.PUBLIC_URL.rstrip("/"), "--project", state.project.slug]
    words = ", ".join(map(json.dumps, ["gatehouse", "register", *options, "--model"]))
    reference = json.dumps(f"{model.name}/", ensure_ascii=False)
    return f"import subprocess; subprocess.run([{words}, {reference} + str(version)], check=True)"


def _link_unbound_targets(state: SetupState, model: RegisteredModel) -> Iterator[tuple[str, str]]:
    for target in filter(binds_workloads, state.targets):
        names = {row.artifact_name for row in target.get_model_bindings()}
        if (
            model.artifact.name not in names
            and not target.bindings.filter(artifact=model.artifact).exists()
        ):
            name = target.environment.name
            url = reverse(
                "deployments:add-binding",
                args=[state.project.slug, name],
                query={"artifact": model.artifact_id},
            )
            yield url, f"Choose the workload that loads {model.name} in {name}"


STEP: Final = ModelStep()
