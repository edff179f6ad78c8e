"""API views to create, read, approve and operate release trains."""

from collections.abc import Callable
from typing import Any

from django_filters import rest_framework as filters
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.accounts.reauthentication import get_reauthentication_method
from catalog.api.endpoint import get_or_not_found
from catalog.api.strict import StrictSerializer
from catalog.api.viewsets import BaseViewSet, Get, Post
from catalog.errors import InvalidInput, NotFound
from catalog.models import Environment
from catalog.models import TokenScope as Scope
from deployments.trains.actions import control, members
from deployments.trains.actions.approve_members import approve_members
from deployments.trains.actions.create_train import NewRequest, StageSpec, create_train
from deployments.trains.api import serializers
from deployments.trains.models import MAX_MEMBERS, ReleaseTrain
from deployments.trains.overview import load_overviews
from deployments.trains.states import TrainState
from releases.models import Release


class BaseTrainViewSet(BaseViewSet):
    """Base class for views that read or return trains."""

    def get_train(self, pk: int) -> ReleaseTrain:
        trains = ReleaseTrain.objects.visible_to(self.caller).select_related("created_by")
        return get_or_not_found(trains.filter(pk=pk), f"no release train {pk}")

    def respond(self, train: ReleaseTrain, status: int = 200) -> Response:
        [overview] = load_overviews([train], self.caller)
        return Response(serializers.ReleaseTrainSerializer(overview).data, status=status)

    def perform(
        self, action: Callable[..., ReleaseTrain], pk: int, body: type[StrictSerializer]
    ) -> Response:
        """Call the action with the validated body and return the train."""
        train = self.get_train(pk)
        return self.respond(action(train, **self.validate_body(body), by=self.caller))


def find_release(environment: Environment, version: str, *, field: str) -> Release:
    """Return the project's release, or raise ``InvalidInput`` for the field."""
    release = Release.objects.filter(project=environment.project_id, version=version).first()
    if release is None:
        message = f"{environment.project.slug} has no release {version!r:.80}."
        raise InvalidInput.for_field(field, message)
    return release


class TrainFilter(filters.FilterSet):
    state = filters.ChoiceFilter(choices=TrainState.choices)


class TrainViewSet(BaseTrainViewSet):
    """Release trains and their members."""

    tag = "release trains"
    required_scope = Scope.CHANGES
    serializer_class = serializers.ReleaseTrainSerializer
    filterset_class = TrainFilter

    @Get("List release trains")
    def list(self, request: Request) -> Response:
        """Returns the trains in which you can view at least one change request, newest first."""
        trains = ReleaseTrain.objects.visible_to(self.caller).select_related("created_by")
        overviews = load_overviews(
            self.paginate_queryset(self.filter_queryset(trains)) or [], self.caller
        )
        return self.get_paginated_response(
            serializers.ReleaseTrainSerializer(overviews, many=True).data
        )

    @Post("Create a release train", body=serializers.NewTrainSerializer, status=201)
    def create(self, request: Request) -> Response:
        """The first stage starts as soon as its change requests are approved.

        For each change request, you must be its requester or have `deploy_to_environment`.
        """
        fields = self.validate_body(serializers.NewTrainSerializer)
        stages = fields.pop("stages")
        if sum(len(stage.get("releases", ())) for stage in stages) > MAX_MEMBERS:
            raise InvalidInput.for_field("stages", f"List at most {MAX_MEMBERS} releases.")
        specs = [
            StageSpec(
                change_requests=stage.get("change_requests", ()),
                new_requests=[self._resolve(entry) for entry in stage.get("releases", ())],
                bake_seconds=stage["bake_seconds"],
            )
            for stage in stages
        ]
        return self.respond(create_train(**fields, stages=specs, by=self.caller), 201)

    @Get("Get a release train")
    def retrieve(self, request: Request, pk: int) -> Response:
        """Change requests in projects that you cannot view are only counted."""
        return self.respond(self.get_train(pk))

    @Post(
        "Approve members of a release train",
        body=serializers.TrainApprovalsSerializer,
        response=serializers.TrainApprovalResultsSerializer,
        scope=Scope.APPROVE,
    )
    def approve(self, request: Request, pk: int) -> Response:
        """Records an ordinary approval for each listed change request.

        Some may succeed while others fail, so check `approved` in each result.
        """
        train = self.get_train(pk)
        fields = self.validate_body(serializers.TrainApprovalsSerializer)
        approvals = fields.pop("approvals")
        digests = {entry["change_request"]: entry["statement_digest"] for entry in approvals}
        if len(digests) < len(approvals):
            raise InvalidInput.for_field("approvals", "List each change request only once.")
        fields["reauthentication"] = get_reauthentication_method(request)
        risks = {entry["change_request"]: entry.get("risks") for entry in approvals}
        results = approve_members(
            train, statement_digests=digests, risks=risks, **fields, by=self.caller
        )
        return Response(serializers.TrainApprovalResultsSerializer({"results": results}).data)

    @Post("Pause a release train", body=serializers.TrainReasonSerializer)
    def pause(self, request: Request, pk: int) -> Response:
        """Holds the change requests that have not started. Deployments in progress continue."""
        return self.perform(control.pause_train, pk, serializers.TrainReasonSerializer)

    @Post("Resume a release train", body=serializers.TrainReasonSerializer)
    def resume(self, request: Request, pk: int) -> Response:
        """Continues a paused or stopped train. Returns 409 while a member still fails a check."""
        return self.perform(control.resume_train, pk, serializers.TrainReasonSerializer)

    @Post("Reschedule a release train", body=serializers.TrainScheduleSerializer)
    def reschedule(self, request: Request, pk: int) -> Response:
        """Sets the earliest start of the waiting change requests. Their approvals stay valid."""
        return self.perform(control.reschedule_train, pk, serializers.TrainScheduleSerializer)

    @Post("Cancel a release train", body=serializers.TrainCancelSerializer)
    def cancel(self, request: Request, pk: int) -> Response:
        """Withdraws the change requests that have not started. Deployed ones stay deployed."""
        return self.perform(control.cancel_train, pk, serializers.TrainCancelSerializer)

    @Post("Roll back a release train", body=serializers.TrainRollbackSerializer)
    def rollback(self, request: Request, pk: int) -> Response:
        """Withdraws the waiting change requests and submits rollbacks in your name, last stage first."""
        return self.perform(control.roll_back_train, pk, serializers.TrainRollbackSerializer)

    @Post("Skip a member of a release train", body=serializers.TrainMemberNumberSerializer)
    def skip(self, request: Request, pk: int) -> Response:
        """Lets the train or its rollback continue without the member. A waiting one is withdrawn."""
        return self.perform(members.skip_member, pk, serializers.TrainMemberNumberSerializer)

    @Post("Retry a member of a release train", body=serializers.TrainMemberNumberSerializer)
    def retry(self, request: Request, pk: int) -> Response:
        """Replaces a member that ended with a new change request for the same release."""
        return self.perform(members.retry_member, pk, serializers.TrainMemberNumberSerializer)

    @Post(
        "Start a change request that a canceled train kept",
        body=serializers.TrainMemberNumberSerializer,
    )
    def start(self, request: Request, pk: int) -> Response:
        """Needs `deploy_to_environment`. Returns 409 until the earlier stages have finished."""
        return self.perform(members.start_member, pk, serializers.TrainMemberNumberSerializer)

    def _resolve(self, entry: dict[str, Any]) -> NewRequest:
        try:
            environment = self.get_environment(entry["project"], entry["environment"])
        except NotFound as error:
            raise InvalidInput.for_field("stages", error.message) from error
        return NewRequest(find_release(environment, entry["release"], field="stages"), environment)
