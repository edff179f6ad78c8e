"""Apply configuration files in one transaction. A plan is the same run, rolled back."""

from collections.abc import Iterable, Mapping
from dataclasses import asdict
from typing import Final

from django.db import connection, transaction

from catalog.errors import DomainError, InvalidInput, NotPermitted
from catalog.models import User
from portal.configuration.run import Run
from portal.configuration.schema import read_entries
from portal.configuration.source import Message, Source
from portal.configuration.steps.policies import apply_policy
from portal.configuration.steps.projects import apply_projects
from portal.configuration.steps.shared import apply_cluster, apply_role, apply_team
from portal.configuration.steps.train_templates import apply_train_templates

MAX_REPORTED_ERRORS: Final = 200

_SHARED_STEPS: Final = {
    "roles": apply_role,
    "teams": apply_team,
    "clusters": apply_cluster,
    "policies": apply_policy,
}


def apply_configuration(
    files: Iterable[Mapping[str, str]], *, prune: bool = False, is_plan: bool = False, by: User
) -> Run:
    """Make the stored configuration match the files, through the ordinary actions.

    Args:
        files: the ``name`` and ``content`` of each file.
        prune: also remove what the listed projects have and the files omit.
        is_plan: report the changes without keeping them.

    Raises:
        NotPermitted: the files are valid, but ``by`` may not make all of the changes.
        InvalidInput: there are other errors. In both cases, nothing is changed.
    """
    source = Source()
    for file in files:
        source.add_file(file["name"], file["content"])
    run = Run(source, read_entries(source), by, prune=prune, is_plan=is_plan)
    if not source.is_readable or len(source.errors) > MAX_REPORTED_ERRORS:
        raise _build_error(source.errors)
    with transaction.atomic():
        if not is_plan:
            _wait_for_other_runs()
        for section, step in _SHARED_STEPS.items():
            for entry in run.root.get_children(section):
                step(run, entry)
        apply_projects(run)
        apply_train_templates(run)
        run.propose()
        if source.errors:
            raise _build_error(source.errors)
        transaction.set_rollback(is_plan)
    return run


def _wait_for_other_runs() -> None:
    """Otherwise two pipelines could both find an object missing, or deadlock on their projects."""
    with connection.cursor() as cursor:
        cursor.execute("SELECT pg_advisory_xact_lock(hashtextextended('configuration', 0))")


def _build_error(errors: list[Message]) -> DomainError:
    is_denied = all(error.code == NotPermitted.code for error in errors)
    count = "1 error" if len(errors) == 1 else f"{len(errors)} errors"
    shown = f" The first {MAX_REPORTED_ERRORS} are listed." if errors[MAX_REPORTED_ERRORS:] else ""
    return (NotPermitted if is_denied else InvalidInput)(
        f"The configuration has {count}. Nothing was changed.{shown}",
        extra={"problems": [asdict(error) for error in sorted(errors)[:MAX_REPORTED_ERRORS]]},
    )
