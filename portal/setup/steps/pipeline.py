"""Setup step: create the CI service account, and let the pipeline sign in as it."""

from contextlib import suppress
from datetime import timedelta
from typing import Any, Final

from django import forms
from django.urls import reverse
from django.utils import timezone

from catalog.actions.create_service_account import create_service_account
from catalog.actions.declare_artifact import declare_artifact
from catalog.actions.grant_membership import grant_membership
from catalog.actions.issue_token import issue_token
from catalog.actions.set_pipeline_settings import set_pipeline_settings
from catalog.actions.update_project import update_project
from catalog.artifacts.source_paths import ANY_ARTIFACT, MAX_PATHS, clean_paths
from catalog.errors import InvalidInput
from catalog.forms.conditional_fields import show_field_when
from catalog.models import ApiToken, ArtifactKind, Role, ServiceAccount
from catalog.models.artifact import ARTIFACT_NAME_VALIDATOR
from catalog.models.service_account import CI_JOB_SCOPES
from catalog.permissions import Permission
from catalog.protection.errors import ApprovalRequired
from catalog.protection.proposal_context import review_together
from deployments.executors.fields import PLAIN_TEXT_ATTRS
from integrations.ci_identity.pipelines.plan import DEFAULT_BUILD_OUTPUT, is_pipeline_target
from integrations.ci_identity.pipelines.snippet import build_snippet
from integrations.ci_identity.pipelines.systems import CI_SYSTEMS
from integrations.git_providers.actions.set_release_branches import set_release_branches
from portal.setup.bindings import (
    bind_image,
    binds_workloads,
    build_workload_field,
    find_unbound_images,
    parse_workload,
)
from portal.setup.oidc import (
    CLAIM_FIELDS,
    build_oidc_fields,
    get_deploy_branch,
    trust_deployment_job,
    trust_repository,
)
from portal.setup.state import SetupState
from portal.setup.step import OneTimeResult, SetupStep, StepProgress

_CI_ROLE: Final = "ci"
_BUILD_FILES: Final = ("Dockerfile", "build.sh", "deploy.sh")
_TOKEN_LIFETIME: Final = timedelta(days=90)


class PipelineForm(forms.Form):
    """Choose the CI system, how it signs in, and what it builds."""

    system = forms.ChoiceField(
        label="CI system", choices=[(kind, system.title) for kind, system in CI_SYSTEMS.items()]
    )
    use_token = forms.BooleanField(
        label="Use a token instead of OIDC",
        required=False,
        help_text="With OIDC, jobs prove which repository they belong to, and there is no "
        "secret to store. A token expires after 90 days.",
    )
    running_version = forms.CharField(
        label="Version in production today",
        required=False,
        help_text="Its Git tag or commit. Two people approve the first release, which covers the commits "
        "since then. Leave empty for a new service.",
        widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
    )
    build_output = forms.CharField(
        label="Build output",
        initial=DEFAULT_BUILD_OUTPUT,
        required=False,
        help_text="Keep this for a container image. Otherwise, enter the file that you deploy, "
        "such as dist/app.tar.gz.",
        widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
    )
    source_paths = forms.CharField(
        label="Folders in a monorepo",
        required=False,
        help_text="Such as services/api, libs. Commits to other folders then add no authors. The pipeline "
        "file, Dockerfile, build.sh and deploy.sh always count. Leave empty for the whole repository.",
        widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
    )
    build_store = forms.CharField(
        label="Where builds are kept",
        required=False,
        help_text="Not for images. CI artifacts expire, so name a bucket, URL or shared folder from which "
        "a rollback can fetch the file, such as s3://acme-builds.",
        widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
    )
    default_branch = forms.CharField(
        label="Default branch",
        initial="main",
        required=False,
        help_text="The job that deploys one request runs here. Anyone who can push a trusted branch or tag "
        "can act as CI, so protect both.",
        widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
    )
    branch = forms.CharField(
        label="Release branch",
        required=False,
        help_text="Each commit on it becomes a release. Leave empty to release tags.",
        widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
    )

    def __init__(self, state: SetupState, data: Any = None) -> None:
        super().__init__(data, initial=state.project.pipeline_settings)
        self.project = state.project
        if not (state.reads_code_reviews or self.initial.get("branch")):
            del self.fields["branch"]
        elif not self.initial:
            self.fields["branch"].initial = "main"
        if state.project.source_paths or not state.permissions.has(Permission.MANAGE_PROJECT):
            del self.fields["source_paths"]
        oidc_fields = dict(build_oidc_fields())
        self.fields |= oidc_fields
        self.order_fields(["system", "use_token", *oidc_fields, "default_branch"])
        show_field_when(self.fields["default_branch"], "system", CLAIM_FIELDS, is_needed=True)
        self.fields["default_branch"].widget.attrs["data-unless"] = "use_token"
        if not any(map(is_pipeline_target, state.environments)):
            del self.fields["default_branch"], self.fields["build_store"]
        show_field_when(self.fields["use_token"], "system", CLAIM_FIELDS)
        if token := _find_newest_token(state):
            self.fields["use_token"].initial = not build_snippet(state.project).uses_oidc
            # The name identifies the token, so a resubmitted form does not ask for another.
            self.fields[f"token_after_{token.pk}"] = forms.BooleanField(
                label="Create another token",
                required=False,
                help_text="The current token stays valid until it expires or you revoke it.",
            )
        has_bindings = (
            state.first_image is not None and next(find_unbound_images(state), None) is None
        )
        if state.has_builds or has_bindings or not any(map(binds_workloads, state.targets)):
            return
        name = state.first_image.name if state.first_image else f"{state.project.slug}-api"
        self.fields["image"] = forms.CharField(
            label="Image name",
            initial=name,
            disabled=state.first_image is not None,
            max_length=200,
            validators=[ARTIFACT_NAME_VALIDATOR],
            help_text="The first image that the pipeline builds, without registry or tag.",
            widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
        )
        self.fields["workload"] = build_workload_field(state, name, label="Workload")

    def clean_source_paths(self) -> list[str]:
        paths = list(filter(str.strip, self.cleaned_data["source_paths"].split(",")))
        try:
            return clean_paths("source_paths", paths)
        except InvalidInput as error:
            raise forms.ValidationError(error.message) from error

    def clean_build_store(self) -> str:
        """A shell script usually runs on one machine, which can keep the builds."""
        fields = self.cleaned_data
        if fields["build_store"] or (fields.get("build_output") or DEFAULT_BUILD_OUTPUT).endswith(
            ".json"
        ):
            return str(fields["build_store"])
        if fields.get("system") == "shell":
            return "~/gatehouse-builds"
        raise forms.ValidationError(
            "Enter where builds are kept. The deployment job fetches the file from there."
        )

    def clean(self) -> None:
        """Require the IDs for OIDC, unless none is entered and the CI system is already trusted."""
        fields, kind = self.cleaned_data, self.cleaned_data.get("system", "")
        fields["use_token"] = fields["use_token"] or kind not in CLAIM_FIELDS
        if fields["use_token"]:
            return
        names = [f"{kind}_{claim}" for claim in CLAIM_FIELDS[kind]]
        fields["add_trust"] = any(map(fields.get, names))
        has_new_ref = fields.get("branch", "") != self.initial.get("branch", "")
        if fields["add_trust"] or has_new_ref or not build_snippet(self.project, kind).uses_oidc:
            for name in (*names, f"{kind}_issuer"):
                if not fields.get(name):
                    self.add_error(name, "Enter this value, or use a token instead.")


class PipelineStep(SetupStep):
    """The service account can register builds and submit requests, but cannot approve them."""

    name = "pipeline"
    position = 40
    title = "Pipeline"
    lead = "Your pipeline reports each build to Gatehouse, and asks before it deploys."
    submit_label = "Create pipeline"
    edit_label = "Change connection"
    required_permission = Permission.MANAGE_SERVICE_ACCOUNTS

    def get_progress(self, state: SetupState) -> StepProgress:
        """Complete when a build is registered."""
        if state.has_builds:
            page = reverse("portal:pipeline", args=[state.project.slug])
            return StepProgress(
                is_done=True,
                messages=["The first build has arrived."],
                links=[(page, "View pipeline")],
            )
        if state.is_model_path and not state.has_ci_credential:
            message = "Optional. Models need no pipeline, but your service's code does."
            return StepProgress(messages=[message] if state.policies else [], is_optional=True)
        if not state.has_ci_credential:
            return StepProgress()
        return StepProgress(
            messages=["Waiting for the first build. This page updates automatically."],
            is_pending=True,
        )

    def get_form(self, state: SetupState, data: Any = None) -> forms.Form:
        return PipelineForm(state, data)

    def submit(self, state: SetupState, fields: dict[str, Any]) -> str | OneTimeResult:
        """Create the service account if needed, and an OIDC trust or a token that is shown only once."""
        kind, previous_branch = fields["system"], state.project.pipeline_settings.get("branch")
        saved = set_pipeline_settings(
            state.project,
            system=kind,
            branch=fields.get("branch", ""),
            default_branch=fields.get("default_branch", ""),
            build_store=fields.get("build_store", ""),
            running_version=fields["running_version"],
            build_output=fields["build_output"] or DEFAULT_BUILD_OUTPUT,
            files=[CI_SYSTEMS[kind].file_name, *_BUILD_FILES],
            by=state.caller,
        )
        state.project.pipeline_settings = saved.pipeline_settings
        state.project.pipeline_files = saved.pipeline_files
        _set_source_paths(state, fields.get("source_paths"))
        if fields.get("branch") and fields["branch"] != previous_branch:
            _add_release_branch(state, fields["branch"])
        if "image" in fields:
            _bind_first_image(state, fields)
        account = _get_or_create_account(state)
        if not fields["use_token"]:
            with review_together():
                if fields["add_trust"]:
                    trust_repository(account, kind, fields, by=state.caller)
                if "default_branch" in fields:
                    trust_deployment_job(
                        state.project, get_deploy_branch(state.project), by=state.caller
                    )
            return "Your pipeline is ready to copy."
        if (current := _find_newest_token(state)) and not fields.get(f"token_after_{current.pk}"):
            return (
                "Saved. Your token is still valid. If you need a new one, select "
                "“Change connection” and “Create another token”."
            )
        _, token = issue_token(
            account.user,
            name=CI_SYSTEMS[kind].title,
            scopes=CI_JOB_SCOPES,
            expires_at=timezone.now() + _TOKEN_LIFETIME,
            by=state.caller,
        )
        snippet = build_snippet(state.project, kind)._replace(uses_oidc=False)
        return OneTimeResult({"token": token, "snippet": snippet})


def _set_source_paths(state: SetupState, folders: list[str] | None) -> None:
    """Add the pipeline's files, so that older CLIs count them too. A protected project gets a proposal."""
    project = state.project
    setting = {ANY_ARTIFACT: folders} if folders else project.source_paths
    if not (setting and state.permissions.has(Permission.MANAGE_PROJECT)):
        return
    with_files = {
        name: [*dict.fromkeys([*paths, *project.pipeline_files])][:MAX_PATHS] if paths else []
        for name, paths in setting.items()
    }
    with suppress(ApprovalRequired):
        update_project(project, source_paths=with_files, by=state.caller)


def _add_release_branch(state: SetupState, branch: str) -> None:
    """In a protected project, this proposes the change, and setup continues."""
    if state.permissions.has(Permission.MANAGE_PROJECT):
        for row in state.project.repositories.active().filter(release_branches__isnull=False):
            with suppress(ApprovalRequired):
                set_release_branches(
                    row.pk, release_branches=[*row.branches, branch], by=state.caller
                )


def _find_newest_token(state: SetupState) -> ApiToken | None:
    tokens = ApiToken.objects.usable().filter(
        user__service_account__project=state.project, user__username=f"{state.project.slug}-ci"
    )
    return tokens.order_by("pk").last()


def _get_or_create_account(state: SetupState) -> ServiceAccount:
    name = f"{state.project.slug}-ci"
    account = ServiceAccount.objects.filter(project=state.project, user__username=name).first()
    if account is None:
        account = create_service_account(
            state.project, username=name, description="CI pipeline", by=state.caller
        )
    if not account.user.memberships.active().filter(project=state.project).exists():
        role = Role.objects.get(slug=_CI_ROLE)
        grant_membership(state.project, role=role, user=account.user, by=state.caller)
    return account


def _bind_first_image(state: SetupState, fields: dict[str, Any]) -> None:
    """Bind the image before its first build; otherwise the first change request would be blocked."""
    workload = parse_workload("workload", fields["workload"])
    image = declare_artifact(
        state.project, name=fields["image"], kind=ArtifactKind.IMAGE, by=state.caller
    )
    for target, artifact in list(find_unbound_images(state)):
        if artifact == image:
            bind_image(target, image, workload, by=state.caller)


STEP: Final = PipelineStep()
