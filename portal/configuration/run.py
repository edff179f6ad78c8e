"""One pass over a configuration file: calls actions, and collects their outcomes."""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, Literal
from uuid import UUID

from django.db import transaction
from django.db.models import Max, Model, QuerySet

from audit.errors import InvalidAuditEvent
from catalog.errors import DomainError
from catalog.models import ConfigChange, User
from catalog.protection.diff import build_diff
from catalog.protection.errors import ApprovalRequired
from catalog.protection.last_reviewer import LastReviewerCheck
from catalog.protection.proposal_context import discard_proposals
from common.db.nesting import call_nested
from portal.configuration.credentials import redact
from portal.configuration.schema import Entry
from portal.configuration.source import Message, Path, Source


@dataclass
class Change:
    """A difference between the file and the database.

    Attributes:
        status: ``immediate``; ``needs_approval`` from a second person; or ``deferred`` to a later
            run, for the reason in ``note``.
        config_change: the proposal, if it exists after the run.
    """

    action: Literal["create", "update", "remove"]
    type: str
    name: str
    path: Path
    before: Mapping[str, Any] = field(default_factory=dict)
    after: Mapping[str, Any] = field(default_factory=dict)
    status: Literal["immediate", "needs_approval", "deferred"] = "immediate"
    note: str = ""
    config_change: ConfigChange | None = None

    @property
    def may_remove_reviewer(self) -> bool:
        """Whether a protected environment could be left without a second reviewer."""
        is_access = self.type.startswith(("membership", "role", "team"))
        return (is_access and self.action != "create") or bool(self.after.get("protected"))

    @property
    def diff(self) -> list[dict[str, str | None]]:
        """The fields that change, without credentials."""
        old, new = (
            {row["field"]: row["after"] for row in build_diff({}, redact(dict(values)))}
            for values in (self.before, self.after)
        )
        return [
            {"field": row["field"], "before": old.get(row["field"]), "after": new.get(row["field"])}
            for row in build_diff(self.before, self.after)
            if row["before"] != row["after"]
        ]


@dataclass
class Run:
    """The state of a plan or apply. It runs inside a transaction that its caller may roll back."""

    source: Source
    root: Entry
    user: User
    prune: bool
    is_plan: bool
    review: UUID | None = None
    check_waiters: Callable[[], None] = field(default=lambda: None)
    changes: list[Change] = field(default_factory=list)
    warnings: list[Message] = field(default_factory=list)
    proposals: list[tuple[Change, Callable[[], object]]] = field(default_factory=list)

    def repeat(self) -> Run:
        """Return a run that makes changes again after a rollback, without reporting them twice."""
        return replace(self, source=self.source.copy(), changes=[], warnings=[], proposals=[])

    def get_changed_entries(self, section: str, *, types: Collection[str] = ()) -> list[Entry]:
        """Return the entries of a top-level section that have changes, optionally of given types."""
        paths = {
            change.path[:length]
            for change in self.changes
            if not types or change.type in types
            for length in range(len(change.path) + 1)
        }
        return [entry for entry in self.root.get_children(section) if entry.path in paths]

    def iterate[T](self, items: Iterable[T]) -> Iterator[T]:
        """Yield the items. Once the run holds locks, it checks for waiters before each."""
        for item in items:
            if self.changes:
                self.check_waiters()
            yield item

    def perform[T](self, change: Change, action: Callable[[], T]) -> T | None:
        """Call the action, and return its result unless it was rejected or needs a second person."""
        self.check_waiters()
        check = LastReviewerCheck(self.user) if change.may_remove_reviewer else None
        try:
            # ``propose`` makes the proposal at the end.
            with transaction.atomic(), discard_proposals():
                result = call_nested(action)
        except ApprovalRequired:
            change.status = "needs_approval"
            self.proposals.append((change, action))
            self.changes.append(change)
        except (DomainError, InvalidAuditEvent) as error:
            self._reject(change, error)
        else:
            self.changes.append(change)
            if check and (warning := check.get_warning()):
                self.warn(change.path, warning)
            return result
        return None

    def propose(self, *, skip: int = 0) -> None:
        """Store the changes that need a second person, except for the first ``skip``.

        A proposal is bound to the state that it starts from. Made any earlier, the rest of the
        file could outdate it, and the next run would propose it again.
        """
        proposals, self.proposals = self.proposals[skip:], self.proposals[:skip]
        if not proposals or self.source.errors:
            return
        newest = ConfigChange.objects.aggregate(newest=Max("pk"))["newest"] or 0
        for change, action in self.iterate(proposals):
            try:
                call_nested(action)
            except ApprovalRequired as required:
                if not required.config_change.pk:  # a plan stores nothing
                    continue
                change.config_change = required.config_change
                if required.config_change.pk <= newest:
                    change.note = "Already proposed."
                change.note = f"{change.note} {required.advice}".strip()
            except DomainError as error:
                self._reject(change, error)
            else:
                change.status = "immediate"

    def find_reviews(self) -> list[UUID]:
        """Return the reviews that the run waits for, including those of earlier runs."""
        reviews = [row.config_change.review for row in self.changes if row.config_change]
        if (
            self.review
            and self.changes
            and ConfigChange.objects.filter(review=self.review).exists()
        ):
            reviews.append(self.review)
        return list(dict.fromkeys(filter(None, reviews)))

    def defer(self, change: Change, reason: str) -> None:
        """Report a change that cannot be made in this run."""
        change.status, change.note = "deferred", reason
        self.changes.append(change)

    def warn(self, path: Path, message: str) -> None:
        self.warnings.append(self.source.build_message(path, message, "warning"))

    def should_remove(self, path: Path, label: str) -> bool:
        """Return whether to remove an object that the list at the path omits. If not, warn."""
        if not self.prune:
            self.warn(path, f"{label} is not in the file. It is kept unless you use --prune.")
        # An entry with an error may be the one that seems to be missing.
        return self.prune and not self.source.has_errors_in(path)

    def require_unchanged(self, entry: Entry, label: str, stored: Mapping[str, Any]) -> None:
        """Reject new values for fields that no action can change."""
        for key, value in entry.pick(*stored).items():
            if _differs(value, stored[key]):
                self.source.reject(
                    (*entry.path, key),
                    f"The {key} of {label} cannot be changed. Use {redact(stored[key])!r}.",
                )

    def can_create(self, entry: Entry) -> bool:
        """Return whether the entry has the keys that a new object needs. If not, reject it."""
        for key in entry.omitted:
            self.source.reject((*entry.path, key), f"The key {key} is required.")
        return not entry.omitted

    def skip_deactivated(self, path: Path, user: User) -> bool:
        """Return whether to skip the user's entry. People leave without editing the file."""
        if not user.is_active:
            self.warn(path, f"The account {user.username} is deactivated, and is skipped.")
        return not user.is_active

    def find[ModelT: Model](
        self, rows: QuerySet[ModelT], key: str, name: str, path: Path
    ) -> ModelT | None:
        """Return the shared object that a value refers to, or record that there is none."""
        row = rows.filter(**{key: name}).first()
        if row is None:
            section = str(rows.model._meta.verbose_name_plural)
            message = (
                f"No {rows.model._meta.verbose_name} is named {name!r}. Add it under {section}."
            )
            self.reject_reference(path, message, self.root.children.get(section, []), key, name)
        return row

    def reject_reference(
        self, path: Path, message: str, declared: list[Entry], key: str, name: object
    ) -> None:
        """Reject a reference, unless it leads to an entry that has an error of its own."""
        if not (self.source.errors and any(entry.values.get(key) == name for entry in declared)):
            self.source.reject(path, message)

    def _reject(self, change: Change, error: DomainError | InvalidAuditEvent) -> None:
        fields = getattr(error, "fields", None)
        for key, messages in (fields or {}).items():
            self.source.reject((*change.path, key), " ".join(messages), error.code)
        if not fields:
            message = f"Cannot {change.action} the {change.type} {change.name}. {error.message}"
            self.source.errors.append(self.source.build_message(change.path, message, error.code))


def find_differences(stored: Mapping[str, Any], entry: Entry) -> dict[str, Any]:
    """Return the values that the entry sets and that differ, ignoring surrounding whitespace."""
    return {
        key: value for key, value in entry.pick(*stored).items() if _differs(value, stored[key])
    }


def _differs(value: Any, stored: Any) -> bool:
    if isinstance(stored, str):
        stored = stored.strip()
    return value not in (stored, redact(stored))
