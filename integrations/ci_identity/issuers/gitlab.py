"""GitLab, in the cloud and at home.

Claims: docs.gitlab.com, "OpenID Connect authentication using ID tokens"
(doc/ci/secrets/id_token_authentication.md). Truth values are texts there. A token may live as long as its
job, and a job has one only.
"""

import re
from collections.abc import Mapping

from integrations.ci_identity.issuers.port import DIGITS, Claims, Issuer


class GitLab(Issuer):
    """An installation of GitLab; its address is the issuer."""

    kind = "gitlab"
    title = "GitLab"
    address = re.compile(r"https://gitlab\.com")
    usual = "https://gitlab.com"
    identity = {"project_id": DIGITS, "namespace_id": DIGITS}
    further = (
        "ref_protected", "ref_path", "environment", "environment_protected", "deployment_tier",
        "pipeline_source", "ci_config_ref_uri", "runner_environment",
    )  # fmt: skip
    example = "ref_protected=true"
    refs = frozenset({"ref_path"})
    logged_claims = ("project_path", "ref_path", "sha", "pipeline_id", "job_id")
    where = "In a job they are $CI_PROJECT_ID and $CI_PROJECT_NAMESPACE_ID."

    def refusal(self, claims: Claims, wanted: Mapping[str, str]) -> str:
        """Refuse runs for merge requests: those of forks run in the project itself."""
        source = claims.get("pipeline_source")
        if source == "merge_request_event" and wanted.get("pipeline_source") != source:
            return "Pipelines of merge requests get a token only where the trust names that source."
        return ""
