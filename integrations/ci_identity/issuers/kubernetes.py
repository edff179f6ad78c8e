"""OIDC issuer for Kubernetes service accounts, as used by Tekton, Argo and other pods.

Claims: kubernetes.io/docs, "Managing Service Accounts" and "Configure Service Accounts for Pods"
(projected volumes). A deleted account's name can be reused, but its UID cannot.
"""

import re

from integrations.ci_identity.issuers.port import UUID, Claims, Issuer


class Kubernetes(Issuer):
    """A cluster's service account issuer."""

    kind = "kubernetes"
    title = "Kubernetes"
    like = "https://kubernetes.default.svc.cluster.local"
    address = re.compile(
        r"https://(kubernetes\.default\.svc[\w.]*"
        r"|oidc\.eks\.[\w-]+\.amazonaws\.com(\.cn)?/id/\w+"
        r"|container\.googleapis\.com/v1/projects/.+"
        r"|[\w-]+\.oic\.prod-aks\.azure\.com/.+)"
    )
    identity = {
        "sub": re.compile(r"system:serviceaccount:[a-z0-9-]+:[a-z0-9.-]+"),
        "kubernetes.io/serviceaccount/uid": UUID,
    }
    algorithms = ("RS256", "ES256")
    logged_claims = ("sub", "kubernetes.io/pod/name")
    where = "Run kubectl get serviceaccount NAME -o jsonpath='{.metadata.uid}' to get the UID."

    def said(self, claims: Claims, name: str) -> str | None:
        """Return a claim, resolving nested paths such as ``kubernetes.io/serviceaccount/uid``."""
        first, _, rest = name.partition("/")
        nested = claims.get(first)
        if rest and isinstance(nested, dict):
            return self.said(nested, rest)
        return super().said(claims, name)
