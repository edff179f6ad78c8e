"""OIDC issuer for GitHub Actions.

Claims: docs.github.com, "OpenID Connect reference" (github/docs,
content/actions/reference/security/oidc.md). ``sub`` is ignored because owners can customize it and
its format differs between new and old repositories.
"""

import re
from collections.abc import Mapping
from typing import Final

from integrations.ci_identity.issuers.base import DIGITS_PATTERN, Claims, OidcIssuerType

_UNMERGED_EVENTS: Final = {"pull_request": "Pull request", "merge_group": "Merge queue"}


class GitHub(OidcIssuerType):
    """github.com, GitHub with data residency, and Enterprise Server."""

    kind = "github"
    title = "GitHub Actions"
    url_pattern = re.compile(
        r"https://token\.actions\.(githubusercontent\.com(/[\w-]+)?|[\w-]+\.ghe\.com)"
        r"|https://[^/]+/_services/token"
    )
    default_url = "https://token.actions.githubusercontent.com"
    identity_claims = {"repository_id": DIGITS_PATTERN, "repository_owner_id": DIGITS_PATTERN}
    optional_claims = (
        "environment", "ref", "ref_type", "event_name", "job_workflow_ref", "workflow_ref",
        "runner_environment", "repository_visibility",
    )  # fmt: skip
    example_claim = "environment=production"
    ref_claims = frozenset({"ref"})
    manual_run_claims = ({"event_name": "workflow_dispatch"},)
    repository_claims = ("repository_id", "workflow_ref", "job_workflow_ref")
    source_claims = ("repository", "sha", "ref")
    starter_claims = {"login": "actor"}
    logged_claims = ("repository", "ref", "sha", "run_id", "run_attempt")
    identity_help = (
        "Run gh api repos/OWNER/NAME --jq '.id, .owner.id' to get the IDs. In a job, they are "
        "$GITHUB_REPOSITORY_ID and $GITHUB_REPOSITORY_OWNER_ID."
    )

    def get_denial_reason(self, claims: Claims, required: Mapping[str, str]) -> str:
        """Reject runs that may execute unmerged code, or code from outside contributors."""
        event = str(claims.get("event_name"))
        if event == "pull_request_target":
            return "pull_request_target runs cannot get a token, because they may execute untrusted code."
        if event in _UNMERGED_EVENTS and required.get("event_name") != event:
            runs = _UNMERGED_EVENTS[event]
            return f"{runs} runs get a token only if the trust includes event_name={event}."
        return ""
