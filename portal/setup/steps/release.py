"""Setup step: bind the images and deploy the first release."""

from typing import Any, Final

from django import forms
from django.urls import reverse

from portal.change_requests.detail import ChangeRequestDetail
from portal.change_requests.next_step import get_next_step
from portal.setup.bindings import (
    bind_image,
    build_workload_field,
    find_unbound_images,
    parse_workload,
)
from portal.setup.state import SetupState
from portal.setup.step import SetupStep, StepProgress
from releases.changes.list_rows import get_change_request_url
from releases.models import ModelSubscription


class BindingsForm(forms.Form):
    """Choose each image's workload, for all environments at once."""

    def __init__(self, state: SetupState, data: Any = None) -> None:
        super().__init__(data)
        for image in sorted(
            {image.name: image for _, image in find_unbound_images(state)}.values(), key=str
        ):
            self.fields[f"runs_{image.pk}"] = build_workload_field(
                state, image.name, label=image.name
            )


class FirstReleaseStep(SetupStep):
    name = "release"
    position = 50
    title = "First deployment"
    lead = "Your first version goes through each environment, up to production."
    submit_label = "Save bindings"

    def get_progress(self, state: SetupState) -> StepProgress:
        """Complete after the first successful deployment to production."""
        project = state.project
        first_deployed = state.first_final_deployment
        if first_deployed:
            messages = [
                (
                    f"{project.name} {first_deployed.release.version} was deployed to "
                    f"{first_deployed.environment.name}."
                )
            ]
            return StepProgress(is_done=True, messages=messages)
        imported = project.change_requests.filter(imported__isnull=False).values("release")
        has_release = project.releases.exclude(pk__in=imported).exists()
        if not (state.has_builds or state.configured_models or has_release):
            return StepProgress()
        if next(find_unbound_images(state), None):
            return StepProgress(messages=["Choose a workload for each image."])
        requests = project.change_requests.filter(imported__isnull=True)
        newest = requests.select_related("release", "environment").order_by("-number").first()
        if newest:
            detail = ChangeRequestDetail.load(newest.number, state.caller)
            return StepProgress(
                messages=[
                    f"Deployment of {newest.release.version} to {newest.environment.name} was requested."
                ],
                next_step=get_next_step(detail) if detail else None,
                links=[(get_change_request_url(newest.number), f"View {newest.label}")],
                is_pending=True,
            )
        return _describe_wait(state, has_release=has_release)

    def get_form(self, state: SetupState, data: Any = None) -> forms.Form | None:
        return BindingsForm(state, data) if next(find_unbound_images(state), None) else None

    def submit(self, state: SetupState, fields: dict[str, Any]) -> str:
        """Bind the images in every environment."""
        for target, image in list(find_unbound_images(state)):
            field = f"runs_{image.pk}"
            bind_image(target, image, parse_workload(field, fields[field]), by=state.caller)
        return "Bindings saved."


def _describe_wait(state: SetupState, *, has_release: bool) -> StepProgress:
    """Say what opens the first change request."""
    subscriptions = [model.subscription for model in state.configured_models]
    selecting = [row for row in subscriptions if row.is_active and not row.skip_reason]
    has_new_version = ModelSubscription.objects.pending().filter(
        pk__in=[row.pk for row in selecting]
    )
    if any(row.reconsider_at for row in selecting) or has_new_version.exists():
        return StepProgress(messages=["Requesting the newest model version…"], is_pending=True)
    if state.imports and not (state.has_builds or has_release):
        message = "Waiting for a new model version or the first build."
        return StepProgress(messages=[message], is_pending=True)
    route = "releases:new-change-request" if has_release else "releases:new-release"
    label = "New change request" if has_release else "Create release"
    return StepProgress(links=[(reverse(route, args=[state.project.slug]), label)], is_pending=True)


STEP: Final = FirstReleaseStep()
