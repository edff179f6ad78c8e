"""Load a change request and its related rows with a single SQL query (``detail.sql``)."""

from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

import orjson

from catalog.access.project_permissions import (
    PROJECT_PERMISSIONS_SQL,
    ProjectPermissions,
    parse_permissions,
)
from catalog.models import Artifact, ArtifactVersion, Environment, Project, Role, User
from catalog.models.visibility import build_project_is_visible_sql, get_visibility_parameters
from common.db.from_json import build_instance
from common.db.raw_sql import fetch_rows
from deployments.models import Deployment, DeploymentStep
from integrations.git_providers.models import Repository
from portal.change_requests.drift import Drift, build_drift
from releases.changes.overtaking import OVERTAKEN_BY_SQL
from releases.models import (
    Approval,
    AutoPromotion,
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
    WaiverRequest,
)
from releases.models.evidence import build_labels_sql
from releases.states import ACTIVE_STATES

_ACCOUNT_SQL: Final = """json_build_object(
    'id', u.id, 'username', u.username, 'first_name', u.first_name, 'last_name', u.last_name,
    'full_name', u.full_name, 'kind', u.kind, 'pseudonym', u.pseudonym, 'is_active', u.is_active
)"""
_DETAIL_SQL: Final = (
    (Path(__file__).parent / "detail.sql")
    .read_text(encoding="utf-8")
    .format(
        account=_ACCOUNT_SQL,
        labels=build_labels_sql(
            "ANY(SELECT artifact_version_id FROM releases_releaseitem WHERE release_id = cr.release_id)"
        ),
        overtaken_by=OVERTAKEN_BY_SQL,
        permissions=PROJECT_PERMISSIONS_SQL,
        visible=build_project_is_visible_sql("cr.project_id"),
    )
)
_IN_PROGRESS_STATES: Final = [str(state) for state in ACTIVE_STATES]


@dataclass(frozen=True)
class ChangeRequestData:
    """The result of the query.

    Attributes:
        gates: The current gate results, in policy order.
        approvals: All approvals and rejections, including invalidated ones, oldest first.
        deployment: The latest deployment attempt.
        replaced_by: The number of the request deployed to this environment after this one.
        is_retired: Whether all artifacts that it deployed were retired.
        uncertain_after: The number of a later, unsuccessful request that may have replaced one.
        rolled_back_by: The number of the request that rolls this one back.
        rolls_back: The number of the request that this one rolls back.
        environments: The project's environments in promotion order.
        next_deployed_release_id: The latest release in the next environment, once this request
            is deployed.
        next_request_number: An existing request for this release in the next environment.
        auto_promotion: The automatic promotion to the next environment, once this request is deployed.
        overtaken_by: The number of a request for a newer release that is ahead of this one.
        is_contributor: Whether the viewer is involved in the change.
        is_cross_reviewer: Whether they are involved only as an author, under cross review.
        principals: The names of the users for whom a delegate approved, by approval ID.
        waiver_requests: All waiver requests, oldest first.
        drift: The drift in the environment, by artifact name.
        comments: The discussion, oldest first.
        review: The post-incident review of an emergency change.
        quarantine_messages: Content quarantined since the deployment started, with the reasons.
        repositories: The project's connected Git repositories.
        previous_request: The ``number`` and ``state`` of the release's last request for this environment.
        jira_site: The URL of the project's Jira site, if it has one.
        reports: The first current reports of the release and its items, those with problems first.
        plot_imports: A value for each model that changes with its plots.
        overrides: The request's overrides of calendar restrictions.
        has_pending_aliases: Whether the deployment has aliases left to move.
        has_conditions: Whether the project has any conditions, which need another query.
        permissions: The viewer's permissions in the project.
        train: The ``id``, ``name`` and ``stage`` of the release train that the request is in.
        last_event: The ID of the latest audit event, or 0.
    """

    change_request: ChangeRequest
    items: list[ReleaseItem]
    gates: list[GateResult]
    approvals: list[Approval]
    deployment: Deployment | None
    steps: list[DeploymentStep]
    replaced_by: int | None
    is_retired: bool
    uncertain_after: int | None
    rolled_back_by: int | None
    rolls_back: int | None
    environments: list[Environment]
    next_deployed_release_id: int | None
    next_request_number: int | None
    auto_promotion: AutoPromotion | None
    overtaken_by: int | None
    is_contributor: bool
    is_cross_reviewer: bool
    principals: dict[int, list[str]]
    waiver_requests: list[WaiverRequest]
    quarantine_messages: list[str]
    drift: dict[str, Drift]
    comments: list[Comment]
    review: Review | None
    repositories: list[Repository]
    previous_request: dict[str, Any] | None
    jira_site: str
    reports: list[dict[str, Any]]
    plot_imports: list[str]
    overrides: list[Override]
    has_pending_aliases: bool
    has_conditions: bool
    permissions: ProjectPermissions
    train: dict[str, Any] | None
    last_event: int


def load_change_request_data(number: int, user: User) -> ChangeRequestData | None:
    """Load a change request, or return None if it is not visible to the user."""
    params = {"number": number, "under_way": _IN_PROGRESS_STATES}
    rows = fetch_rows(_DETAIL_SQL, get_visibility_parameters(user) | params)
    return _build_data(orjson.loads(rows[0][0]), user) if rows else None


def _build_data(data: dict[str, Any], user: User) -> ChangeRequestData:
    project = build_instance(Project, data["project"])
    environments = [build_instance(Environment, row, project=project) for row in data["path"] or ()]
    request = _build_request(data, project, environments)
    items = [_build_item(row, request.release) for row in data["items"] or ()]
    attempt, next_environment_data = data["attempt"] or {}, data["onward"] or {}
    deployment = build_instance(Deployment, attempt["deployment"]) if attempt else None
    return ChangeRequestData(
        change_request=request,
        items=items,
        gates=[_build_gate_result(row, items) for row in data["gates"] or ()],
        approvals=[
            build_instance(Approval, row["approval"], person=build_instance(User, row["person"]))
            for row in data["approvals"] or ()
        ],
        deployment=deployment,
        steps=[build_instance(DeploymentStep, row) for row in attempt.get("steps") or ()],
        replaced_by=attempt.get("replaced_by"),
        is_retired=bool(attempt.get("is_retired")),
        uncertain_after=attempt.get("uncertain_after"),
        rolled_back_by=data["taken_back_by"],
        rolls_back=data["takes_back"],
        environments=environments,
        next_deployed_release_id=next_environment_data.get("runs"),
        next_request_number=next_environment_data.get("asked"),
        auto_promotion=data["auto_promotion"]
        and build_instance(AutoPromotion, data["auto_promotion"]),
        overtaken_by=data["overtaken_by"],
        is_contributor=data["contributor_may_approve"] is not None,
        is_cross_reviewer=bool(data["contributor_may_approve"]),
        principals={row["approval"]["id"]: row["principals"] for row in data["approvals"] or ()},
        waiver_requests=[_build_waiver_request(row) for row in data["waiver_requests"] or ()],
        quarantine_messages=data["barred"] or [],
        drift=build_drift(data["astray"] or [], is_deployed=request.deployed_at is not None),
        comments=[_build_comment(row, request) for row in data["comments"] or ()],
        review=_build_review(data["review"]) if data["review"] else None,
        repositories=[build_instance(Repository, row) for row in data["repositories"] or ()],
        previous_request=data["previous_request"],
        jira_site=data["jira_site"] or "",
        plot_imports=data["plot_imports"],
        reports=data["reports"] or [],
        overrides=[
            build_instance(Override, row["override"], given_by=build_instance(User, row["person"]))
            for row in data["overrides"] or ()
        ],
        has_pending_aliases=data["has_pending_aliases"],
        has_conditions=data["has_conditions"],
        permissions=parse_permissions(data["permissions"], user),
        train=data["train"],
        last_event=data["last_event"] or 0,
    )


def _build_request(
    data: dict[str, Any], project: Project, environments: list[Environment]
) -> ChangeRequest:
    row = data["change_request"]
    creator = build_instance(User, data["sealed_by"])
    version = data["policy_version"]
    return build_instance(
        ChangeRequest,
        row,
        project=project,
        environment=next(
            environment for environment in environments if environment.pk == row["environment_id"]
        ),
        release=build_instance(Release, data["release"], project=project, sealed_by=creator),
        requested_by=build_instance(User, data["requested_by"]),
        statement=build_instance(Statement, data["statement"]) if data["statement"] else None,
        policy_version=build_instance(
            PolicyVersion, version, policy=build_instance(Policy, data["policy"])
        )
        if version
        else None,
    )


def _build_comment(data: dict[str, Any], request: ChangeRequest) -> Comment:
    return build_instance(
        Comment,
        data["comment"],
        change_request=request,
        written_by=build_instance(User, data["written_by"]),
        person=build_instance(User, data["person"]) if data["person"] else None,
        role=build_instance(Role, data["role"]) if data["role"] else None,
    )


def _build_review(data: dict[str, Any]) -> Review:
    users = {
        name: build_instance(User, data[name]) for name in ("owner", "reviewed_by") if data[name]
    }
    return build_instance(Review, data["review"], **users)


def _build_waiver_request(data: dict[str, Any]) -> WaiverRequest:
    names = ("requested_by", "decided_by")
    users = {name: build_instance(User, data[name]) for name in names if data[name]}
    return build_instance(WaiverRequest, data["request"], **users)


def _build_item(data: dict[str, Any], release: Release) -> ReleaseItem:
    artifact = build_instance(Artifact, data["artifact"], project=release.project)
    version = build_instance(ArtifactVersion, data["version"], artifact=artifact)
    return build_instance(ReleaseItem, data["item"], release=release, artifact_version=version)


def _build_gate_result(data: dict[str, Any], items: list[ReleaseItem]) -> GateResult:
    result = build_instance(GateResult, data["gate"])
    result.evidence = build_instance(Evidence, data["evidence"]) if data["evidence"] else None
    result.uploader_names = [row["name"] for row in data["uploaders"] if not row["is_issuer"]]
    result.issuer_names = [row["name"] for row in data["uploaders"] if row["is_issuer"]]
    if data["waiver"]:
        result.waiver = build_instance(
            Waiver, data["waiver"], waived_by=build_instance(User, data["waived_by"])
        )
    item = next((candidate for candidate in items if candidate.pk == result.item_id), None)
    if item is not None:
        result.item = item
    return result
