"""Plan or apply configuration files, without keeping other work waiting for their locks.

A plan makes the changes too, and rolls each project back before the next one. An apply is one
transaction. If other work waits for it, it starts again, with one transaction per project.
"""

from collections import deque
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import asdict
from datetime import timedelta
from typing import Final
from uuid import UUID

from django.db import connection, transaction

from catalog.errors import DomainError, InvalidInput, NotPermitted, Unavailable
from catalog.models import User
from catalog.protection.proposal_context import dry_run, review_together
from portal.configuration.run import Run
from portal.configuration.schema import Entry, read_entries
from portal.configuration.source import Message, Source
from portal.configuration.steps.policies import apply_policy
from portal.configuration.steps.projects import apply_project, apply_projects, load_states
from portal.configuration.steps.shared import apply_cluster, apply_role, apply_team
from portal.configuration.steps.train_templates import apply_train_templates, get_named_projects
from releases.changes.lock_waiters import abort_for_waiters, must_give_way

MAX_REPORTED_ERRORS: Final = 200
MAX_DELAY_AT_ONCE: Final = timedelta(seconds=0.5)
"""How long an apply keeps other work waiting before it changes to one transaction per project."""

_INTERRUPTED: Final = "A deployment, sign-in or other change needed an object in these files."
_UNCHANGED: Final = "Nothing was changed."
_PARTLY_CHANGED: Final = "Some changes may have been applied. Run plan to see the rest."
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
        InvalidInput: there are other errors.
        Unavailable: other work needed one of the locks.
    """
    source = Source()
    for file in files:
        source.add_file(file["name"], file["content"])
    root = read_entries(source)
    if not source.is_readable or len(source.errors) > MAX_REPORTED_ERRORS:
        raise _build_error(source.errors, _UNCHANGED)

    def start(review: UUID) -> Run:
        return Run(source.copy(), root, by, prune=prune, is_plan=False, review=review)

    def make_plan() -> Run:
        with dry_run():
            return _plan(Run(source.copy(), root, by, prune=prune, is_plan=True))

    if is_plan:
        return make_plan()
    with review_together() as review:
        with suppress(Unavailable):
            return _apply_at_once(start(review))
        _end_request_transaction()
        plan = make_plan()
        _end_request_transaction()
        return _apply_in_steps(start(review), plan)


def _apply_at_once(run: Run) -> Run:
    with _transaction(run, _UNCHANGED, max_delay=MAX_DELAY_AT_ONCE):
        _apply_shared(run)
        apply_projects(run, run.root.get_children("projects"))
        apply_train_templates(run)
        run.propose()
        _check_errors(run, _UNCHANGED)
    return run


def _apply_in_steps(run: Run, plan: Run) -> Run:
    """Apply what a plan without errors would change, and commit after each object."""
    for section, step in _SHARED_STEPS.items():
        for entry in plan.get_changed_entries(section):
            with _step(run):
                step(run, entry)
    for entry in plan.get_changed_entries("projects"):
        with _step(run):
            count = len(run.proposals)
            apply_projects(run, [entry])
            run.propose(skip=count)
    with _step(run):
        apply_train_templates(run)
        run.propose()
    run.warnings = plan.warnings
    return run


def _plan(run: Run) -> Run:
    """Plan the projects in as many transactions as waiting work requires."""
    remaining, is_first = deque(run.root.get_children("projects")), True
    while True:
        with _transaction(run, _UNCHANGED):
            # Projects can depend on changes to shared objects, so those are kept or repeated.
            shared = run if is_first else run.repeat()
            _apply_shared(shared)
            if _plan_projects(run, remaining, holds_locks=bool(shared.changes)):
                apply_projects(run.repeat(), _get_template_dependencies(run))
                apply_train_templates(run)
                run.propose()
                _check_errors(run, _UNCHANGED)
                return run
        _end_request_transaction()
        is_first = False


def _plan_projects(run: Run, remaining: deque[Entry], *, holds_locks: bool) -> bool:
    """Plan and roll back one project at a time. Return False if other work waits for the transaction.

    Rolling back to the savepoint releases the locks, but does not wake those who already wait.
    """
    savepoint = transaction.savepoint_create()
    if run.proposals:
        run.propose()
        transaction.savepoint_rollback(savepoint)
    states = load_states(run, remaining)
    while remaining:
        entry, count = remaining.popleft(), len(run.changes)
        apply_project(run, entry, states.get(entry["slug"]))
        if has_changes := len(run.changes) > count:
            run.propose()
            transaction.savepoint_rollback(savepoint)
        if (has_changes or holds_locks) and must_give_way(timedelta()):
            return False
    return True


def _apply_shared(run: Run) -> None:
    for section, step in _SHARED_STEPS.items():
        for entry in run.iterate(run.root.get_children(section)):
            step(run, entry)


def _get_template_dependencies(run: Run) -> list[Entry]:
    """Return the projects that train templates name, and whose environments the run changes."""
    named = get_named_projects(run)
    changed = run.get_changed_entries("projects", types={"project", "environment"})
    return [entry for entry in changed if entry["slug"] in named]


@contextmanager
def _transaction(run: Run, outcome: str, *, max_delay: timedelta | None = None) -> Iterator[None]:
    # Without the queue, two pipelines could both find an object missing, or deadlock on their projects.
    queue, message = "" if run.is_plan else "configuration", f"{_INTERRUPTED} {outcome} Try again."
    with (
        transaction.atomic(),
        abort_for_waiters(message, max_delay=max_delay, queue=queue) as check,
    ):
        run.check_waiters = check
        yield
        transaction.set_rollback(run.is_plan)


@contextmanager
def _step(run: Run) -> Iterator[None]:
    with _transaction(run, _PARTLY_CHANGED):
        yield
        _check_errors(run, _PARTLY_CHANGED)
    _end_request_transaction()


def _end_request_transaction() -> None:
    """With an idempotency key, the request is one transaction. Repeating an apply is harmless."""
    if not connection.in_atomic_block and not transaction.get_autocommit():
        transaction.commit()
        transaction.set_autocommit(True)  # Runs the on_commit callbacks.
        transaction.set_autocommit(False)


def _check_errors(run: Run, outcome: str) -> None:
    if run.source.errors:
        raise _build_error(run.source.errors, outcome)


def _build_error(errors: list[Message], outcome: str) -> DomainError:
    is_denied = all(error.code == NotPermitted.code for error in errors)
    count = "1 error" if len(errors) == 1 else f"{len(errors)} errors"
    shown = f" The first {MAX_REPORTED_ERRORS} are listed." if errors[MAX_REPORTED_ERRORS:] else ""
    return (NotPermitted if is_denied else InvalidInput)(
        f"The configuration has {count}. {outcome}{shown}",
        extra={"problems": [asdict(error) for error in sorted(errors)[:MAX_REPORTED_ERRORS]]},
    )
