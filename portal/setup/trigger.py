"""One form gives all pipeline targets of a project the same trigger."""

from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from functools import partial
from typing import Any, Final

from django import forms
from django.db import transaction

from catalog.actions.update_environment import update_environment
from catalog.forms.conditional_fields import describe_by_choice, show_field_when
from catalog.models import ConfigChange, User
from catalog.protection.errors import ApprovalRequired
from catalog.protection.proposal_context import review_together
from catalog.secrets.fields import CredentialField
from common.db.nesting import call_nested
from common.triggers.credentials import find_app_error, uses_github_app
from common.triggers.kinds import KINDS_WITH_REF, TriggerKind, find_address_error
from deployments.actions.set_target import TargetSpec, set_target
from deployments.executors.fields import PLAIN_TEXT_ATTRS
from deployments.executors.registry import get_executor
from integrations.ci_identity.pipelines.plan import PipelinePlan, is_pipeline_target
from portal.setup.oidc import get_deploy_branch, trust_deployment_job
from portal.setup.trigger_address import build_api_address

_CHOICES: Final = {
    TriggerKind.GITHUB: "GitHub Actions",
    TriggerKind.GITLAB_INPUTS: "GitLab, with an access token",
    TriggerKind.GITLAB_TRIGGER: "GitLab, with a pipeline trigger token",
    TriggerKind.AZURE: "Azure Pipelines",
    TriggerKind.JENKINS: "Jenkins",
    TriggerKind.WEBHOOK: "Signed webhook",
}
_DEFAULT_KINDS: Final = {
    "github": TriggerKind.GITHUB,
    "gitlab": TriggerKind.GITLAB_INPUTS,
    "azure": TriggerKind.AZURE,
    "jenkins": TriggerKind.JENKINS,
}
_GITLAB_KINDS: Final = (TriggerKind.GITLAB_INPUTS, TriggerKind.GITLAB_TRIGGER)
_SECRET_HELP: Final[dict[str, str]] = {
    TriggerKind.GITHUB: (
        "Leave empty to use the GitHub App, if an administrator lets this project start workflows. "
        "Otherwise, a fine-grained token with write access to Actions."
    ),
    TriggerKind.GITLAB_INPUTS: (
        "A project access token with the scope api. To run pipelines on a protected branch, it needs "
        "the role Maintainer. GitLab.com Free has none, so use a pipeline trigger token there."
    ),
    TriggerKind.GITLAB_TRIGGER: (
        "A trigger token from Settings > CI/CD, on any GitLab plan. Its creator must be allowed to "
        "merge to the branch. With it, Gatehouse cannot see a run that fails early."
    ),
    TriggerKind.AZURE: "An Azure personal access token with the scope Build (Read & execute).",
    TriggerKind.JENKINS: "For Jenkins, USER:API_TOKEN.",
    TriggerKind.WEBHOOK: "For a webhook, a signing secret.",
}


class PipelineTriggerForm(forms.Form):
    """How Gatehouse starts the generated pipeline's manual run."""

    kind = forms.ChoiceField(label="Start with", choices=list(_CHOICES.items()))
    address = forms.CharField(
        label="URL",
        max_length=400,
        help_text="The repository, such as https://github.com/acme/payments. For Azure, the pipeline's "
        "page. For Jenkins, the job of the default branch. For a webhook, its receiver.",
        widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
    )
    ref = forms.RegexField(
        r"^\w[\w./-]{0,199}\Z",
        label="Branch",
        strip=True,
        help_text="The job always starts on this branch, then checks out the approved commit. Whoever can "
        "push a trusted branch or tag can act as CI, so protect it.",
        error_messages={"invalid": "Enter a branch name, such as main."},
        widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
    )
    secret = CredentialField(
        label="Token",
        purpose="pipeline trigger",
        required=False,
        help_text=describe_by_choice("kind", _SECRET_HELP),
    )
    shared = forms.BooleanField(
        label="Other Gatehouse projects use this repository",
        required=False,
        help_text="A run then starts only this project's job. The pipeline must declare the input "
        "request_project, as the generated one does.",
    )

    def __init__(self, plan: PipelinePlan, data: Any = None) -> None:
        kind = _DEFAULT_KINDS.get(
            plan.project.pipeline_settings.get("system", "github"), TriggerKind.WEBHOOK
        )
        initial = {"kind": kind, "ref": get_deploy_branch(plan.project)}
        for environment in filter(is_pipeline_target, plan.environments):
            initial |= environment.target.options.get("trigger", {})
        super().__init__(data, initial=initial)
        self.project = plan.project
        self.fields["secret"].is_needed = True  # type: ignore[attr-defined]  # for components/field.html
        show_field_when(
            self.fields["ref"], "kind", [*KINDS_WITH_REF, TriggerKind.JENKINS], is_needed=True
        )
        show_field_when(self.fields["shared"], "kind", _GITLAB_KINDS)

    def clean_address(self) -> str:
        """Return the API's address, also for the URL of a repository or one of its pages."""
        address: str = self.cleaned_data["address"]
        kind = TriggerKind(self.cleaned_data.get("kind", TriggerKind.WEBHOOK))
        if kind in KINDS_WITH_REF and find_address_error(kind, address.rstrip("/")):
            try:
                address = build_api_address(kind, address, self.project)
            except ValueError as error:
                raise forms.ValidationError(str(error)) from error
        if problem := find_address_error(kind, address.rstrip("/")):
            raise forms.ValidationError(problem)
        return address

    def clean(self) -> None:
        """Require a token, unless the GitHub App can start the workflow."""
        fields = self.cleaned_data
        if self.errors or fields["secret"]:
            return
        if not uses_github_app(fields["kind"], fields["secret"]):
            self.add_error("secret", "Enter a token.")
        elif error := find_app_error(self.project.pk, fields["address"].rstrip("/")):
            self.add_error("secret", error)


def set_pipeline_trigger(
    plan: PipelinePlan, fields: Mapping[str, str], *, by: User
) -> ConfigChange | None:
    """Set the trigger, turn on automatic promotion and trust the job, all or nothing.

    Returns a change of the one review that protected environments need, if any.
    """
    with review_together() as review, transaction.atomic():
        for action in _list_actions(plan, fields, by):
            with suppress(ApprovalRequired):
                call_nested(action)
    return ConfigChange.objects.filter(review=review).first()


def _build_trigger(fields: Mapping[str, str]) -> dict[str, str]:
    """Leave out the fields that the kind does not use."""
    trigger = dict(fields)
    if fields["kind"] not in KINDS_WITH_REF:
        del trigger["ref"]
    if not (fields.get("shared") and fields["kind"] in _GITLAB_KINDS):
        trigger.pop("shared", None)
    return trigger


def _list_actions(
    plan: PipelinePlan, fields: Mapping[str, str], by: User
) -> Iterator[Callable[[], object]]:
    trigger = _build_trigger(fields)
    for environment in plan.environments:
        if is_pipeline_target(environment) and environment.target.options.get("trigger") != trigger:
            target = environment.target
            values = {field.name: field.of(target) for field in get_executor(target).fields}
            spec = TargetSpec(
                executor=target.executor,
                timeout_seconds=target.timeout_seconds,
                **values | {"trigger": trigger},
            )
            yield partial(set_target, environment, spec, by=by)
        if environment != plan.environments[0] and not environment.auto_promote:
            yield partial(update_environment, environment, auto_promote=True, by=by)
    yield partial(trust_deployment_job, plan.project, fields["ref"], by=by)
