"""OIDC issuer for Kubernetes service accounts, as used by Tekton, Argo and other pods.

Claims: kubernetes.io/docs, "Managing Service Accounts" and "Configure Service Accounts for Pods"
(projected volumes). A deleted account's name can be reused, but its UID cannot.
"""

import re

from integrations.ci_identity.issuers.base import UUID, Claims, OidcIssuerType


class Kubernetes(OidcIssuerType):
    """A cluster's service account issuer."""

    kind = "kubernetes"
    title = "Kubernetes"
    example_url = "https://kubernetes.default.svc.cluster.local"
    url_pattern = re.compile(
        r"https://(kubernetes\.default\.svc[\w.]*"
        r"|oidc\.eks\.[\w-]+\.amazonaws\.com(\.cn)?/id/\w+"
        r"|container\.googleapis\.com/v1/projects/.+"
        r"|[\w-]+\.oic\.prod-aks\.azure\.com/.+)"
    )
    identity_claims = {
        "sub": re.compile(r"system:serviceaccount:[a-z0-9-]+:[a-z0-9.-]+"),
        "kubernetes.io/serviceaccount/uid": UUID,
    }
    algorithms = ("RS256", "ES256")
    logged_claims = ("sub", "kubernetes.io/pod/name")
    identity_help = (
        "Run kubectl get serviceaccount NAME -o jsonpath='{.metadata.uid}' to get the UID."
    )

    def get_claim(self, claims: Claims, name: str) -> str | None:
        """Return a claim, resolving nested paths such as ``kubernetes.io/serviceaccount/uid``."""
        first, _, rest = name.partition("/")
        nested = claims.get(first)
        if rest and isinstance(nested, dict):
            return self.get_claim(nested, rest)
        return super().get_claim(claims, name)
