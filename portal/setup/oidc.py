"""The fields with which the wizard trusts a repository's jobs."""

from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any, Final

from django import forms

from catalog.errors import AlreadyExists, InvalidInput, Unavailable
from catalog.forms.conditional_fields import show_field_when
from catalog.models import Project, ServiceAccount, User
from catalog.models.service_account import DEPLOYMENT_JOB_SCOPES
from deployments.executors.fields import PLAIN_TEXT_ATTRS
from integrations.ci_identity.actions.create_trust import create_oidc_trust
from integrations.ci_identity.actions.revoke_trust import revoke_oidc_trust
from integrations.ci_identity.issuers.base import ANY_TAG_REF_GLOB
from integrations.ci_identity.issuers.registry import get_issuer_types
from integrations.ci_identity.models import Trust

CLAIM_FIELDS: Final = {
    "github": {
        "repository_id": ("Repository ID", "Run: gh api repos/OWNER/NAME --jq .id"),
        "repository_owner_id": ("Owner ID", "Run: gh api repos/OWNER/NAME --jq .owner.id"),
    },
    "gitlab": {
        "project_id": ("GitLab project ID", "In the project's general settings."),
        "namespace_id": ("Group ID", "In the general settings of the project's group."),
    },
    "circleci": {
        "oidc.circleci.com/org-id": ("Organization ID", "In the organization settings."),
        "oidc.circleci.com/project-id": ("CircleCI project ID", "In the project settings."),
        "oidc.circleci.com/vcs-origin": ("Repository", "Such as github.com/acme/payments."),
    },
    "jenkins": {
        "sub": ("Multibranch project URL", "Such as https://jenkins.example.com/job/payments/.")
    },
    "azure": {
        "sub": ("Pipeline path", "In the form p://ORGANIZATION/PROJECT/PIPELINE."),
        "prj_id": ("Azure project ID", "In a job: $(System.TeamProjectId)"),
        "def_id": ("Definition ID", "In a job: $(System.DefinitionId)"),
    },
    "buildkite": {
        "organization_id": ("Organization ID", "In a job: $BUILDKITE_ORGANIZATION_ID"),
        "pipeline_id": ("Pipeline ID", "In a job: $BUILDKITE_PIPELINE_ID"),
    },
}
"""For each CI system, the label and help text of the claims that identify a repository."""


def build_oidc_fields() -> Iterator[tuple[str, forms.Field]]:
    """Yield the fields of all CI systems. Each is shown only for its own."""
    for kind, claims in CLAIM_FIELDS.items():
        issuer = get_issuer_types()[kind]
        hint = (
            "Change this only for a self-hosted server."
            if issuer.default_url
            else f"Such as {issuer.example_url}."
        )
        hint += " When you save, Gatehouse fetches the signing keys from this URL."
        for name, (label, help_text) in {**claims, "issuer": ("Issuer URL", hint)}.items():
            field = forms.CharField(
                label=label,
                help_text=help_text,
                required=False,
                max_length=500,
                initial=issuer.default_url if name == "issuer" else "",
                widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
            )
            show_field_when(field, "system", [kind], is_needed=True)
            field.widget.attrs["data-unless"] = "use_token"
            yield f"{kind}_{name}", field


def trust_repository(
    account: ServiceAccount, kind: str, fields: Mapping[str, Any], *, by: User
) -> None:
    """Trust the repository's jobs. Where the CI system can tell, only for the refs that it releases."""
    claims = {name: fields[f"{kind}_{name}"] for name in CLAIM_FIELDS[kind]}
    ref = f"refs/heads/{fields['branch']}" if fields.get("branch") else ANY_TAG_REF_GLOB
    claims |= dict.fromkeys(get_issuer_types()[kind].ref_claims, ref)
    for trust in account.trusts.filter(
        ended_at=None, issuer=fields[f"{kind}_issuer"], claims=claims
    ):
        if trust.is_for_deployments:  # the default branch becomes the release branch
            revoke_oidc_trust(trust, by=by)
    try:
        create_oidc_trust(account, issuer=fields[f"{kind}_issuer"], kind=kind, claims=claims, by=by)
    except AlreadyExists:
        return
    except Unavailable as error:
        message = f"{error.message} Check the URL, or use a token instead."
        raise InvalidInput.for_field(f"{kind}_issuer", message) from error
    except InvalidInput as error:
        renamed = {
            f"{kind}_{name.removeprefix('claims.')}": texts for name, texts in error.fields.items()
        }
        raise InvalidInput(error.message, fields=renamed) from error


def get_deploy_branch(project: Project) -> str:
    """Return the branch whose pipeline file has the job that deploys one request."""
    settings = project.pipeline_settings
    return str(settings.get("branch") or settings.get("default_branch") or "main")


def trust_deployment_job(project: Project, branch: str, *, by: User) -> None:
    """Let that job read, claim and report deployments, in the repository that the wizard has trusted."""
    trusts = Trust.objects.active().filter(
        account__project=project, kind=project.pipeline_settings.get("system", "")
    )
    build = next((row for row in trusts if not row.is_single_purpose), None)
    if build is None or not (kind := get_issuer_types()[build.kind]).ref_claims:
        return
    claims = {name: build.claims[name] for name in kind.identity_claims}
    claims |= dict.fromkeys(kind.ref_claims, f"refs/heads/{branch}")
    is_build_ref = all(build.claims.get(name) in {None, claims[name]} for name in kind.ref_claims)
    for event in kind.manual_run_claims if is_build_ref else [{}]:
        with suppress(AlreadyExists):
            create_oidc_trust(
                build.account, issuer=build.issuer, kind=build.kind, claims={**claims, **event},
                scopes=DEPLOYMENT_JOB_SCOPES, keys=build.keys, check_issuer=False, by=by,
            )  # fmt: skip
