"""Setup step: create the CI service account, and let the pipeline sign in as it."""

from contextlib import suppress
from typing import Any, Final

from django import forms
from django.urls import reverse

from catalog.actions.create_service_account import create_service_account
from catalog.actions.declare_artifact import declare_artifact
from catalog.actions.grant_membership import grant_membership
from catalog.actions.set_pipeline_settings import set_pipeline_settings
from catalog.actions.update_project import update_project
from catalog.artifacts.source_paths import ANY_ARTIFACT, MAX_PATHS
from catalog.models import ArtifactKind, Role, ServiceAccount
from catalog.permissions import Permission
from catalog.protection.errors import ApprovalRequired
from catalog.protection.proposal_context import review_together
from common.forms.outdated import reject_if_outdated
from integrations.ci_identity.pipelines.plan import DEFAULT_BUILD_OUTPUT
from integrations.ci_identity.pipelines.snippet import build_snippet
from integrations.ci_identity.pipelines.systems import CI_SYSTEMS
from integrations.ci_identity.pipelines.tokens import issue_pipeline_tokens
from integrations.git_providers.actions.set_release_branches import set_release_branches
from portal.setup.bindings import (
    bind_image,
    find_unbound_images,
)
from portal.setup.oidc import (
    get_deploy_branch,
    trust_deployment_job,
    trust_repository,
)
from portal.setup.pipeline_form import PipelineForm, find_newest_token
from portal.setup.state import SetupState
from portal.setup.step import OneTimeResult, SetupStep, StepProgress

_CI_ROLE: Final = "ci"
_BUILD_FILES: Final = ("Dockerfile", "build.sh", "deploy.sh")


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
        if state.is_model_path and not (state.has_ci_credential or state.skips_registry):
            message = "Optional. A model from a registry needs no pipeline, but code does."
            return StepProgress(messages=[message] if state.policies else [], is_optional=True)
        if not state.has_ci_credential:
            return StepProgress()
        messages, links = ["Waiting for the first build. This page updates automatically."], []
        system = CI_SYSTEMS.get(state.project.pipeline_settings.get("system", ""))
        if system and system.no_build_hint:
            messages.append(system.no_build_hint)
        if (token := find_newest_token(state)) and not token.is_confirmed:
            messages.append("Production is protected, so ask your reviewer to confirm the token.")
            url = reverse("catalog:config-change", args=[token.confirmation_id])
            links.append((url, "View confirmation"))
        return StepProgress(messages=messages, links=links, is_pending=True)

    def get_form(self, state: SetupState, data: Any = None) -> forms.Form:
        return reject_if_outdated(PipelineForm(state, data))

    def submit(self, state: SetupState, fields: dict[str, Any]) -> str | OneTimeResult:
        """Create the service account if needed, and an OIDC trust or a token that is shown only once."""
        kind, previous = fields["system"], state.project.pipeline_settings
        system = CI_SYSTEMS[kind]
        fields.setdefault("image", [])
        saved = set_pipeline_settings(
            state.project,
            system=kind,
            branch=fields.get("branch", ""),
            default_branch=fields.get("default_branch", ""),
            build_store=fields.get("build_store", ""),
            running_version=fields["running_version"],
            build_output=fields.get("build_output") or DEFAULT_BUILD_OUTPUT,
            file=fields["file"],
            files=[fields["file"] or system.file_name, *system.included_files, *_BUILD_FILES],
            other_images=[row.name for row in state.images if row.name not in fields["image"]],
            model=state.pipeline_model,
            is_model_only=previous.get("is_model_only", False),
            by=state.caller,
        )
        state.project.pipeline_settings = saved.pipeline_settings
        state.project.pipeline_files = saved.pipeline_files
        _set_source_paths(state, fields.get("source_paths"))
        if fields.get("branch") and fields["branch"] != previous.get("branch"):
            _add_release_branch(state, fields["branch"])
        _declare_images(state, fields)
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
        if (current := find_newest_token(state)) and not fields.get(f"token_after_{current.pk}"):
            return (
                "Saved. Your token is still valid. If you need a new one, select "
                "“Change connection” and “Create another token”."
            )
        snippet = build_snippet(state.project, kind)._replace(uses_oidc=False)
        with review_together():
            tokens = issue_pipeline_tokens(account, snippet, name=system.title, by=state.caller)
        return OneTimeResult(
            {"token": tokens.build, "deploy_token": tokens.deploy, "snippet": snippet}
        )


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


def _declare_images(state: SetupState, fields: dict[str, Any]) -> None:
    """Declare the images, so that the pipeline names them, and bind them before their first build."""
    known = {image.name for image in state.images}
    for name in fields["image"]:
        if name not in known:
            declare_artifact(state.project, name=name, kind=ArtifactKind.IMAGE, by=state.caller)
    del state.images
    workloads = dict(zip(fields["image"], fields.get("workload", ()), strict=False))
    for target, image in list(find_unbound_images(state)):
        if image.name in workloads:
            bind_image(target, image, workloads[image.name], by=state.caller)


STEP: Final = PipelineStep()
