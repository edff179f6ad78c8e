"""OIDC issuer for GitLab.com and self-managed GitLab.

Claims: docs.gitlab.com, "OpenID Connect authentication using ID tokens"
(doc/ci/secrets/id_token_authentication.md). Booleans are encoded as strings. Each job has one
token, which can be valid for as long as the job runs.
"""

import re
from collections.abc import Mapping

from integrations.ci_identity.issuers.base import DIGITS_PATTERN, Claims, OidcIssuerType


class GitLab(OidcIssuerType):
    """A GitLab instance. Its URL is the issuer."""

    kind = "gitlab"
    title = "GitLab"
    url_pattern = re.compile(r"https://gitlab\.com")
    default_url = "https://gitlab.com"
    identity_claims = {"project_id": DIGITS_PATTERN, "namespace_id": DIGITS_PATTERN}
    optional_claims = (
        "ref_protected", "ref_path", "environment", "environment_protected", "deployment_tier",
        "pipeline_source", "ci_config_ref_uri", "runner_environment",
    )  # fmt: skip
    example_claim = "ref_protected=true"
    ref_claims = frozenset({"ref_path"})
    manual_run_claims = tuple({"pipeline_source": name} for name in ("api", "trigger", "web"))
    repository_claims = ("project_id", "ci_config_ref_uri")
    source_claims = ("project_path", "sha", "ref_path")
    starter_claims = {"login": "user_login", "email": "user_email"}
    logged_claims = ("project_path", "ref_path", "sha", "pipeline_id", "job_id")
    identity_help = "In a job, the IDs are $CI_PROJECT_ID and $CI_PROJECT_NAMESPACE_ID."

    def get_job_source(self, claims: Claims) -> tuple[str, str]:
        """A merged results pipeline has the ref of its source branch."""
        is_merge = claims.get("pipeline_source") == "merge_request_event"
        return ("", "") if is_merge else super().get_job_source(claims)

    def get_denial_reason(self, claims: Claims, required: Mapping[str, str]) -> str:
        """Reject merge request pipelines, because those from forks can run in the parent project."""
        source = claims.get("pipeline_source")
        if source == "merge_request_event" and required.get("pipeline_source") != source:
            return (
                "Merge request pipelines get a token only if the trust includes "
                "pipeline_source=merge_request_event."
            )
        return ""
