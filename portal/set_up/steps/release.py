"""Setup step: bind the images and deploy the first release."""

from typing import Any, Final

from django import forms
from django.urls import reverse

from deployments.models import DeploymentState
from portal.change_requests.next_step import next_step
from portal.change_requests.story import Story
from portal.set_up.bindings import bind, parse_workload, unbound, workload_field
from portal.set_up.situation import Situation
from portal.set_up.step import Progress, Step
from releases.rows import address_of
from releases.states import UNDER_WAY


class BindingsForm(forms.Form):
    """Choose each image's workload, for all environments at once."""

    def __init__(self, state: Situation, data: Any = None) -> None:
        super().__init__(data)
        for image in sorted({image.name: image for _, image in unbound(state)}.values(), key=str):
            self.fields[f"runs_{image.pk}"] = workload_field(state, image.name, label=image.name)


class FirstRelease(Step):
    name = "release"
    position = 50
    title = "First release"
    lead = "Deploy the pipeline's build to the first environment once it meets the policy."
    submit_label = "Save bindings"

    def standing(self, state: Situation) -> Progress:
        """Complete after the first successful deployment."""
        project = state.project
        deployed = project.change_requests.filter(deployments__state=DeploymentState.SUCCEEDED)
        first_deployed = (
            deployed.select_related("release", "environment").order_by("number").first()
        )
        if first_deployed:
            messages = [
                (
                    f"{project.name} {first_deployed.release.version} was deployed to "
                    f"{first_deployed.environment.name}."
                )
            ]
            return Progress(is_done=True, says=messages)
        if not state.has_builds:
            return Progress()
        if next(unbound(state), None):
            return Progress(says=["Choose a workload for each image."])
        requests = project.change_requests.select_related("release", "environment")
        newest = requests.order_by("-number").first()
        if newest:
            detail = Story.of(newest.number, state.caller)
            return Progress(
                says=[
                    f"Deployment of {newest.release.version} to {newest.environment.name} was requested."
                ],
                next_step=next_step(detail) if detail else None,
                links=[(address_of(newest.number), f"View {newest.label}")],
                waits=newest.state in UNDER_WAY,
            )
        has_release = project.releases.exists()
        route = "releases:new-change-request" if has_release else "releases:new-release"
        label = "New change request" if has_release else "Create release"
        return Progress(links=[(reverse(route, args=[project.slug]), label)], waits=True)

    def form(self, state: Situation, data: Any = None) -> forms.Form | None:
        return BindingsForm(state, data) if next(unbound(state), None) else None

    def act(self, state: Situation, fields: dict[str, Any]) -> str:
        """Bind the images in every environment."""
        for target, image in list(unbound(state)):
            field = f"runs_{image.pk}"
            bind(target, image, parse_workload(field, fields[field]), by=state.caller)
        return "Bindings saved."


STEP: Final = FirstRelease()
