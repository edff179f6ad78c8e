"""Apply configuration files in one transaction. A plan is the same run, rolled back."""

from collections.abc import Iterable, Mapping
from dataclasses import asdict
from typing import Final

from django.db import transaction

from catalog.db.lock_waiters import abort_for_waiters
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

_INTERRUPTED: Final = (
    "A deployment, sign-in or other change needed an object in these files. Nothing was changed. "
    "Try again, or use fewer projects at once."
)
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
        Unavailable: the run was rolled back, because other work needed one of its locks.
    """
    source = Source()
    for file in files:
        source.add_file(file["name"], file["content"])
    root = read_entries(source)
    if not source.is_readable or len(source.errors) > MAX_REPORTED_ERRORS:
        raise _build_error(source.errors)
    # Without the queue, two pipelines could both find an object missing, or deadlock on their projects.
    with (
        transaction.atomic(),
        abort_for_waiters(
            _INTERRUPTED, at_once=is_plan, queue="" if is_plan else "configuration"
        ) as check_waiters,
    ):
        run = Run(source, root, by, prune=prune, is_plan=is_plan, check_waiters=check_waiters)
        for section, step in _SHARED_STEPS.items():
            for entry in run.iterate(root.get_children(section)):
                step(run, entry)
        apply_projects(run)
        apply_train_templates(run)
        run.propose()
        if source.errors:
            raise _build_error(source.errors)
        transaction.set_rollback(is_plan)
    return run


def _build_error(errors: list[Message]) -> DomainError:
    is_denied = all(error.code == NotPermitted.code for error in errors)
    count = "1 error" if len(errors) == 1 else f"{len(errors)} errors"
    shown = f" The first {MAX_REPORTED_ERRORS} are listed." if errors[MAX_REPORTED_ERRORS:] else ""
    return (NotPermitted if is_denied else InvalidInput)(
        f"The configuration has {count}. Nothing was changed.{shown}",
        extra={"problems": [asdict(error) for error in sorted(errors)[:MAX_REPORTED_ERRORS]]},
    )
