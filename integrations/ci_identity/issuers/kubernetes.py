"""Service accounts of Kubernetes: jobs of Tekton, Argo and whatever else runs in pods.

Claims: kubernetes.io/docs, "Managing Service Accounts" and "Configure Service Accounts for Pods"
(projected volumes). A name may be given again after an account was deleted; its uid never is.
"""

import re

from integrations.ci_identity.issuers.port import UUID, Claims, Issuer


class Kubernetes(Issuer):
    """A cluster's own issuer."""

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
    where = "kubectl get serviceaccount NAME -o jsonpath='{.metadata.uid}' tells the uid."

    def said(self, claims: Claims, name: str) -> str | None:
        """Return a claim; its own stand in a tree, as ``kubernetes.io/serviceaccount/uid``."""
        first, _, rest = name.partition("/")
        below = claims.get(first)
        if rest and isinstance(below, dict):
            return self.said(below, rest)
        return super().said(claims, name)
