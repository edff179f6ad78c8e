"""Warn that a rollback returns to code from before a database migration, which it does not undo."""

from collections.abc import Iterator
from typing import Final

from common.text_lists import join_first
from deployments.models import DeploymentStep, StepType
from releases.contents.changed_paths import find_changed_paths
from releases.history.rollback_plans import RollbackPlan
from releases.policy.document.conditions import RuleCondition
from releases.policy.guarded_paths import summarize_paths

_MIGRATION_FILES: Final = RuleCondition(
    paths=(
        "**/migrations/**",  # Django, Laravel, Prisma, Knex
        "**/Migrations/**",  # Entity Framework
        "**/db/migrate/**",  # Rails
        "**/db/migration/**",  # Flyway
        "**/db/changelog/**",  # Liquibase
        "**/alembic/versions/**",
    )
)
_ADVICE: Final = "A rollback does not undo database changes."


def find_crossed_migrations(plan: RollbackPlan) -> Iterator[str]:
    """Look at the changed files that CI reported, and at the migration jobs that Gatehouse started."""
    history = plan.history
    attempted = [item for attempt in history.open_attempts for item in attempt.items.values()]
    pairs = [
        (version, item.version_id)
        for version in plan.load_versions()
        for item in (*history.current_items.values(), *attempted)
        if item.artifact_id == version.artifact_id and item.version_id != version.pk
    ]
    paths = {path for group in find_changed_paths(pairs) for path in group or ()}
    if files := summarize_paths(_MIGRATION_FILES, paths):
        yield f"It crosses migrations: {files}. {_ADVICE}"
        return
    changes = {*history.open_attempts, *(revision.change for revision in plan.undone)}
    steps = DeploymentStep.objects.filter(
        deployment__change_request__in=[change.number for change in changes],
        verb=StepType.MIGRATE,
        started_at__isnull=False,
    )
    if numbers := sorted(set(steps.values_list("deployment__change_request", flat=True))):
        yield f"{join_first([f'CR-{pk}' for pk in numbers])} ran a migration job. {_ADVICE}"
