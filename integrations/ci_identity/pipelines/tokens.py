"""The tokens of a generated pipeline that does not use OIDC."""

from datetime import timedelta
from typing import Final, NamedTuple

from django.utils import timezone

from catalog.actions.issue_token import issue_token
from catalog.models import ServiceAccount, User
from catalog.models.service_account import CI_JOB_SCOPES, DEPLOYMENT_JOB_SCOPES
from integrations.ci_identity.pipelines.plan import DEPLOY_TOKEN_NAME
from integrations.ci_identity.pipelines.snippet import Snippet

TOKEN_LIFETIME: Final = timedelta(days=90)


class PipelineTokens(NamedTuple):
    """The tokens' values. ``deploy`` is empty if the pipeline has no use for it."""

    build: str = ""
    deploy: str = ""


def issue_pipeline_tokens(
    account: ServiceAccount, snippet: Snippet, *, name: str, by: User
) -> PipelineTokens:
    """The job that deploys one request gets a token that cannot register builds or submit requests."""
    expires_at, deploy = timezone.now() + TOKEN_LIFETIME, ""
    if snippet.system.deploy_token_location and snippet.plan.runs_deploy_command:
        _, deploy = issue_token(
            account.user,
            name=DEPLOY_TOKEN_NAME,
            scopes=DEPLOYMENT_JOB_SCOPES,
            expires_at=expires_at,
            by=by,
        )
    _, build = issue_token(
        account.user, name=name, scopes=CI_JOB_SCOPES, expires_at=expires_at, by=by
    )
    return PipelineTokens(build, deploy)
