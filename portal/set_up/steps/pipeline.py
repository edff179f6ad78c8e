"""The machine as which the team's pipeline calls, with its token and the pipeline to copy."""

from datetime import timedelta
from typing import Any, Final

from django import forms
from django.urls import reverse
from django.utils import timezone

from catalog.actions.create_service_account import create_service_account
from catalog.actions.declare_artifact import declare_artifact
from catalog.actions.give_membership import give_membership
from catalog.actions.issue_token import issue_token
from catalog.models import Artifact, ArtifactKind, Role, ServiceAccount, TokenScope
from catalog.models.artifact import ARTIFACT_NAME
from catalog.permissions import Permission
from deployments.executors.fields import PLAIN_TEXT
from integrations.ci_identity.pipelines import STORED, first_pipeline
from portal.set_up.bindings import bind, binds_workloads, parse_workload, unbound, workload_field
from portal.set_up.situation import Situation
from portal.set_up.step import Progress, Shown, Step

_ROLE: Final = "ci"
_VALID: Final = timedelta(days=90)
_SCOPES: Final = (TokenScope.READ, TokenScope.ARTIFACTS, TokenScope.RELEASES, TokenScope.CHANGES)


class PipelineForm(forms.Form):
    """The CI system and, the first time, the image that it builds."""

    system = forms.ChoiceField(
        label="Your CI", choices=[(kind, each.title) for kind, each in STORED.items()]
    )

    def __init__(self, here: Situation, data: Any = None) -> None:
        super().__init__(data)
        has_bindings = here.first_image is not None and next(unbound(here), None) is None
        if here.has_builds or has_bindings or not any(map(binds_workloads, here.targets)):
            return
        name = here.first_image.name if here.first_image else f"{here.project.slug}-api"
        self.fields["image"] = forms.CharField(
            label="Image name",
            initial=name,
            disabled=here.first_image is not None,
            max_length=200,
            validators=[ARTIFACT_NAME],
            help_text="Of the first image that the pipeline builds, without registry or tag.",
            widget=forms.TextInput(attrs=PLAIN_TEXT),
        )
        self.fields["workload"] = workload_field(here, name, label="Where it runs")


class Pipeline(Step):
    """A machine that may build and ask, and never signs."""

    name = "pipeline"
    position = 40
    title = "Pipeline"
    lead = (
        "Your pipeline registers what it builds and asks for the change, with a token of its own."
    )
    submit_label = "Make its token"
    again_label = "Another token"
    needs = Permission.MANAGE_SERVICE_ACCOUNTS

    def standing(self, here: Situation) -> Progress:
        """Done when it has sent something."""
        machines = list(ServiceAccount.objects.filter(project=here.project).select_related("user"))
        if here.has_builds:
            return Progress(is_done=True, says=["Something has been built."])
        if not machines:
            return Progress()
        name = machines[0].user.username
        page = reverse("catalog:service-account", args=[name])
        return Progress(
            says=[f"{name} has not sent anything yet. What it sends appears here by itself."],
            links=[(page, f"Tokens of {name}")],
            waits=True,
        )

    def form(self, here: Situation, data: Any = None) -> forms.Form:
        """Ask for what the script needs."""
        return PipelineForm(here, data)

    def act(self, here: Situation, fields: dict[str, Any]) -> Shown:
        """Create the machine, if there is none, and a token that is shown once."""
        image = _bind_first_image(here, fields) if "image" in fields else here.first_image
        name = f"{here.project.slug}-ci"
        machine = ServiceAccount.objects.filter(project=here.project, user__username=name).first()
        if machine is None:
            machine = create_service_account(
                here.project, username=name, description="The pipeline", by=here.caller
            )
        if not machine.user.memberships.live().filter(project=here.project).exists():
            role = Role.objects.get(slug=_ROLE)
            give_membership(here.project, role=role, user=machine.user, by=here.caller)
        kind = fields["system"]
        _, token = issue_token(
            machine.user,
            name=STORED[kind].title[:100],
            scopes=_SCOPES,
            expires_at=timezone.now() + _VALID,
            by=here.caller,
        )
        first = here.environments[0].name if here.environments else "staging"
        reports = here.first_reports
        pipeline = first_pipeline(
            kind,
            here.project.slug,
            to=first,
            with_reports=bool(reports) or (kind != "shell" and here.needs_reports),
            image=image.name if image else "",
        )
        return Shown(
            {
                "token": token,
                "token_of": name,
                "where": STORED[kind].where,
                "reports": f"{first} asks for: {', '.join(reports)}" if reports else "",
                # Whoever tries it in a shell copies all of it at once.
                "pipeline": pipeline.replace("gh_…", token),
            }
        )


def _bind_first_image(here: Situation, fields: dict[str, Any]) -> Artifact:
    """Bind the image before its first build; otherwise the first change request would be blocked."""
    workload = parse_workload("workload", fields["workload"])
    image = declare_artifact(
        here.project, name=fields["image"], kind=ArtifactKind.IMAGE, by=here.caller
    )
    for target, artifact in list(unbound(here)):
        if artifact == image:
            bind(target, image, workload, by=here.caller)
    return image


STEP: Final = Pipeline()
