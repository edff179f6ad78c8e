"""A change request with all that belongs to it, read by one hand-written statement (``story.sql``)."""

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
    (Path(__file__).parent / "story.sql")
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
    """What the statement answered.

    Attributes:
        gates: the present outcomes, in the order of the policy.
        approvals: every signature, also those that no longer count; oldest first.
        deployment: the last attempt to carry it out, and its steps.
        replaced_by: the change request that was carried out here after this one, if one was.
        taken_back_by: the rollback of this one, if one was asked for.
        takes_back: the change request whose rollback this is, if it is one.
        path: the project's environments in the order of promotion.
        runs_onward: the release that was put last on the next environment there, if it is deployed here.
        asked_onward: the change request that asks for this release there already.
        astray: of what runs there otherwise than approved, by artifact, how it does.
        comments: what people said to each other, oldest first.
        review: what an emergency change owes afterwards.
        barred: what of it was found to be bad since it began, each with the reason.
        repositories: of the project, whose forges are asked what a change brings.
        overrides: who let it through what the calendar held against it.
        permissions: what the reader may do in the project.
        last_event: the newest event's id; 0 when nothing was recorded.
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


def read(number: int, reader: User) -> Parts | None:
    """Return a change request that the reader may see."""
    asked = {"number": number, "under_way": _UNDER_WAY}
    rows = rows_of(_STORY, visibility_parameters(reader) | asked)
    return _parts(orjson.loads(rows[0][0]), reader) if rows else None


def _parts(stored: dict[str, Any], reader: User) -> Parts:
    project = made(Project, stored["project"])
    path = [made(Environment, each, project=project) for each in stored["path"] or ()]
    request = _request(stored, project, path)
    items = [_item(each, request.release) for each in stored["items"] or ()]
    attempt, onward = stored["attempt"] or {}, stored["onward"] or {}
    deployment = made(Deployment, attempt["deployment"]) if attempt else None
    return Parts(
        change_request=request,
        items=items,
        gates=[_gate(each, items) for each in stored["gates"] or ()],
        approvals=[
            made(Approval, each["approval"], person=made(User, each["person"]))
            for each in stored["approvals"] or ()
        ],
        deployment=deployment,
        steps=[made(DeploymentStep, each) for each in attempt.get("steps") or ()],
        replaced_by=attempt.get("replaced_by"),
        taken_back_by=stored["taken_back_by"],
        takes_back=stored["takes_back"],
        path=path,
        runs_onward=onward.get("runs"),
        asked_onward=onward.get("asked"),
        barred=stored["barred"] or [],
        astray=stored["astray"] or {},
        comments=[_comment(each, request) for each in stored["comments"] or ()],
        review=_review(stored["review"]) if stored["review"] else None,
        repositories=[made(Repository, each) for each in stored["repositories"] or ()],
        overrides=[
            made(Override, each["override"], given_by=made(User, each["person"]))
            for each in stored["overrides"] or ()
        ],
        permissions=permissions_of(stored["permissions"], reader),
        last_event=stored["last_event"] or 0,
    )


def _request(stored: dict[str, Any], project: Project, path: list[Environment]) -> ChangeRequest:
    row = stored["change_request"]
    sealed_by = made(User, stored["sealed_by"])
    version = stored["policy_version"]
    return made(
        ChangeRequest,
        row,
        project=project,
        environment=next(each for each in path if each.pk == row["environment_id"]),
        release=made(Release, stored["release"], project=project, sealed_by=sealed_by),
        requested_by=made(User, stored["requested_by"]),
        statement=made(Statement, stored["statement"]) if stored["statement"] else None,
        policy_version=made(PolicyVersion, version, policy=made(Policy, stored["policy"]))
        if version
        else None,
    )


def _comment(stored: dict[str, Any], request: ChangeRequest) -> Comment:
    return made(
        Comment,
        stored["comment"],
        change_request=request,
        written_by=made(User, stored["written_by"]),
        person=made(User, stored["person"]) if stored["person"] else None,
        role=made(Role, stored["role"]) if stored["role"] else None,
    )


def _review(stored: dict[str, Any]) -> Review:
    people = {name: made(User, stored[name]) for name in ("owner", "reviewed_by") if stored[name]}
    return made(Review, stored["review"], **people)


def _item(stored: dict[str, Any], release: Release) -> ReleaseItem:
    artifact = made(Artifact, stored["artifact"], project=release.project)
    version = made(ArtifactVersion, stored["version"], artifact=artifact)
    return made(ReleaseItem, stored["item"], release=release, artifact_version=version)


def _gate(stored: dict[str, Any], items: list[ReleaseItem]) -> GateResult:
    result = made(GateResult, stored["gate"])
    result.evidence = made(Evidence, stored["evidence"]) if stored["evidence"] else None
    result.uploader_names = stored["uploader_names"]
    if stored["waiver"]:
        result.waiver = made(Waiver, stored["waiver"], waived_by=made(User, stored["waived_by"]))
    about = next((each for each in items if each.pk == result.item_id), None)
    if about is not None:
        result.item = about
    return result
