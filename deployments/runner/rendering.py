"""Render a change request's manifests for its approval, and again just before it starts."""

from collections.abc import Iterator, Sequence
from contextlib import AbstractContextManager, suppress
from dataclasses import dataclass, replace
from typing import Any

import structlog
from django.conf import settings
from django.db.models import QuerySet

from common.cache_lock import try_lock
from common.db.compiled_query import compiled_query
from deployments.actions.record_dry_run import RenderedChanges, record_changed_rendering
from deployments.admission.rendered import describe_test_images, find_admission_problems
from deployments.clients.workload_kinds import get_update_strategy_warnings
from deployments.delivery.rendered_models import RenderedModels
from deployments.executors.approved_rendering import (
    check_models,
    digest_objects,
    get_stable_objects,
)
from deployments.executors.port import PermanentError, TransientError
from deployments.executors.registry import get_executor
from deployments.models import Deployment, Target
from deployments.rendering import Manifest, RenderError, Rendering
from deployments.rendering.comparison import Objects, find_differences, printable
from deployments.rendering.diff import build_facts, list_changes
from deployments.rendering.manifests import format_path
from deployments.rendering.masking import Masker
from deployments.rendering.unstable_fields import Field, fill_fields, read_unstable_fields
from deployments.runner.rendered_images import check_images, list_some, list_third_party_images
from deployments.runner.rendered_values import ValueChanges, format_keys
from deployments.runner.side_effects import SideEffects, find_side_effects
from releases.contents.diffs import DIFF_FORMAT, is_outdated
from releases.contents.values import (
    effective_values,
    find_previous_values,
    get_digest_key,
    keyed_digest,
)
from releases.models import ChangeKind, ChangeRequest

log = structlog.get_logger(__name__)


@dataclass(frozen=True)
class _Comparison:
    before: Objects
    after: Objects
    digests: dict[str, str]


def _compare(rendering: Rendering, target: Target) -> _Comparison:
    before = get_stable_objects(rendering.before, target)
    after = get_stable_objects(rendering.after, target)
    sides = {"before": digest_objects(before, target), "after": digest_objects(after, target)}
    digest = keyed_digest(get_digest_key(target.environment_id), sides)
    return _Comparison(before, after, {"digest": digest, **sides})


def render_changes(change_request: ChangeRequest, target: Target) -> RenderedChanges:
    """Render the request and check the result.

    Raises:
        RenderError: it cannot be rendered, or two renders differ.
        PermanentError: see ``Executor.render``.
        TransientError: see ``Executor.render``.
    """
    executor = get_executor(target)
    rendering = executor.render(change_request, target)
    comparison = _compare(rendering, target)
    stored = change_request.dry_run.get("diff", {})
    if stored.get("digest") == comparison.digests["digest"]:
        changes = RenderedChanges(stored)
    else:
        again = (
            rendering.with_values(effective_values(change_request))
            if rendering.with_values
            else executor.render(change_request, target).after
        )
        if unstable := find_differences(comparison.after, get_stable_objects(again, target)):
            raise RenderError(
                f"Two renders of the same input differ in {list_some(unstable)}. Set a fixed value, "
                "or add the field to the unstable fields of the deployment target."
            )
        changes = _describe(change_request, target, rendering, comparison, again)
    problems, warnings = check_images(change_request, target, rendering)
    third_party = list_third_party_images(target, rendering.after)
    problems = problems or find_admission_problems(change_request, rendering.after, third_party)
    models = _check_models(change_request, target, rendering)
    problems += models.problems
    if changes.summary["has_no_effect"] and not rendering.new_test_images:
        problems.append(
            f"The chart ignores {list_some(changes.summary['facts']['ignored_values'])}, so this "
            "request changes nothing. Compare the keys with the chart's values.yaml."
        )
    if change_request.kind == ChangeKind.ROLLBACK:  # this content was deployed here before
        problems, warnings = [], [*problems, *warnings]
    tests = describe_test_images(change_request, rendering.new_test_images)
    effects = _find_side_effects(change_request, rendering, comparison, models)
    effects["side_effects"] += tests
    summary = changes.summary | {
        "image_warnings": [*warnings, *tests],
        "third_party_images": third_party,
        # The diff does not cover them, so a later render must not replace those that were approved.
        "test_images": changes.summary.get("test_images", list(rendering.test_images)),
        **effects,
    }
    return replace(changes, summary=summary, problems=problems, delivery=models.delivery)


def describe_changes(
    change_request: ChangeRequest, target: Target, rendering: Rendering
) -> RenderedChanges:
    """Return the masked diff of a rendering, without checking its stability or its images."""
    comparison = _compare(rendering, target)
    changes = _describe(change_request, target, rendering, comparison, rendering.after)
    models = _check_models(change_request, target, rendering)
    side_effects = _find_side_effects(change_request, rendering, comparison, models)
    return replace(changes, summary=changes.summary | dict(side_effects))


def _check_models(
    change_request: ChangeRequest, target: Target, rendering: Rendering
) -> RenderedModels:
    versions = list(change_request.release.artifact_versions.select_related("artifact"))
    return check_models(versions, target, rendering)


def _find_side_effects(
    change_request: ChangeRequest,
    rendering: Rendering,
    comparison: _Comparison,
    models: RenderedModels,
) -> SideEffects:
    before, after, digest = comparison.before, comparison.after, comparison.digests["after"]
    return find_side_effects(change_request, rendering, before, after, digest, models)


def _describe(
    change_request: ChangeRequest,
    target: Target,
    rendering: Rendering,
    comparison: _Comparison,
    again: Sequence[Manifest],
) -> RenderedChanges:
    """``again`` is a second render, which shows the unstable fields that really differ each time."""
    values, previous = rendering.values, rendering.previous_values
    if values is None:
        values = effective_values(change_request)
    if previous is None:
        previous = row.content if (row := find_previous_values(change_request)) else {}
    key = get_digest_key(target.environment_id)
    masker = Masker(key, [*rendering.after, *rendering.before], [values, previous])
    old, new = _read_unstable(rendering.before, target), _read_unstable(rendering.after, target)
    fixed = {field for field, _ in new.items() & _read_unstable(again, target).items()}
    changes = ValueChanges.compare(rendering, previous, values)
    was_fixed: set[Field] = set()
    if render := rendering.with_values:

        def index(manifests: Sequence[Manifest]) -> Objects:
            objects = get_stable_objects(manifests, target)
            return fill_fields(objects, read_unstable_fields(objects, manifests), fixed)

        has_random_fields = len(fixed) < len(new)
        changes.check_effects(
            values,
            index(rendering.after),
            lambda other: index(render(other)),
            has_random_fields=has_random_fields or rendering.has_generated_fields,
        )
        if has_random_fields and previous != values:
            with suppress(RenderError):
                earlier = _read_unstable(render(previous), target)
                was_fixed = {field for field, _ in old.items() & earlier.items()}
    rotated = [field for field in fixed | was_fixed if old.get(field) != new.get(field)]
    before, after = (
        fill_fields(objects, {field: masker.hide(text) for field, text in fields.items()}, rotated)
        for objects, fields in ((comparison.before, old), (comparison.after, new))
    )
    objects = list_changes(before, after, masker)
    facts = build_facts(comparison.before, comparison.after, objects)
    summary: dict[str, Any] = {
        **comparison.digests,
        "facts": facts | {"ignored_values": format_keys(changes.ignored)},
        "has_no_effect": bool(changes.ignored) and not objects and not changes.unset,
        "warnings": [
            *_warn_about_upgrade(change_request, comparison),
            *_warn_about_rotation([field for field in rotated if field in old and field in new]),
            *changes.list_warnings(),
            *(printable(text, 1000) for text in rendering.warnings),
            *_warn_about_updates(comparison),
        ],
    }
    content = {
        "format": DIFF_FORMAT,
        "objects": objects,
        "changed_values": format_keys([*changes.changed, *changes.unset]),
    }
    inputs = {name: printable(value) for name, value in rendering.inputs.items()}
    return RenderedChanges(summary, content, inputs)


def _read_unstable(manifests: Sequence[Manifest], target: Target) -> dict[Field, Any]:
    return read_unstable_fields(get_stable_objects(manifests, target), manifests)


def _warn_about_upgrade(change_request: ChangeRequest, comparison: _Comparison) -> Iterator[str]:
    earlier = change_request.diffs.order_by("pk").last()
    if earlier and earlier.digest != comparison.digests["digest"] and is_outdated(earlier.content):
        yield (
            "This diff replaces one from an earlier version of Gatehouse, which pinned images and "
            "rendered charts differently. Approvals of that diff no longer apply."
        )


def _warn_about_rotation(fields: Sequence[Field]) -> Iterator[str]:
    if names := sorted(f"{key.label}:{format_path(path)}" for key, path in fields):
        yield f"This request changes unstable fields: {list_some(names)}."


def _warn_about_updates(comparison: _Comparison) -> Iterator[str]:
    for manifest in comparison.after.values():
        with suppress(AttributeError, KeyError):  # not a valid workload; the cluster rejects it
            yield from (
                f"{printable(text, 500)}." for text in get_update_strategy_warnings(manifest)
            )


def lock_rendering(number: int) -> AbstractContextManager[bool]:
    """Let one worker at a time run a request's dry run, or its checks before the start."""
    return try_lock(f"rendering:{number}", settings.CARRY_OUT_LEASE_SECONDS)


def recheck_rendering(number: int) -> bool:
    """Render a request that is about to start. Return whether it renders as approved.

    If it cannot be rendered now, it waits. Starting it would use up its approvals.
    """
    change_request = next(iter(_load_rendered_request(number)), None)
    if change_request is None:
        return True
    targets = Target.objects.select_related("cluster", "environment__project")
    target = targets.filter(environment=change_request.environment_id).first()
    if target is None or not get_executor(target).renders:
        return True  # the claim finds that the target has changed
    approved, error = change_request.dry_run["diff"]["digest"], ""
    try:
        rendering = get_executor(target).render(change_request, target)
        if _compare(rendering, target).digests["digest"] == approved:
            return True
    except (RenderError, PermanentError) as refused:
        error = refused.sentence
    except TransientError as unavailable:
        record_changed_rendering(number, approved, error=unavailable.sentence, is_temporary=True)
        return False
    except Exception:  # must not block the queue; the executor compares again before any change
        log.exception("render_failed", change_request=number)
        return True
    record_changed_rendering(number, approved, error=error)
    return False


@compiled_query()
def _load_rendered_request(number: int) -> QuerySet[ChangeRequest]:
    busy = Deployment.objects.unfinished().values("environment_id")
    waiting = ChangeRequest.objects.queued().filter(pk=number, dry_run__has_key="diff")
    return waiting.exclude(environment_id__in=busy)
