"""The first release: where its images run, and the change request that puts it there."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from django import forms
from django.urls import reverse

from catalog.errors import InvalidInput
from catalog.models import Artifact, ArtifactKind
from deployments.actions.add_binding import BindingSpec, add_binding
from deployments.executors.fields import PLAIN_TEXT
from deployments.executors.registry import executor_of
from deployments.models import DeploymentState, Target
from portal.change_requests.next_step import next_step
from portal.change_requests.story import Story
from portal.set_up.situation import Situation
from portal.set_up.step import Progress, Step
from releases.rows import address_of
from releases.states import UNDER_WAY


class BindingsForm(forms.Form):
    """Where each image runs, in every environment alike."""

    def __init__(self, here: Situation, data: Any = None) -> None:
        super().__init__(data)
        for image in sorted({image.name: image for _, image in unbound(here)}.values(), key=str):
            self.fields[f"runs_{image.pk}"] = forms.CharField(
                label=image.name,
                max_length=127,
                initial=_found(here, image) or f"{image.name}/app",
                help_text="Deployment and container. One that is missing is created.",
                widget=forms.TextInput(attrs=PLAIN_TEXT),
            )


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
        if not project.artifacts.exists():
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
            workload, _, container = fields[field].partition("/")
            if not workload or not container:
                raise InvalidInput.of(field, "Write the Deployment, a slash and the container.")
            there = any(
                (each["name"], each["container"]) == (workload, container)
                for each in _seen_in(target)
            )
            # What kubectl or Helm set up is taken over: somebody has just said that it is this one.
            spec = BindingSpec(workload=workload, container=container, adopt=there)
            add_binding(target.environment, image, spec, by=here.caller)
        return "It is known where the images run."


def unbound(here: Situation) -> Iterator[tuple[Target, Artifact]]:
    """Yield the images that have no place yet, with the target in which they have none."""
    images = here.project.artifacts.filter(kind=ArtifactKind.IMAGE).order_by("name")
    for target in here.targets:
        if executor_of(target).binds_workloads:
            bound = set(target.bindings.values_list("artifact", flat=True))
            yield from ((target, image) for image in images if image.pk not in bound)


def _seen_in(target: Target) -> Sequence[Mapping[str, str]]:
    """Return the containers that its last test found; there is none of a target that was never tested."""
    test = getattr(target, "last_test", None)
    return test.workloads if test else ()


def _found(here: Situation, image: Artifact) -> str:
    """Return the container in the clusters that runs an image of that name."""
    for target in here.targets:
        for each in _seen_in(target):
            name = each["image"].partition("@")[0].rpartition("/")[2].partition(":")[0]
            if image.name in (name, each["name"]):
                return f"{each['name']}/{each['container']}"
    return ""


STEP: Final = FirstRelease()
