"""Offer and bind the variables and Helm values that name a model."""

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from functools import partial
from typing import Any, NamedTuple

from django import forms

from deployments.actions.add_binding import BindingSpec, add_binding
from deployments.actions.set_target import TargetSpec, set_target
from deployments.executors.model_values import MODEL_VALUES_FIELD
from deployments.executors.registry import get_executor
from deployments.models import Target
from deployments.targets.helm_releases import get_helm_releases
from deployments.targets.model_offers import ModelOffer, list_unbound_model_references
from models_registry.models import RegisteredModel
from portal.setup.writes import Write
from releases.forms.policy_rules.base import build_checkboxes


class Reference(NamedTuple):
    """A place where a target names a model."""

    target: Target
    offer: ModelOffer

    @property
    def label(self) -> str:
        return f"{self.target.environment.name}: {self.offer.label}"


def find_references(targets: Iterable[Target], model: RegisteredModel) -> Iterator[Reference]:
    """Also match by text, because the connection test may have run before the import."""
    uri = re.compile(rf"models:/{re.escape(model.name)}[/@]")
    for target in targets:
        # Helm would undo a variable that Gatehouse writes.
        if get_helm_releases(target) or MODEL_VALUES_FIELD.find(target, model.artifact):
            continue
        takes_values = get_executor(target).takes_values(target)
        for offer in list_unbound_model_references(target):
            is_match = offer.artifact == model.artifact.name or uri.match(offer.text)
            can_bind = offer.key if takes_values else offer.location.variable
            if is_match and offer.is_whole_value and can_bind:
                yield Reference(target, replace(offer, artifact=model.artifact.name))


def build_references_field(references: Mapping[str, Reference]) -> forms.Field:
    """Return checkboxes whose values are the mapping's keys, all selected."""
    field = build_checkboxes(
        "Model references",
        ((key, f"{key} ({row.offer.text})") for key, row in references.items()),
        "Gatehouse writes each approved version there.",
    )
    field.initial = list(references)
    return field


def merge_model_values(target: Target, references: Iterable[Reference]) -> dict[str, Any]:
    """Return the target's ``model_values`` with its references added. A model has only one key."""
    merged = dict(MODEL_VALUES_FIELD.of(target))
    for row in references:
        if row.target == target and row.offer.key:
            merged = row.offer.model_values | merged
    return merged


def plan_bindings(references: list[Reference], model: RegisteredModel) -> Iterator[Write]:
    for target, offer in references:
        if not offer.key:
            spec = BindingSpec(**offer.binding)
            yield partial(add_binding, target.environment, model.artifact, spec)
    for target in dict.fromkeys(row.target for row in references if row.offer.key):
        values = merge_model_values(target, references)
        yield partial(set_target, target.environment, TargetSpec.of(target, model_values=values))
