"""GitHub Actions.

Claims: docs.github.com, "OpenID Connect reference" (github/docs, content/actions/reference/security/oidc.md).
``sub`` is not looked at: an owner may template it, and new repositories write it otherwise than old ones.
"""

import re
from collections.abc import Mapping

from integrations.ci_identity.issuers.port import DIGITS, Claims, Issuer


class GitHub(Issuer):
    """github.com, GitHub with data residency, and Enterprise Server."""

    kind = "github"
    title = "GitHub Actions"
    address = re.compile(
        r"https://token\.actions\.(githubusercontent\.com(/[\w-]+)?|[\w-]+\.ghe\.com)"
        r"|https://[^/]+/_services/token"
    )
    usual = "https://token.actions.githubusercontent.com"
    identity = {"repository_id": DIGITS, "repository_owner_id": DIGITS}
    further = (
        "environment", "ref", "ref_type", "event_name", "job_workflow_ref", "workflow_ref",
        "runner_environment", "repository_visibility",
    )  # fmt: skip
    example = "environment=production"
    refs = frozenset({"ref"})
    logged_claims = ("repository", "ref", "sha", "run_id", "run_attempt")
    where = (
        "gh api repos/OWNER/NAME --jq '.id, .owner.id' prints them; in a job they are "
        "$GITHUB_REPOSITORY_ID and $GITHUB_REPOSITORY_OWNER_ID."
    )

    def refusal(self, claims: Claims, wanted: Mapping[str, str]) -> str:
        """Refuse runs in which somebody outside may have written the code."""
        event = claims.get("event_name")
        if event == "pull_request_target":
            return "Runs of pull_request_target get no token: code of strangers may run in them."
        if event == "pull_request" and wanted.get("event_name") != event:
            return "Runs of pull requests get a token only where the trust names that event."
        return ""
