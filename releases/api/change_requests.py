"""API to submit, read, approve and reject change requests and to poll their verdict."""

import re
from functools import partial
from typing import Final

from django.db.models import Q, QuerySet
from django.http import HttpResponse, HttpResponseNotModified
from rest_framework.exceptions import ValidationError
from rest_framework.request import Request

from catalog.accounts.reauthentication import get_reauthentication_method
from catalog.api.authentication import recheck_token
from catalog.api.endpoint import BaseApiView
from catalog.api.openapi import api_operation, query_parameter
from catalog.api.viewsets import BaseViewSet, Get, Post
from catalog.errors import InvalidInput, NotFound
from catalog.models import Project
from catalog.models import TokenScope as Scope
from catalog.models.project import find_environment
from catalog.models.visibility import build_project_is_visible_sql, get_visibility_parameters
from common.db.compiled_query import compiled_query
from common.db.raw_sql import fetch_rows
from common.long_polls.hold import ENVIRON_KEY
from common.public_url import build_public_url
from releases.actions.approve import approve, endorse_change
from releases.actions.override import override_restrictions
from releases.actions.reject import reject
from releases.actions.reschedule import reschedule
from releases.actions.review_emergency import review_emergency
from releases.actions.submit import submit
from releases.actions.submit_unless_outdated import submit_unless_outdated
from releases.actions.withdraw import withdraw
from releases.api.change_request_list import ChangeRequestFilter, build_change_request_query
from releases.api.change_request_queries import fetch_change_request_json
from releases.api.change_request_serializers import (
    ChangeRequestSerializer,
    ChangeRequestSummarySerializer,
    ConfirmationSerializer,
    DecisionSerializer,
    NewChangeRequestSerializer,
    OverrideSerializer,
    RejectionSerializer,
    RescheduleSerializer,
    ReviewSerializer,
    VerdictSerializer,
    WithdrawalSerializer,
)
from releases.api.verdict import (
    MAX_WAIT_SECONDS,
    RETRY_AFTER_SECONDS,
    hold_verdict,
    poll_verdict,
    wait_while_checking,
)
from releases.errors import IllegalTransition
from releases.forms.change_criteria import ChangeCriteriaForm
from releases.models import Release
from releases.states import ChangeRequestState

_SECONDS_PATTERN: Final = re.compile(r"[0-9]{1,4}(\.[0-9]{1,3})?")
_IS_VISIBLE_SQL: Final = f"""
SELECT 1 FROM releases_changerequest cr
WHERE cr.number = %(number)s AND {build_project_is_visible_sql("cr.project_id")}
"""  # noqa: S608 -- composed of constants
_ID_PATTERN: Final = re.compile(r"[0-9]{1,18}")


class ChangeRequestEndpoint(BaseApiView):
    """Base class for change request endpoints."""

    required_scope = Scope.CHANGES

    def respond_with_request(self, number: int, status: int = 200) -> HttpResponse:
        """Return the change request as a response."""
        return self.raw_json_response(fetch_change_request_json(number, caller=self.caller), status)

    def ensure_visible(self, number: int) -> None:
        """Check that the caller can view the request before an action locks it.

        Raises:
            NotFound: The request does not exist or the caller cannot view its project.
        """
        if not fetch_rows(
            _IS_VISIBLE_SQL, {"number": number, **get_visibility_parameters(self.caller)}
        ):
            raise NotFound(
                f"Change request CR-{number} does not exist, or you do not have permission to view it."
            )


class ChangeRequestListViewSet(BaseViewSet, ChangeRequestEndpoint):
    """The lists of change requests, and the submission of a new one."""

    tag = "change requests"
    required_scope = Scope.CHANGES
    serializer_class = ChangeRequestSummarySerializer
    filterset_class = ChangeRequestFilter
    filter_form_class = ChangeCriteriaForm

    @Get("List change requests across projects")
    def list(self, request: Request) -> HttpResponse:
        """Sorted newest first. The ``state`` parameter can be repeated."""
        return self.raw_list_response(build_change_request_query(request.query_params, self.caller))

    @Get(
        "List the change requests of a project",
        name="project_change_requests_list",
        response=ChangeRequestSummarySerializer(many=True),
    )
    def list_for_project(self, request: Request, slug: str) -> HttpResponse:
        """Sorted newest first. The ``state`` parameter can be repeated."""
        project = self.get_project(slug)
        return self.raw_list_response(
            build_change_request_query(request.query_params, self.caller, project=project)
        )

    @Post(
        "Submit a change request",
        name="change_requests_open",
        body=NewChangeRequestSerializer,
        response=ChangeRequestSerializer,
        status=201,
    )
    def create(self, request: Request, slug: str) -> HttpResponse:
        """Requires ``submit_change`` in the environment. Gates are evaluated before the response is sent.

        If reading a model's latest metrics takes more than five seconds, the state is ``checking``.
        The ``Location`` header contains the verdict URL to poll.
        """
        project = self.get_project(slug)
        fields = self.validate_body(NewChangeRequestSerializer)
        release = get_release_by_reference(project, fields.pop("release"))
        environment = find_environment(project, fields["environment"])
        if environment is None:
            raise InvalidInput.for_field(
                "environment", f"Project {slug} has no environment {fields['environment']!r:.80}."
            )
        fields["environment"] = environment
        action = submit_unless_outdated if fields.pop("no_downgrade", False) else submit
        change_request = action(release, **fields, by=self.caller)
        if change_request.state == ChangeRequestState.CHECKING and change_request.blocking:
            wait_while_checking(change_request.number, caller=self.caller)
        response = self.respond_with_request(change_request.number, status=201)
        verdict = f"/api/v1/change-requests/{change_request.number}/verdict/"
        response["Location"] = build_public_url(request, verdict)
        return response


class ChangeRequestViewSet(BaseViewSet, ChangeRequestEndpoint):
    """One change request, and the decisions on it."""

    tag = "change requests"
    required_scope = Scope.CHANGES
    serializer_class = ChangeRequestSerializer

    @Get("Get a change request")
    def read(self, request: Request, number: int) -> HttpResponse:
        """Accepts the number as ``12`` or ``CR-12``. Send the returned ``statement_digest`` to approve."""
        return self.respond_with_request(number)

    @Post("Approve a change request", body=DecisionSerializer, scope=Scope.APPROVE)
    def approve(self, request: Request, number: int) -> HttpResponse:
        """Requires a role named in an approval rule. You cannot approve your own change.

        Call it again to accept a serious risk that arrived after your approval.
        If the statement digest is outdated, returns 409 with a description of what changed.
        If the policy requires re-authentication, a token gets 403 `reauthentication_required`.
        """
        self.ensure_visible(number)
        decision = self.validate_body(DecisionSerializer)
        decision["reauthentication"] = get_reauthentication_method(request)
        try:
            approve(number, **decision, by=self.caller)
        except IllegalTransition:
            if not wait_while_checking(number, caller=self.caller):
                raise
            approve(number, **decision, by=self.caller)
        return self.respond_with_request(number)

    @Post("Endorse a change request", body=ConfirmationSerializer, scope=Scope.APPROVE)
    def confirm(self, request: Request, number: int) -> HttpResponse:
        """For the requesters and registrars in a rule's `can_confirm`. Someone else must still approve.

        A confirmation covers other people's commits, and is the second person for an unknown author.
        """
        self.ensure_visible(number)
        fields = self.validate_body(ConfirmationSerializer)
        endorse_change(
            number, **fields, reauthentication=get_reauthentication_method(request), by=self.caller
        )
        return self.respond_with_request(number)

    @Post("Reject a change request", body=RejectionSerializer, scope=Scope.APPROVE)
    def reject(self, request: Request, number: int) -> HttpResponse:
        """A single rejection is final. The comment must give the reason."""
        self.ensure_visible(number)
        reject(number, **self.validate_body(RejectionSerializer), by=self.caller)
        return self.respond_with_request(number)

    @Post("Withdraw a change request", body=WithdrawalSerializer)
    def withdraw(self, request: Request, number: int) -> HttpResponse:
        """Allowed for the requester and users who can stop deployments, until the deployment starts."""
        self.ensure_visible(number)
        comment = self.validate_body(WithdrawalSerializer).get("comment", "")
        withdraw(number, comment=comment, by=self.caller)
        return self.respond_with_request(number)

    @Post("Reschedule a change request", body=RescheduleSerializer)
    def reschedule(self, request: Request, number: int) -> HttpResponse:
        """Requires ``submit_change``, and ``deploy_to_environment`` unless you are the requester.

        The start time is part of the approval statement, so a new time invalidates the approvals.
        """
        self.ensure_visible(number)
        reschedule(number, **self.validate_body(RescheduleSerializer), by=self.caller)
        return self.respond_with_request(number)

    @Post("Review an emergency change", body=ReviewSerializer, scope=Scope.APPROVE)
    def review(self, request: Request, number: int) -> HttpResponse:
        """Available after the change ends, to the environment's approvers who were not involved in it."""
        self.ensure_visible(number)
        review_emergency(number, **self.validate_body(ReviewSerializer), by=self.caller)
        return self.respond_with_request(number)

    @Post("Override freezes, change windows and locks", body=OverrideSerializer)
    def override(self, request: Request, number: int) -> HttpResponse:
        """Overrides only the freezes, closed change windows and lock that block the request now.

        Requires permission to manage those restrictions. The reason is shown to all approvers.
        """
        self.ensure_visible(number)
        override_restrictions(number, **self.validate_body(OverrideSerializer), by=self.caller)
        return self.respond_with_request(number)


class VerdictView(ChangeRequestEndpoint):
    """``change-requests/{number}/verdict/``."""

    def check_throttles(self, request: Request) -> None:
        """Count a long poll once, however often it is woken."""
        hold = request.META.get(ENVIRON_KEY)
        if hold is None or not hold.version:
            super().check_throttles(request)

    @api_operation(
        "change requests",
        "Get the verdict",
        name="change_requests_verdict",
        response=VerdictSerializer,
        parameters=[
            query_parameter(
                "wait", float, f"Long polling timeout in seconds, at most {MAX_WAIT_SECONDS:g}."
            )
        ],
    )
    def get(self, request: Request, number: int) -> HttpResponse:
        """Intended for CI. Poll until ``done`` is true.

        With ``wait``, the response is delayed until the verdict changes or is final. With
        ``If-None-Match``, an unchanged verdict returns 304. ``Retry-After`` is set if the server
        had no capacity for long polling.
        """
        wait = _parse_wait(request.query_params.get("wait"))
        known_etags = request.headers.get("If-None-Match", "")
        if hold := request.META.get(ENVIRON_KEY):
            verdict, could_wait = hold_verdict(
                number,
                hold,
                caller=self.caller,
                known_etags=known_etags,
                wait=wait,
                access_ends_at=getattr(request.auth, "expires_at", None),
            )
        else:
            verdict, could_wait = poll_verdict(
                number,
                caller=self.caller,
                known_etags=known_etags,
                wait=wait,
                check_access=partial(recheck_token, request),
            )
        headers = {"ETag": verdict.etag, "Cache-Control": "no-cache"}
        if not could_wait:
            headers["Retry-After"] = str(RETRY_AFTER_SECONDS)
        if known_etags and verdict.etag in known_etags:
            return HttpResponseNotModified(headers=headers)
        return HttpResponse(verdict.body, content_type="application/json", headers=headers)


def _parse_wait(value: str | None) -> float:
    if value is None:
        return 0.0
    if not _SECONDS_PATTERN.fullmatch(value):
        raise ValidationError(
            {"wait": [f"Enter a number of seconds from 0 to {MAX_WAIT_SECONDS:g}."]}
        )
    return min(float(value), MAX_WAIT_SECONDS)


def get_release_by_reference(project: Project, reference: int | str) -> Release:
    """Return the project's release with the given ID or version."""
    ids, versions = ([reference], []) if isinstance(reference, int) else ([], [reference])
    release = next(iter(_load_release(project.pk, ids, versions)), None)
    if release is None:
        raise InvalidInput.for_field(
            "release", f"Project {project.slug} has no release {reference!r:.80}."
        )
    if isinstance(reference, str) and _ID_PATTERN.fullmatch(reference):
        _reject_ambiguous_version(release)
    return release


@compiled_query()
def _load_release(project_id: int, ids: list[int], versions: list[str]) -> QuerySet[Release]:
    releases = Release.objects.filter(Q(pk__in=ids) | Q(version__in=versions), project=project_id)
    return releases.order_by()


def _reject_ambiguous_version(release: Release) -> None:
    """Reject a version that is also the ID of another release in the project."""
    others = Release.objects.filter(project=release.project_id, pk=int(release.version))
    for other in others.exclude(pk=release.pk):
        raise InvalidInput.for_field(
            "release",
            f"{release.version!r} is ambiguous: it is the version of one release and the ID of "
            f"another. Send the ID as a number without quotes: {release.pk} for version "
            f"{release.version}, or {other.pk} for version {other.version}.",
        )
