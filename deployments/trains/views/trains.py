"""The list of trains, the live train page and its actions."""

from collections.abc import Callable, Collection
from http import HTTPStatus
from typing import Any, ClassVar, Final, NamedTuple
from zlib import crc32

from django import forms
from django.http import HttpRequest, HttpResponse
from django.shortcuts import get_object_or_404
from django.template.loader import render_to_string
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.views.page import Page, PageAction
from catalog.views.pagination import paginate
from common.forms.outdated import reject_if_outdated
from deployments.trains import forms as train_forms
from deployments.trains.actions import control, members
from deployments.trains.actions.templates import can_delete_template, delete_template, save_template
from deployments.trains.kept_members import is_kept
from deployments.trains.models import ReleaseTrain, TrainMember, TrainTemplate
from deployments.trains.overview import TrainOverview, load_overviews
from deployments.trains.permissions import can_operate, find_startable
from deployments.trains.states import (
    FINISHED_STATES,
    FORWARD_STATES,
    ROLLBACK_START_STATES,
    TrainState,
)
from deployments.trains.status import describe_member, describe_train
from releases.states import ChangeRequestState

PAGE_SIZE: Final = 25
MAX_LISTED_TEMPLATES: Final = 50
_STARTED_STATES: Final = {"deploying", "verifying", "deployed", "failed", "errored"}


class TrainsPage(Page):
    """``/release-trains/``."""

    template_name = "trains/list.html"

    def get_context(self) -> dict[str, Any]:
        page = paginate(
            ReleaseTrain.objects.visible_to(self.caller).select_related("created_by"),
            self.request,
            descending=True,
            size=PAGE_SIZE,
            load_rows=lambda trains: load_overviews(list(trains), self.caller),
        )
        templates = TrainTemplate.objects.visible_to(self.caller)[:MAX_LISTED_TEMPLATES]
        return {
            "page": page,
            "templates": [(row, can_delete_template(self.caller, row)) for row in templates],
        }

    def get_success_url(self) -> str:
        return reverse("deployments:trains")


class DeleteTemplate(PageAction, TrainsPage):
    """``/release-train-templates/3/delete/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        template = get_object_or_404(TrainTemplate.objects.visible_to(self.caller), **self.kwargs)
        delete_template(template, by=self.caller)
        return f"Template {template.name} deleted."


class MemberCard(NamedTuple):
    """A member in the pipeline graph."""

    member: TrainMember
    note: str
    can_skip: bool
    can_retry: bool
    can_start: bool


class BaseTrainPage(Page):
    """Base class for the pages of one train."""

    @cached_property
    def train(self) -> ReleaseTrain:
        trains = ReleaseTrain.objects.visible_to(self.caller).select_related("created_by")
        return get_object_or_404(trains, pk=self.kwargs["pk"])

    def load_overview(self) -> TrainOverview:
        return load_overviews([self.train], self.caller)[0]

    def get_success_url(self) -> str:
        return self.train.get_absolute_url()


class TrainPage(BaseTrainPage):
    """``/release-trains/3/``."""

    template_name = "trains/train.html"

    def build_reschedule_form(self, data: Any = None) -> forms.Form:
        initial = {"starts_at": self.train.starts_at}
        return reject_if_outdated(train_forms.RescheduleForm(data, initial=initial))

    def get_context(self) -> dict[str, Any]:
        overview, train = self.load_overview(), self.train
        is_operator = not overview.hidden_count and can_operate(self.caller, overview.members)
        requests = [member.change_request for member in overview.members]
        startable = find_startable(self.caller, [m for m in overview.members if is_kept(train, m)])
        context = {
            "train": train,
            "overview": overview,
            "status": describe_train(overview, is_operator=is_operator),
            "stages": [
                (
                    stage,
                    [
                        _build_card(overview, m, startable, is_operator=is_operator)
                        for m in stage.members
                    ],
                )
                for stage in overview.stages
            ],
            "offered": _get_offered_actions(overview) if is_operator else [],
            "approvable_count": sum(
                request.state == ChangeRequestState.AWAITING_APPROVAL
                and self.caller.pk in request.waiting_for
                for request in requests
            ),
            "is_live": not train.is_finished or not all(request.is_final for request in requests),
            "crumbs": [("Release trains", reverse("deployments:trains"))],
            "cancel_form": train_forms.CancelForm(auto_id="cancel_%s"),
            "rollback_form": train_forms.RollbackForm(auto_id="rollback_%s"),
            "reschedule_form": self.build_reschedule_form(),
            "template_form": train_forms.TemplateForm(initial={"name": train.name}),
        }
        # The graph has no CSRF token, so it is the same for as long as the train does not change.
        graph = render_to_string("trains/graph.html", context)
        actions = f"{context['offered']}{context['approvable_count']}"
        return {
            **context,
            "graph": graph,
            "version": f"{crc32((graph + actions).encode()):08x}",
            "actions_version": f"{crc32(actions.encode()):08x}",
        }


def _build_card(
    overview: TrainOverview,
    member: TrainMember,
    startable: Collection[TrainMember],
    *,
    is_operator: bool,
) -> MemberCard:
    is_stuck = bool(member.problem) or member.change_request.state == ChangeRequestState.BLOCKED
    note = describe_member(overview, member)
    is_stuck |= bool(note) and member.change_request.state == ChangeRequestState.SCHEDULED
    return MemberCard(
        member,
        note,
        can_skip=is_operator and is_stuck and members.can_skip(overview.train, member),
        can_retry=is_operator and members.can_retry(overview.train, member),
        can_start=member in startable and member not in overview.awaited_stages,
    )


def _get_offered_actions(overview: TrainOverview) -> list[str]:
    state = overview.train.state
    has_started = any(member.change_request.state in _STARTED_STATES for member in overview.members)
    actions = {
        "pause": state == TrainState.RUNNING,
        "resume": state in {TrainState.PAUSED, TrainState.STOPPED},
        "reschedule": state in FORWARD_STATES,
        "cancel": state not in FINISHED_STATES,
        "rollback": state in ROLLBACK_START_STATES and has_started,
        "template": True,
    }
    return [name for name, is_offered in actions.items() if is_offered]


class TrainLiveFragment(TrainPage):
    """``/release-trains/3/live/``: the htmx polling endpoint."""

    template_name = "trains/poll_response.html"

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Return 204 if nothing changed. Replace the buttons only if they changed, to keep dialogs open."""
        context = self.get_context()
        if request.GET.get("version") == context["version"]:
            return HttpResponse(status=HTTPStatus.NO_CONTENT)
        context["render_actions"] = request.GET.get("actions") != context["actions_version"]
        return HttpResponse(render_to_string(self.template_name, context, request))


class TrainAction(PageAction, TrainPage):
    """Calls one train action with the form's fields."""

    action: ClassVar[Callable[..., object]]
    message: ClassVar[str]

    def post(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        self.get_success_url()  # Check visibility first.
        return super().post(request, **kwargs)

    def get_form(self, data: Any = None) -> forms.Form | None:
        prefix = self.form_name.removesuffix("_form")
        return self.form_class(data, auto_id=f"{prefix}_%s") if self.form_class else None

    def perform_action(self, fields: dict[str, Any]) -> str:
        type(self).action(self.train, **fields, by=self.caller)
        return self.message.format(**fields)


class PauseTrain(TrainAction):
    action = control.pause_train
    message = "Train paused."


class ResumeTrain(TrainAction):
    action = control.resume_train
    message = "Train resumed."


class RescheduleTrain(TrainAction):
    action = control.reschedule_train
    form_name = "reschedule_form"
    message = "Train rescheduled."

    def get_form(self, data: Any = None) -> forms.Form:
        return self.build_reschedule_form(data)


class CancelTrain(TrainAction):
    action = control.cancel_train
    form_class, form_name = train_forms.CancelForm, "cancel_form"
    message = "Train canceled."


class RollBackTrain(TrainAction):
    action = control.roll_back_train
    form_class, form_name = train_forms.RollbackForm, "rollback_form"
    message = "Rollback started."


class SaveTemplate(TrainAction):
    action = save_template
    form_class, form_name = train_forms.TemplateForm, "template_form"
    message = "Template {name} saved. Start it from the list of release trains."


class SkipMember(TrainAction):
    action = members.skip_member
    form_class = train_forms.MemberForm
    message = "CR-{change_request} skipped."


class RetryMember(TrainAction):
    action = members.retry_member
    form_class = train_forms.MemberForm
    message = "CR-{change_request} was replaced by a new change request."


class StartMember(TrainAction):
    action = members.start_member
    form_class = train_forms.MemberForm
    message = "CR-{change_request} no longer waits for the train. It deploys once it is approved."
