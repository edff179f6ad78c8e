"""OIDC issuer for CircleCI.

Claims: circleci.com/docs/openid-connect-tokens (circleci/circleci-docs). Tokens have no ``jti``.
Forks receive tokens if "pass secrets to forked builds" is on, and only the VCS origin distinguishes
them.
"""

import re
from collections.abc import Mapping
from typing import Final

from integrations.ci_identity.issuers.port import UUID, Claims, Issuer

_OURS: Final = "oidc.circleci.com/"


class CircleCI(Issuer):
    """A CircleCI organization. Its ID is part of the issuer URL."""

    kind = "circleci"
    title = "CircleCI"
    like = "https://oidc.circleci.com/org/ORGANIZATION_ID"
    address = re.compile(rf"https://oidc\.circleci\.com(/org/{UUID.pattern})?")
    identity = {
        f"{_OURS}org-id": UUID,
        f"{_OURS}project-id": UUID,
        f"{_OURS}vcs-origin": re.compile(r"[\w.-]+(/[\w.~-]+)+"),
    }
    further = (f"{_OURS}vcs-ref", f"{_OURS}pipeline-definition-id")
    example = "oidc.circleci.com/vcs-ref=refs/heads/main"
    refs = frozenset({f"{_OURS}vcs-ref"})
    logged_claims = (
        f"{_OURS}vcs-origin",
        f"{_OURS}vcs-ref",
        f"{_OURS}workflow-id",
        f"{_OURS}job-id",
    )
    where = (
        "The IDs are in the organization and project settings. The origin looks like "
        "github.com/acme/payments."
    )

    def refusal(self, claims: Claims, required: Mapping[str, str]) -> str:
        """Reject jobs with an interactive SSH session."""
        if self.said(claims, f"{_OURS}ssh-rerun") == "true":
            return "Jobs that are rerun with SSH cannot get a token, because they allow interactive access."
        return ""
