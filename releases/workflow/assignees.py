"""The people for whom a change request waits, other than its approvers. Their inboxes list it."""

from collections.abc import Collection, Mapping
from functools import cache
from typing import Any, Final

from django.db.models import Q

from catalog.access.involvement import Involvement
from catalog.models import (
    EnvironmentUserObjectPermission,
    ProjectUserObjectPermission,
    User,
    UserKind,
)
from catalog.permissions import Permission
from models_registry.inventory.models import InventoryModel
from releases.approvals.duties.involvement import get_model_involvement
from releases.evaluation.result import ChangeRequestEvaluation
from releases.models import ChangeKind, ModelCard
from releases.reasons import Actor, Blocker, Effect, Notice, Reason, Risk, Wait
from releases.reasons.codes.approval_needs import AWAITED_DECISIONS
from releases.reasons.explanation import select_causes, select_stops
from releases.reasons.stored import get_reasons
from releases.validation.card_reviews import get_card_involvement

PERMISSIONS: Final[Mapping[str, Permission]] = {
    Blocker.TOO_FEW_APPROVERS: Permission.MANAGE_MEMBERS,
    Blocker.UNKNOWN_AUTHOR: Permission.MANAGE_MEMBERS,
    Notice.ABSENT_APPROVERS: Permission.MANAGE_MEMBERS,
    Blocker.NO_POLICY: Permission.ACTIVATE_POLICY,
    Blocker.IMPORT_WITHOUT_APPROVER: Permission.ACTIVATE_POLICY,
    Wait.LOCKED: Permission.DEPLOY,
    Actor.PROJECT_MANAGER: Permission.MANAGE_PROJECT,
    Actor.REQUESTER: Permission.CREATE_RELEASE,
    Actor.AUTHOR: Permission.CREATE_RELEASE,
    Actor.CALENDAR_MANAGER: Permission.MANAGE_CALENDAR,
    Actor.APPROVER: Permission.APPROVE_CHANGE,
    Actor.DEPLOYER: Permission.DEPLOY,
}
"""What the next step needs, by reason code or else by actor."""

WAITS_FOR_TIME: Final = frozenset({Wait.SCHEDULED_TIME, Wait.FREEZE, Wait.CLOSED_WINDOW})
HAS_OWN_SECTION: Final = frozenset(
    {
        *AWAITED_DECISIONS,
        Wait.PINNED,
        Wait.OVERDUE_REVIEW,
        Wait.RELEASE_TRAIN,
        Risk.UNCONFIRMED_CREDENTIAL,
    }
)


def find_assignees(evaluation: ChangeRequestEvaluation) -> dict[str, dict[str, Any]]:
    """Return the value of ``ChangeRequest.assignees``, once the request has its new state."""
    request = evaluation.context.change_request
    reasons = get_reasons(request)
    waiting = select_stops(request.state, reasons)
    waiting += [
        row for row in select_causes(request.state, reasons) if row.code == Notice.ABSENT_APPROVERS
    ]
    finder = AssigneeFinder(evaluation)
    return {
        str(pk): get_task_key(reason) for reason in reversed(waiting) for pk in finder.find(reason)
    }


def get_task_key(reason: Reason) -> dict[str, Any]:
    """Identify a reason among those of its request."""
    return {
        "code": reason.code,
        "gate": reason.params.get("gate"),
        "artifact_version": reason.params.get("artifact_version"),
    }


class AssigneeFinder:
    """Finds the people who can take the next step of a request's reasons."""

    def __init__(self, evaluation: ChangeRequestEvaluation) -> None:
        self._context, self._contributors = evaluation.context, evaluation.count.contributors
        self._get_holders = cache(self._load_holders)

    def find(self, reason: Reason) -> Collection[int]:
        """If nobody in the project can act, the task goes to those who can add someone."""
        is_urgent = self._context.change_request.kind != ChangeKind.PROMOTION
        can_wait = {Wait.SCHEDULED_TIME} if is_urgent else WAITS_FOR_TIME
        if not reason.who or reason.code in {*can_wait, *HAS_OWN_SECTION}:
            return ()
        if reason.who == Actor.ADMINISTRATOR:
            return self._get_holders(None)
        is_for_contributors = reason.who in {Actor.REQUESTER, Actor.AUTHOR}
        if is_for_contributors and (people := self._get_active_contributors()):
            # They see their blocked requests without a task.
            return () if reason.effect == Effect.BLOCK else people
        permission = PERMISSIONS.get(reason.code) or PERMISSIONS.get(reason.who)
        people = self._get_holders(permission) if permission else self._find_for_model(reason)
        return people or self._get_holders(Permission.MANAGE_MEMBERS) or self._get_holders(None)

    def _get_active_contributors(self) -> set[int]:
        return {
            pk
            for pk, user in self._context.people.get_people(self._contributors).items()
            if user.is_active
        }

    def _find_for_model(self, reason: Reason) -> set[int]:
        """Those who can also waive a gate, such as validators and risk officers, are asked first."""
        [version] = (
            row for row in self._context.versions if row.pk == reason.params["artifact_version"]
        )
        record = (
            InventoryModel.objects.filter(artifact=version.artifact_id).first() or InventoryModel()
        )
        if reason.who == Actor.MODEL_OWNER:
            owners = self._add_delegates(record.owner_id) & self._get_holders(
                Permission.VIEW_PROJECT
            )
            return owners or self._get_active_contributors()
        editors = self._get_holders(Permission.EDIT_MODEL_CARD)
        card = ModelCard.objects.filter(artifact_version=version).first()
        if reason.who == Actor.CARD_AUTHOR:
            owners = self._add_delegates((card and card.owner_id) or record.owner_id)
            return editors & owners or editors.intersection(self._contributors) or editors
        if card and reason.who == Actor.CARD_REVIEWER:
            people, involvement = editors, get_card_involvement(card)
        else:
            people = self._get_holders(Permission.APPROVE_CHANGE)
            people = (
                people & self._add_delegates(record.validator_id) if record.validator_id else people
            )
            involvement = get_model_involvement(version).including(
                record.owner_ids, "own the model"
            )
        people = {pk for pk in people if not involvement.reason(pk, self._context.at)}
        return people & editors & self._get_holders(Permission.WAIVE_GATE) or people

    def _add_delegates(self, user_id: int | None) -> set[int]:
        delegations = self._context.people.involvement.delegations
        involvement = Involvement({user_id: "are responsible"} if user_id else {}, delegations)
        return set(involvement.get_involved(self._context.at))

    def _load_holders(self, permission: Permission | None) -> set[int]:
        """Return the people with the permission here or, for None, the administrators."""
        has_it = Q(is_superuser=True)
        if permission:
            name, context = permission.codename, self._context
            in_project = ProjectUserObjectPermission.objects.with_permission(name).filter(
                content_object=context.project
            )
            in_environment = EnvironmentUserObjectPermission.objects.with_permission(name).filter(
                content_object=context.environment
            )
            has_it = Q(pk__in=in_project.values("user").union(in_environment.values("user")))
        return set(
            User.objects.filter(has_it, is_active=True, kind=UserKind.PERSON).values_list(
                "pk", flat=True
            )
        )
