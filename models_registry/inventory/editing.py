"""Validate and store changes to inventory records, for the actions that edit one or many."""

import re
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any, Final

from django.utils import timezone

from audit.recording.record import record
from catalog.db.validation import (
    FieldErrors,
    collect_field_errors,
    format_field_changes,
    raise_if_errors,
    reject_duplicates,
)
from catalog.errors import InvalidInput
from catalog.models import Project, User
from catalog.permissions import Permission, has_permission
from catalog.protection.reviewers import find_authors
from catalog.workers.enqueue import RECHECK_PROJECT_TASK, REEVALUATE_PROJECT_TASK, enqueue_task
from models_registry.inventory.audit_events import InventoryEvent
from models_registry.inventory.hooks import VALIDATOR_RULES
from models_registry.inventory.models import InventoryModel, Lifecycle
from models_registry.inventory.names import DEPENDENCY_SEPARATOR, NameIndex
from models_registry.inventory.tiers import MODEL_KINDS, is_lower

MAX_DEPENDENCIES: Final = 100
PERSON_FIELDS: Final = ("owner", "validator")
_TEXT_FIELDS: Final = ("purpose", "vendor", "risk_tier", "lifecycle")
_POLICY_INPUTS: Final = ("risk_tier", "lifecycle")
FIELDS: Final = (*PERSON_FIELDS, *_TEXT_FIELDS, "dependencies")


def find_person(field_name: str, username: str | None) -> User | None:
    """Return the user with that username, or None for an empty one."""
    if not username:
        return None
    if person := User.objects.filter(username__iexact=username).first():
        return person
    raise InvalidInput.for_field(field_name, _describe_unsuitable(username))


def _describe_unsuitable(username: str) -> str:
    # The same for unknown users and those of other projects, so that it reveals neither.
    return f"{username!r:.80} is not the username of an active person with a role in the project."


@dataclass
class RecordChange:
    """A validated change that has not been stored. ``changed`` is ``{field: [before, after]}``."""

    row: InventoryModel
    changed: dict[str, list[Any]] = field(default_factory=dict)
    is_new: bool = False
    hands_over: bool = False
    """The editor replaces themselves or their principal as the owner, and could then validate it."""
    needs_validator_review: bool = False
    """The editor replaces the validator of their own change, and no approver would see that."""

    @property
    def replaces_validator(self) -> bool:
        return bool(self.row.artifact_id and self.changed.get("validator", [None])[0])

    @property
    def lowers_tier(self) -> bool:
        tiers = self.changed.get("risk_tier")
        return bool(tiers and tiers[0] and is_lower(tiers[1], tiers[0]))

    @property
    def reinstates(self) -> bool:
        return bool(self.changed.get("lifecycle", [""])[0] == Lifecycle.RETIRED)

    @property
    def reviewed_field(self) -> str:
        """The first field whose change needs a second person, or an empty string."""
        fields = {
            "risk_tier": self.lowers_tier,
            "lifecycle": self.reinstates,
            "owner": self.hands_over,
            "validator": self.needs_validator_review,
        }
        return next((name for name, is_reviewed in fields.items() if is_reviewed), "")


class InventoryEditor:
    """Edits the records of one project, which the caller has locked."""

    def __init__(self, project: Project, names: Collection[str], *, by: User) -> None:
        """Lock and load the records with these names, which must include their new dependencies."""
        self._project, self._by = project, by
        stored = project.inventory_models.values_list(
            "name", "merged_into__name", "artifact__name", "artifact__registry_name"
        )
        self.names = NameIndex(
            (name for name, merged_into, *_ in stored if not merged_into),
            {alias: row[1] or row[0] for row in stored for alias in row if alias},
        )
        names = {spelling for name in names for spelling in self.names.find(name)}
        rows = (
            project.inventory_models.filter(name__in=names)
            .select_for_update(of=("self",), no_key=True)
            .select_related(*PERSON_FIELDS)
            .prefetch_related("dependencies")
        )
        self.records = {row.name: row for row in rows.order_by("pk")}
        unlinked = project.artifacts.filter(inventory_model=None, name__in=names)
        self._artifacts = {artifact.name: artifact for artifact in unlinked}
        self._members: dict[int, bool] = {}

    def plan(
        self, name: str, values: Mapping[str, Any], *, added: Collection[str] = ()
    ) -> RecordChange:
        """Validate the values for a new or existing record. Absent fields are unchanged.

        Args:
            added: the names of other records that are saved at the same time.

        Raises:
            InvalidInput: with the errors of all invalid fields.
        """
        name = self.names.resolve(name)
        row = self.records.get(name) or self._build_record(name)
        change = RecordChange(row, is_new=row.pk is None)
        for key in (*PERSON_FIELDS, *_TEXT_FIELDS):
            value = values.get(key, getattr(row, key))
            if isinstance(value, str):
                value = re.sub(r"\r\n?", "\n", value).strip()
            if getattr(row, key) not in (value, values.get(key, getattr(row, key))):
                change.changed[key] = [getattr(row, key), value]
                setattr(row, key, value)
        former_owner = change.changed.get("owner", [None])[0]
        change.hands_over = former_owner is not None and former_owner.pk in self._authors
        if change.replaces_validator:
            rules = VALIDATOR_RULES.load()
            change.needs_validator_review = rules.needs_validator_review(row, by=self._by)
        checked = [key for key in _TEXT_FIELDS if key in change.changed]
        errors = collect_field_errors(row, *checked) | self._check_people(change)
        if not row.risk_tier or "risk_tier" in errors:
            errors["risk_tier"] = ["Choose a risk tier: low, medium, high or critical."]
        if "dependencies" in values:
            names = {self.names.resolve(other, "dependencies") for other in values["dependencies"]}
            errors |= self._plan_dependencies(change, sorted(names), added)
        raise_if_errors(errors)
        return change

    @cached_property
    def _authors(self) -> set[int]:
        return find_authors(self._by)

    def _build_record(self, name: str) -> InventoryModel:
        row = InventoryModel(project=self._project, name=name)
        raise_if_errors(collect_field_errors(row, "name"))
        if DEPENDENCY_SEPARATOR in name:
            raise InvalidInput.for_field("name", "A name cannot contain |.")
        if hidden := next((char for char in name if not char.isprintable()), None):
            message = f"The name contains the invisible character U+{ord(hidden):04X}. Remove it."
            raise InvalidInput.for_field("name", message)
        if artifact := self._artifacts.get(name):
            if artifact.kind not in MODEL_KINDS:
                raise InvalidInput.for_field(
                    "name", f"{name} is an artifact of the kind {artifact.kind}. Use another name."
                )
            row.artifact, row.risk_tier = artifact, self._project.risk_tier
        return row

    def _check_people(self, change: RecordChange) -> FieldErrors:
        row, errors = change.row, {}
        for key in change.changed.keys() & PERSON_FIELDS:
            if row.owner_id is not None and row.owner_id == row.validator_id:
                errors[key] = ["The owner and the validator must be different people."]
            if (person := getattr(row, key)) and not self._is_member(person):
                errors[key] = [_describe_unsuitable(person.username)]
        return errors

    def _is_member(self, person: User) -> bool:
        if person.pk not in self._members:
            self._members[person.pk] = person.is_person and has_permission(
                person, Permission.VIEW_PROJECT, self._project
            )
        return self._members[person.pk]

    def _plan_dependencies(
        self, change: RecordChange, names: list[str], added: Collection[str]
    ) -> FieldErrors:
        row = change.row
        if len(names) > MAX_DEPENDENCIES:
            return {"dependencies": [f"List at most {MAX_DEPENDENCIES} models."]}
        if row.name in names:
            return {"dependencies": ["A model cannot depend on itself."]}
        if unknown := [name for name in names if name not in self.records and name not in added]:
            message = (
                f"{unknown[0]!r:.80} is not in the inventory of {self._project.slug}. Add it first."
            )
            return {"dependencies": [message]}
        before = [] if change.is_new else sorted(other.name for other in row.dependencies.all())
        if names != before:
            change.changed["dependencies"] = [before, names]
        return {}

    def save(self, changes: Collection[RecordChange]) -> None:
        """Store the changes with their audit events, and evaluate what depends on them again."""
        changes = [change for change in changes if change.changed or change.is_new]
        for change in changes:
            _set_derived_fields(change)
            if not change.is_new:
                change.row.save()
        new = [change.row for change in changes if change.is_new]
        with reject_duplicates("name", "A model of this name was just registered. Try again."):
            InventoryModel.objects.bulk_create(new, batch_size=1000)
        self.records |= {row.name: row for row in new}
        for change in changes:
            if "dependencies" in change.changed:
                names = change.changed["dependencies"][1]
                change.row.dependencies.set(self.records[name] for name in names)
            change.row.project = self._project
            if change.replaces_validator and not change.reviewed_field:
                VALIDATOR_RULES.load().record_validator_change(change.row, by=self._by)
            _record_event(change, self._by)
        if any(
            (c.row.artifact_id and c.changed.keys() & {*_POLICY_INPUTS, "owner"})
            or c.replaces_validator
            for c in changes
        ):
            enqueue_task(REEVALUATE_PROJECT_TASK, self._project.pk)
            enqueue_task(RECHECK_PROJECT_TASK, self._project.pk)


def _set_derived_fields(change: RecordChange) -> None:
    row = change.row
    row.edited_at = timezone.now()
    if (tiers := change.changed.get("risk_tier")) and tiers[0]:
        row.risk_tier = tiers[0]
        row.set_risk_tier(tiers[1])
    if "lifecycle" in change.changed:
        row.retired_at = row.edited_at if row.is_retired else None


def _record_event(change: RecordChange, by: User) -> None:
    """Free text stays out of the hashed entry, and people appear by pseudonym."""
    row, changed = change.row, change.changed
    data: dict[str, Any] = {
        key: getattr(getattr(row, key), "pseudonym", None) for key in PERSON_FIELDS
    }
    data |= {"risk_tier": str(row.risk_tier), "lifecycle": str(row.lifecycle)}
    if "dependencies" in changed:
        data["dependencies"] = changed["dependencies"][1]
    if change.is_new:
        record(InventoryEvent.ADDED, subject=row, by=by, **data)
        return
    what = [
        format_field_changes({key: values}) if key in _POLICY_INPUTS else key
        for key, values in changed.items()
    ]
    record(InventoryEvent.CHANGED, subject=row, by=by, what=", ".join(what), **data)
