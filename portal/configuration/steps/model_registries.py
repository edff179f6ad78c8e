"""A project's model registries. An omitted key keeps its stored value."""

from copy import copy
from functools import partial

from catalog.secrets.stored import is_own_secret
from models_registry.actions.change_registry import change_registry
from models_registry.actions.create_registry import (
    RegistrySpec,
    apply_registry_spec,
    create_registry,
)
from models_registry.models import Registry
from portal.configuration.credentials import REDACTED, is_redacted, restore
from portal.configuration.run import Change, Run
from portal.configuration.schema import Entry
from portal.configuration.state import MODEL_REGISTRY_SETTINGS, ProjectState, describe


def apply_model_registries(run: Run, state: ProjectState, project: Entry) -> None:
    """Add and update model registries."""
    for entry in project.get_children("model_registries"):
        if not run.source.has_errors_in(entry.path):
            _apply(run, state, entry)


def _apply(run: Run, state: ProjectState, entry: Entry) -> None:
    name, registry = entry["name"], state.model_registries.get(entry["name"])
    stored = describe(registry, MODEL_REGISTRY_SETTINGS) if registry else {}
    if registry:
        run.require_unchanged(entry, f"the model registry {name}", {"kind": registry.kind})
    elif not run.can_create(entry):
        return
    listed = entry.pick(*MODEL_REGISTRY_SETTINGS)
    values = {key: restore(value, stored.get(key)) for key, value in listed.items()}
    spec, normalized = RegistrySpec(**stored | values), copy(registry) or Registry()
    apply_registry_spec(normalized, spec)
    wanted = describe(normalized, MODEL_REGISTRY_SETTINGS)
    if wanted == stored:
        return
    label = f"{state.project.slug}/{name}"
    change = Change(
        "update" if registry else "create", "model registry", label, entry.path, stored, wanted
    )
    secrets = filter(None, (spec.credentials, spec.webhook_secret))
    if is_redacted(wanted):
        run.defer(
            change,
            f"No stored value matches {REDACTED}. Enter the full URL on the project's Models tab.",
        )
    elif not all(is_own_secret(state.project, secret) for secret in secrets):
        run.warn(
            entry.path,
            "This model registry is skipped, because its secret does not exist. Add the secret on "
            "the project's Secrets page, and apply again.",
        )
    elif registry:
        run.perform(change, partial(change_registry, registry, spec, by=run.user))
    else:
        kind = entry.pick("kind")
        change.after = kind | wanted
        run.perform(
            change, partial(create_registry, state.project, name, spec, **kind, by=run.user)
        )
