"""Keep an environment's baseline current, and compare with it. Called with the environment locked."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import UTC
from typing import Final

from django.utils import timezone

from audit.recording.record import record
from catalog.models import get_system_user
from deployments.audit_events import DeploymentEvent
from deployments.clients.configuration import EMPTY_CONFIGURATION, Configuration, FieldValue
from deployments.clients.watching import CONFIG_MAP_KIND
from deployments.executors.approved_configuration import CONFIGURATION_KEY, decrypt_configurations
from deployments.findings.configuration.attribution import CLOCK_TOLERANCE, Attribution
from deployments.findings.configuration.changes import (
    ConfigurationComparison,
    ObjectDrift,
    find_changes,
    fingerprint_changes,
    revert_changes,
)
from deployments.findings.configuration.storage import BaselineContent
from deployments.findings.context import DetectionContext
from deployments.live_state.imports import IMPORTED_SCOPE_KEY, get_scope
from deployments.models import Deployment, DeploymentState, DeploymentStep, Target
from deployments.models.configuration import ConfigurationBaseline
from deployments.observation.objects import format_location

_CONFIG_MAP_PREFIX: Final = format_location(CONFIG_MAP_KIND, "")


@dataclass
class _Monitored:
    """A deployed workload or one of its ConfigMaps. ``live`` is None if the workload is missing."""

    artifact: str
    live: Configuration | None
    ignored: set[str] = field(default_factory=set)
    """The bound images and model references, which are compared with the approved versions instead."""


def compare_configuration(target: Target, context: DetectionContext) -> ConfigurationComparison:
    """Update the baseline after a deployment, and return the drift from it."""
    observation = context.observation
    latest = Deployment.objects.filter(
        environment=context.environment, state=DeploymentState.SUCCEEDED
    ).first()
    if (latest.pk if latest else None) != observation.after_deployment:
        return ConfigurationComparison()  # the observation may predate the deployment's changes
    monitored = _find_monitored(context)
    baseline, content = _load_baseline(target)
    _update_baseline(target, baseline, content, monitored, latest, sorted(observation.denied_kinds))
    drift = [
        ObjectDrift(location, item.artifact, changes, fingerprint_changes(changes, content.salt))
        for location, item in monitored.items()
        if item.live
        and (changes := find_changes(content.objects[location], item.live, item.ignored))
    ]
    return ConfigurationComparison(
        drift,
        unchecked=(_CONFIG_MAP_PREFIX,) if CONFIG_MAP_KIND in observation.denied_kinds else (),
        since=f"{baseline.since.astimezone(UTC):%Y-%m-%dT%H:%M:%SZ}",
    )


def _find_monitored(context: DetectionContext) -> dict[str, _Monitored]:
    monitored: dict[str, _Monitored] = {}
    observation = context.observation
    for bound in context.bound:
        if bound.approved is None:
            continue
        binding, workload, artifact = bound.binding, bound.workload, bound.approved.artifact
        item = monitored.setdefault(
            format_location(binding.workload_kind, binding.workload),
            _Monitored(artifact, workload.configuration if workload else None),
        )
        item.ignored |= {
            f"{part}[{binding.container}].image" for part in ("containers", "initContainers")
        }
        if workload is not None and CONFIG_MAP_KIND not in observation.denied_kinds:
            for name in workload.config_maps:
                monitored.setdefault(
                    format_location(CONFIG_MAP_KIND, name),
                    _Monitored(artifact, observation.config_maps[name]),
                )
    for location in (model.location for model in context.models if model.location.variable):
        if owner := monitored.get(format_location(location.kind, location.name)):
            owner.ignored |= {
                location.path,
                location.path.replace("containers", "initContainers", 1),
            }
    return monitored


def _load_baseline(target: Target) -> tuple[ConfigurationBaseline, BaselineContent]:
    """Return the baseline, or an unsaved one if there is none for this namespace or its key is lost."""
    location = f"{target.cluster_id}/{target.namespace}"
    stored = ConfigurationBaseline.objects.filter(environment=target.environment_id).first()
    if stored is not None:
        if stored.location == location and (content := BaselineContent.decrypt(stored.content)):
            return stored, content
        stored.delete()
    new = ConfigurationBaseline(environment_id=target.environment_id, location=location)
    return new, BaselineContent()


def _update_baseline(
    target: Target,
    baseline: ConfigurationBaseline,
    content: BaselineContent,
    monitored: Mapping[str, _Monitored],
    latest: Deployment | None,
    denied: list[str],
) -> None:
    now = timezone.now()
    is_deployed = latest is not None and latest.pk != baseline.deployment_id
    added = {
        location: item.live
        for location, item in monitored.items()
        if item.live and location not in content.objects
    }
    if baseline.pk and not is_deployed and not added and baseline.denied_kinds == denied:
        return
    is_prompt = False
    if latest is not None and is_deployed:
        is_prompt = now - (latest.finished_at or now) <= CLOCK_TOLERANCE
        attribution = Attribution.load(target, after=baseline.deployment_id)
        imported, declared = _take_approved(target, baseline, latest)
        added = {
            location: _without_interference(live, attribution) if is_prompt else live
            for location, live in added.items()
            if location not in imported
        }
        content.objects = added | {
            location: _absorb(location, expected, monitored[location], attribution)
            for location, expected in (content.objects | imported).items()
            if location in monitored
        }
        for location in declared.keys() & content.objects.keys():
            content.objects[location] = _apply_declared(
                content.objects[location], declared[location]
            )
    else:
        content.objects |= added
    # A ConfigMap that is new because of a changed reference is part of its workload's drift.
    is_extended = bool(added) and (
        CONFIG_MAP_KIND in baseline.denied_kinds
        or any(not location.startswith(_CONFIG_MAP_PREFIX) for location in added)
    )
    if content.objects and latest is not None and (is_deployed or is_extended):
        baseline.recorded_at, baseline.is_assumed = now, is_extended and not is_prompt
        record(
            DeploymentEvent.CONFIGURATION_RECORDED,
            subject=target.environment,
            by=get_system_user(),
            what="from the live state, so earlier changes were not detected"
            if baseline.is_assumed
            else f"after CR-{latest.change_request_id}",
        )
    baseline.deployment, baseline.denied_kinds, baseline.content = latest, denied, content.encrypt()
    baseline.save()


def _take_approved(
    target: Target, baseline: ConfigurationBaseline, latest: Deployment
) -> tuple[dict[str, Configuration], dict[str, dict[str, FieldValue]]]:
    """Return what the new imports approved, and the fields that the latest deployment declared.

    They are removed from the steps, so that key rotation needs to cover only the baseline.
    """
    imported: dict[str, Configuration] = {}
    declared: dict[str, dict[str, FieldValue]] = {}
    steps = DeploymentStep.objects.filter(
        deployment__environment=target.environment_id,
        deployment__state=DeploymentState.SUCCEEDED,
        deployment__gt=baseline.deployment_id or 0,
        record__has_key=CONFIGURATION_KEY,
    )
    for step in steps.order_by("deployment_id"):
        objects = decrypt_configurations(step.record.pop(CONFIGURATION_KEY))
        step.save(update_fields=["record"])
        by_location = {format_location(*key): fields for key, fields in objects.items()}
        if IMPORTED_SCOPE_KEY not in step.record:
            declared = by_location if step.deployment_id == latest.pk else {}
        elif step.record[IMPORTED_SCOPE_KEY] == get_scope(target):
            imported |= {name: Configuration.pack(fields) for name, fields in by_location.items()}
    return imported, declared


def _apply_declared(expected: Configuration, declared: Mapping[str, FieldValue]) -> Configuration:
    """Restore the declared fields, except for values that admission rewrote in Helm's request."""
    fields = expected.unpack()
    own = {path: value for path, value in fields.items() if value.by == "helm"}
    return Configuration.pack({**fields, **declared, **own})


def _without_interference(live: Configuration, attribution: Attribution) -> Configuration:
    """Return the first baseline of an object, without what someone set since the deployment began."""
    fields = find_changes(EMPTY_CONFIGURATION, live)
    return revert_changes(
        live, [change for change in fields if attribution.is_interference(change)]
    )


def _absorb(
    location: str, expected: Configuration, item: _Monitored, attribution: Attribution
) -> Configuration:
    """Return the live configuration without the changes that no deployment made."""
    if item.live is None:
        return expected
    changes = find_changes(expected, item.live, item.ignored)
    drift = [change for change in changes if not attribution.is_deployed(location, change)]
    return revert_changes(item.live, drift)
