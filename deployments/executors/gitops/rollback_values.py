"""The Helm values of a rollback: those in Git, without what later change requests wrote."""

from collections.abc import Callable, Iterator
from typing import Any

from deployments.executors.gitops import yaml_editor
from deployments.executors.gitops.yaml_editor import MISSING
from deployments.executors.port import PermanentError
from deployments.models import Deployment, StepType
from deployments.rendering import RenderError
from deployments.rendering.chart_values import Values
from releases.contents.values import effective_values, find_previous_values
from releases.history.restorations import find_restored_request
from releases.models import ChangeRequest


def find_value_edits(
    rollback: ChangeRequest, read_values: Callable[[str], Values]
) -> Iterator[tuple[Values, Values]]:
    """Yield the values before and after each commit that the rollback undoes, newest first.

    Requests without values wrote only images, which the rollback sets anyway.
    """
    if (restored := find_restored_request(rollback)) is None:
        return
    later = Deployment.objects.filter(
        environment=rollback.environment_id,
        started_at__gt=restored.deployed_at,
        change_request__helm_values__isnull=False,
    ).exclude(change_request=rollback)
    for deployment in later.order_by("-started_at").prefetch_related("steps"):
        if commits := _find_commits(deployment):
            try:
                yield read_values(commits[0]), read_values(commits[1])
            except PermanentError, RenderError:
                # The history was rewritten or the file has moved, which must not block recovery.
                previous = find_previous_values(deployment.change_request)
                if previous and previous.content:
                    yield previous.content, effective_values(deployment.change_request)


def undo_values(before: Any, after: Any, current: Any) -> Any:
    """Undo an edit key by key, also in a mapping that it added or removed as a whole."""
    versions = (before, after, current)
    if current == after or not all(item is MISSING or isinstance(item, dict) for item in versions):
        return yaml_editor.undo(*versions)
    if current is MISSING:
        return MISSING
    old: dict[Any, Any] = {} if before is MISSING else before
    new: dict[Any, Any] = {} if after is MISSING else after
    merged = {
        key: undo_values(*(item.get(key, MISSING) for item in (old, new, current)))
        for key in {**current, **old}
    }
    return {key: value for key, value in merged.items() if value is not MISSING}


def _find_commits(deployment: Deployment) -> tuple[str, str] | None:
    """Return the base and the commit of an edit that reached the branch and was not reverted."""
    records = {step.verb: step.record for step in deployment.steps.all()}
    applied, reverted = records.get(StepType.APPLY, {}), records.get(StepType.ROLL_BACK, {})
    if "base" not in applied or "landed" in reverted:
        return None
    if commit := applied.get("landed"):
        return applied["attempts"].get(commit, applied["base"]), commit
    commits = {base: commit for commit, base in applied["attempts"].items()}
    return (base, commits[base]) if (base := reverted.get("undo")) else None
