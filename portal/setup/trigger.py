"""One form gives all pipeline targets of a project the same trigger."""

from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from functools import partial
from typing import Any, Final
from urllib.parse import quote, urljoin, urlsplit

from django import forms
from django.db import transaction

from catalog.actions.update_environment import update_environment
from catalog.forms.conditional_fields import show_field_when
from catalog.models import ConfigChange, User
from catalog.protection.errors import ApprovalRequired
from catalog.protection.proposal_context import review_together
from catalog.secrets.fields import CredentialField
from common.db.nesting import call_nested
from common.triggers.kinds import KINDS_WITH_REF, TriggerKind, find_address_error
from deployments.actions.set_target import TargetSpec, set_target
from deployments.executors.fields import PLAIN_TEXT_ATTRS
from deployments.executors.registry import get_executor
from integrations.ci_identity.pipelines.plan import PipelinePlan, is_pipeline_target
from portal.configuration.copying.repositories import read_repository
from portal.setup.oidc import get_deploy_branch, trust_deployment_job

_CHOICES: Final = {
    TriggerKind.GITHUB: "GitHub Actions",
    TriggerKind.GITLAB_INPUTS: "GitLab, with an access token",
    TriggerKind.GITLAB_TRIGGER: "GitLab, with a pipeline trigger token",
    TriggerKind.JENKINS: "Jenkins",
    TriggerKind.WEBHOOK: "Signed webhook",
}
_DEFAULT_KINDS: Final = {
    "github": TriggerKind.GITHUB,
    "gitlab": TriggerKind.GITLAB_INPUTS,
    "jenkins": TriggerKind.JENKINS,
}


class PipelineTriggerForm(forms.Form):
    """How Gatehouse starts the generated pipeline's manual run."""

    kind = forms.ChoiceField(label="Start with", choices=list(_CHOICES.items()))
    address = forms.CharField(
        label="URL",
        max_length=400,
        help_text="The repository, such as https://github.com/acme/payments. For Jenkins, the job of the "
        "default branch. For a webhook, its receiver.",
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
        help_text="GitHub: a fine-grained token with write access to Actions. GitLab: an "
        "access token with the "
        "scope api, or a trigger token. Jenkins: USER:API_TOKEN. Webhook: a signing secret.",
    )

    def __init__(self, plan: PipelinePlan, data: Any = None) -> None:
        kind = _DEFAULT_KINDS.get(
            plan.project.pipeline_settings.get("system", "github"), TriggerKind.WEBHOOK
        )
        initial = {"kind": kind, "ref": get_deploy_branch(plan.project)}
        for environment in filter(is_pipeline_target, plan.environments):
            initial |= environment.target.options.get("trigger", {})
        super().__init__(data, initial=initial)
        show_field_when(
            self.fields["ref"], "kind", [*KINDS_WITH_REF, TriggerKind.JENKINS], is_needed=True
        )

    def clean_address(self) -> str:
        """Return the API's address, also for the URL of a repository or one of its pages."""
        address: str = self.cleaned_data["address"]
        kind = TriggerKind(self.cleaned_data.get("kind", TriggerKind.WEBHOOK))
        if kind in KINDS_WITH_REF and find_address_error(kind, address.rstrip("/")):
            try:
                address = _build_api_address(kind, address)
            except ValueError as error:
                raise forms.ValidationError(str(error)) from error
        if problem := find_address_error(kind, address.rstrip("/")):
            raise forms.ValidationError(problem)
        return address


def _build_api_address(kind: TriggerKind, address: str) -> str:
    default = "https://github.com" if kind == TriggerKind.GITHUB else "https://gitlab.com"
    url = urlsplit(urljoin(default, read_repository(address)))
    server, path = f"{url.scheme}://{url.netloc}", url.path.strip("/")
    if kind != TriggerKind.GITHUB:
        return f"{server}/api/v4/projects/{quote(path, safe='')}"
    is_hosted = url.netloc == "github.com" or url.netloc.endswith(".ghe.com")
    api = f"https://api.{url.netloc}" if is_hosted else f"{server}/api/v3"
    workflow = address.partition("/workflows/")[2].partition("?")[0] or "release.yml"
    return f"{api}/repos/{path}/actions/workflows/{workflow}"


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


def _list_actions(
    plan: PipelinePlan, fields: Mapping[str, str], by: User
) -> Iterator[Callable[[], object]]:
    trigger = {
        name: value
        for name, value in fields.items()
        if name != "ref" or fields["kind"] in KINDS_WITH_REF
    }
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
