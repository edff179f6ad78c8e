"""CircleCI.

Claims: circleci.com/docs/openid-connect-tokens (circleci/circleci-docs). Tokens have no id of their own.
Forks get them where "pass secrets to forked builds" is on, and then only the origin tells them apart.
"""

import re
from collections.abc import Mapping
from typing import Final

from integrations.ci_identity.issuers.port import UUID, Claims, Issuer

_OURS: Final = "oidc.circleci.com/"


class CircleCI(Issuer):
    """An organisation of CircleCI; its id stands in the issuer's address."""

    kind = "circleci"
    title = "CircleCI"
    like = "https://oidc.circleci.com/org/ and the organisation's id"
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
        "The ids stand in the settings of the organisation and the project; the origin is "
        "github.com/acme/payments."
    )

    def refusal(self, claims: Claims, wanted: Mapping[str, str]) -> str:
        """Refuse a job in which somebody sits at a terminal."""
        if self.said(claims, f"{_OURS}ssh-rerun") == "true":
            return "A job that was run again with SSH gets no token: somebody may type in it."
        return ""
