"""The first release: where its images run, and the change request that puts it there."""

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
    """Where each image runs, in every environment alike."""

    def __init__(self, here: Situation, data: Any = None) -> None:
        super().__init__(data)
        for image in sorted({image.name: image for _, image in unbound(here)}.values(), key=str):
            self.fields[f"runs_{image.pk}"] = workload_field(here, image.name, label=image.name)


class FirstRelease(Step):
    """Ends with something that runs."""

    name = "release"
    position = 50
    title = "First release"
    lead = "What the pipeline built is put on the first environment, once its policy lets it."
    submit_label = "It runs there"

    def standing(self, here: Situation) -> Progress:
        """Done when something was put somewhere."""
        project = here.project
        arrived = project.change_requests.filter(deployments__state=DeploymentState.SUCCEEDED)
        done = arrived.select_related("release", "environment").order_by("number").first()
        if done:
            says = [f"{project.name} {done.release.version} runs in {done.environment.name}."]
            return Progress(is_done=True, says=says)
        if not here.has_builds:
            return Progress()
        if next(unbound(here), None):
            return Progress(says=["Say where in the cluster it runs."])
        asked = project.change_requests.select_related("release", "environment")
        newest = asked.order_by("-number").first()
        if newest:
            story = Story.of(newest.number, here.caller)
            return Progress(
                says=[f"{newest.release.version} is to be put on {newest.environment.name}."],
                next_step=next_step(story) if story else None,
                links=[(address_of(newest.number), f"Open {newest.label}")],
                waits=newest.state in UNDER_WAY,
            )
        sealed = project.releases.exists()
        page = "releases:new-change-request" if sealed else "releases:new-release"
        words = "Ask for the first change" if sealed else "Seal the first release"
        return Progress(links=[(reverse(page, args=[project.slug]), words)], waits=True)

    def form(self, here: Situation, data: Any = None) -> forms.Form | None:
        """Offer what was found in the cluster."""
        return BindingsForm(here, data) if next(unbound(here), None) else None

    def act(self, here: Situation, fields: dict[str, Any]) -> str:
        """Bind them in every environment."""
        for target, image in list(unbound(here)):
            field = f"runs_{image.pk}"
            bind(target, image, parse_workload(field, fields[field]), by=here.caller)
        return "It is known where the images run."


STEP: Final = FirstRelease()
