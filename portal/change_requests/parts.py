"""Load a change request and its related rows with a single SQL query (``detail.sql``)."""

from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

import orjson

from catalog.from_json import made
from catalog.models import Artifact, ArtifactVersion, Environment, Project, Role, User
from catalog.project_permissions import PERMISSIONS_IN_PROJECT, ProjectPermissions, permissions_of
from catalog.statement import rows_of
from catalog.visibility import project_is_visible_sql, visibility_parameters
from deployments.models import Deployment, DeploymentStep
from integrations.forges.models import Repository
from releases.models import (
    Approval,
    ChangeRequest,
    Comment,
    Evidence,
    GateResult,
    Override,
    Policy,
    PolicyVersion,
    Release,
    ReleaseItem,
    Review,
    Statement,
    Waiver,
)
from releases.states import UNDER_WAY

_ACCOUNT: Final = """json_build_object(
    'id', u.id, 'username', u.username, 'first_name', u.first_name, 'last_name', u.last_name,
    'full_name', u.full_name, 'kind', u.kind, 'pseudonym', u.pseudonym, 'is_active', u.is_active
)"""
_STORY: Final = (
    (Path(__file__).parent / "detail.sql")
    .read_text(encoding="utf-8")
    .format(
        account=_ACCOUNT,
        permissions=PERMISSIONS_IN_PROJECT,
        visible=project_is_visible_sql("cr.project_id"),
    )
)
_UNDER_WAY: Final = [str(state) for state in UNDER_WAY]


@dataclass(frozen=True)
class Parts:
    """The result of the query.

    Attributes:
        gates: The current gate results, in policy order.
        approvals: All approvals and rejections, including invalidated ones, oldest first.
        deployment: The latest deployment attempt.
        replaced_by: The number of the request deployed to this environment after this one.
        rolled_back_by: The number of the request that rolls this one back.
        rolls_back: The number of the request that this one rolls back.
        environments: The project's environments in promotion order.
        next_deployed_release_id: The latest release in the next environment, once this request
            is deployed.
        next_request_number: An existing request for this release in the next environment.
        drift: Descriptions of drift in the environment, by artifact name.
        comments: The discussion, oldest first.
        review: The post-incident review of an emergency change.
        quarantine_messages: Content quarantined since the deployment started, with the reasons.
        repositories: The project's connected Git repositories.
        overrides: The request's overrides of calendar restrictions.
        permissions: The viewer's permissions in the project.
        last_event: The ID of the latest audit event, or 0.
    """

    change_request: ChangeRequest
    items: list[ReleaseItem]
    gates: list[GateResult]
    approvals: list[Approval]
    deployment: Deployment | None
    steps: list[DeploymentStep]
    replaced_by: int | None
    taken_back_by: int | None
    takes_back: int | None
    path: list[Environment]
    runs_onward: int | None
    asked_onward: int | None
    barred: list[str]
    astray: dict[str, str]
    comments: list[Comment]
    review: Review | None
    repositories: list[Repository]
    overrides: list[Override]
    permissions: ProjectPermissions
    last_event: int


def read(number: int, user: User) -> Parts | None:
    """Load a change request, or return None if it is not visible to the user."""
    params = {"number": number, "under_way": _UNDER_WAY}
    rows = rows_of(_STORY, visibility_parameters(user) | params)
    return _parts(orjson.loads(rows[0][0]), user) if rows else None


def _parts(data: dict[str, Any], user: User) -> Parts:
    project = made(Project, data["project"])
    environments = [made(Environment, row, project=project) for row in data["path"] or ()]
    request = _request(data, project, environments)
    items = [_item(row, request.release) for row in data["items"] or ()]
    attempt, next_environment_data = data["attempt"] or {}, data["onward"] or {}
    deployment = made(Deployment, attempt["deployment"]) if attempt else None
    return Parts(
        change_request=request,
        items=items,
        gates=[_gate(row, items) for row in data["gates"] or ()],
        approvals=[
            made(Approval, row["approval"], person=made(User, row["person"]))
            for row in data["approvals"] or ()
        ],
        deployment=deployment,
        steps=[made(DeploymentStep, row) for row in attempt.get("steps") or ()],
        replaced_by=attempt.get("replaced_by"),
        taken_back_by=data["taken_back_by"],
        takes_back=data["takes_back"],
        path=environments,
        runs_onward=next_environment_data.get("runs"),
        asked_onward=next_environment_data.get("asked"),
        barred=data["barred"] or [],
        astray=data["astray"] or {},
        comments=[_comment(row, request) for row in data["comments"] or ()],
        review=_review(data["review"]) if data["review"] else None,
        repositories=[made(Repository, row) for row in data["repositories"] or ()],
        overrides=[
            made(Override, row["override"], given_by=made(User, row["person"]))
            for row in data["overrides"] or ()
        ],
        permissions=permissions_of(data["permissions"], user),
        last_event=data["last_event"] or 0,
    )


def _request(
    data: dict[str, Any], project: Project, environments: list[Environment]
) -> ChangeRequest:
    row = data["change_request"]
    creator = made(User, data["sealed_by"])
    version = data["policy_version"]
    return made(
        ChangeRequest,
        row,
        project=project,
        environment=next(
            environment for environment in environments if environment.pk == row["environment_id"]
        ),
        release=made(Release, data["release"], project=project, sealed_by=creator),
        requested_by=made(User, data["requested_by"]),
        statement=made(Statement, data["statement"]) if data["statement"] else None,
        policy_version=made(PolicyVersion, version, policy=made(Policy, data["policy"]))
        if version
        else None,
    )


def _comment(data: dict[str, Any], request: ChangeRequest) -> Comment:
    return made(
        Comment,
        data["comment"],
        change_request=request,
        written_by=made(User, data["written_by"]),
        person=made(User, data["person"]) if data["person"] else None,
        role=made(Role, data["role"]) if data["role"] else None,
    )


def _review(data: dict[str, Any]) -> Review:
    users = {name: made(User, data[name]) for name in ("owner", "reviewed_by") if data[name]}
    return made(Review, data["review"], **users)


def _item(data: dict[str, Any], release: Release) -> ReleaseItem:
    artifact = made(Artifact, data["artifact"], project=release.project)
    version = made(ArtifactVersion, data["version"], artifact=artifact)
    return made(ReleaseItem, data["item"], release=release, artifact_version=version)


def _gate(data: dict[str, Any], items: list[ReleaseItem]) -> GateResult:
    result = made(GateResult, data["gate"])
    result.evidence = made(Evidence, data["evidence"]) if data["evidence"] else None
    result.uploader_names = data["uploader_names"]
    if data["waiver"]:
        result.waiver = made(Waiver, data["waiver"], waived_by=made(User, data["waived_by"]))
    item = next((candidate for candidate in items if candidate.pk == result.item_id), None)
    if item is not None:
        result.item = item
    return result
