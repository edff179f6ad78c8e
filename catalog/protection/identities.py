"""Which changes of author identities could let an approver approve their own work."""

import json
from collections.abc import Iterable

from django.db.models import Q

from catalog.models import (
    ArtifactKind,
    ArtifactVersion,
    Environment,
    IdentityKind,
    Project,
    User,
    UserKind,
)
from catalog.permissions import (
    GlobalPermission,
    Permission,
    get_permitted_environment_ids,
)
from catalog.protection.review import require_second_approver
from catalog.protection.rules import load_rule_source


def review_identity_addition(
    person: User, value: str, *, kind: str = IdentityKind.EMAIL, by: User
) -> None:
    """Require a second person if an approver attributes an author name to another account.

    The name could be the approver's own, which would let them approve their own commits. For any other
    administrator, that already takes two people, unless a pull request review can replace an approval.
    """
    reviewed = []
    if kind == IdentityKind.SCM_LOGIN and by.kind != UserKind.SYSTEM:
        protected = list(Environment.objects.protected().select_related("project"))
        reviewed = load_rule_source().filter_by_code_review(protected)
    if person.pk != by.pk:
        _review_identity(
            by,
            person,
            f"Add an author identity to {'an' if person.is_person else 'a service'} account",
            before={},
            after={"identity": value},
            also_affects=reviewed,
            scope=_build_trainer_scope(person, value) if kind == IdentityKind.MLFLOW else Q(),
        )


def _build_trainer_scope(person: User, name: str) -> Q:
    """Select the environments whose projects have the account as a member, or a version by that name.

    MLflow's client reports any name that it is given, so linking one in advance gains nothing. Other
    registries authenticate their names, which have a prefix.
    """
    if ":" in name:
        return Q()
    versions = ArtifactVersion.objects.filter(
        artifact__kind__in=[ArtifactKind.MODEL, ArtifactKind.PROMPT],
        authors__icontains=json.dumps(name, ensure_ascii=False),
    )
    return Q(project__in=Project.objects.visible_to(person)) | Q(
        project__in=versions.values("artifact__project")
    )


def review_identity_removal(person: User, value: str) -> None:
    """Require a second person if an approver would no longer be recognized as an author."""
    summary = "Remove an author identity from an approver"
    _review_identity(person, person, summary, before={"identity": value}, after={})


def _review_identity(
    approver: User,
    person: User,
    summary: str,
    *,
    before: dict[str, str],
    after: dict[str, str],
    also_affects: Iterable[Environment] = (),
    scope: Q | None = None,
) -> None:
    approves_in = get_permitted_environment_ids(approver, Permission.APPROVE_CHANGE)
    controlled = Environment.objects.protected().filter(scope or Q(), pk__in=approves_in)
    if affected := [*controlled, *also_affects]:
        require_second_approver(
            summary=summary,
            before={person.username: before} if before else {},
            after={person.username: after} if after else {},
            permission=GlobalPermission.MANAGE_USERS,
            environments=affected,
            subjects=[person],
        )
