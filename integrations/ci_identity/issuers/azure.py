"""OIDC issuer for Azure Pipelines.

Service connections: learn.microsoft.com, "Set an Azure Resource Manager workload identity service
connection". New ones use the Entra issuer; the older issuer is retired in July 2027. A pipeline's own
token (``p://``) also has IDs and the ref; see the sample in github.com/sigstore/fulcio/issues/1803.
"""

import re
from collections.abc import Mapping
from typing import Final

from catalog.errors import InvalidInput
from integrations.ci_identity.issuers.base import DIGITS_PATTERN, UUID, OidcIssuerType

_EXCHANGE_AUDIENCE: Final = "api://AzureADTokenExchange"
_EXCHANGE_APPLICATION_ID: Final = "fb60f99c-7a34-4190-8149-302f77469936"
"""Entra's tokens name the same audience by its application ID."""
_PIPELINE_CLAIMS: Final = {
    "prj_id": (UUID, "the value of $(System.TeamProjectId)"),
    "def_id": (DIGITS_PATTERN, "the value of $(System.DefinitionId)"),
    "rpo_ref": (re.compile(r"refs/.+"), "a ref such as refs/heads/main or refs/tags/*"),
}


class Azure(OidcIssuerType):
    """An Azure DevOps pipeline or service connection."""

    kind = "azure"
    title = "Azure DevOps"
    example_url = "https://vstoken.dev.azure.com/ORGANIZATION_ID"
    url_pattern = re.compile(
        rf"https://login\.microsoftonline\.com/{UUID.pattern}/v2\.0"
        rf"|https://vstoken\.dev\.azure\.com/{UUID.pattern}"
    )
    identity_claims = {"sub": re.compile(r"(/eid1/c/pub/t/|sc://|p://)[^*]+/[^*]+")}
    optional_claims = (*_PIPELINE_CLAIMS, "org_id", "rpo_id")
    example_claim = "rpo_ref=refs/tags/*"
    ref_claims = frozenset({"rpo_ref"})
    repository_claims = ("sub", "def_id", "rpo_id")
    source_claims = ("rpo_uri", "rpo_ver", "rpo_ref")
    logged_claims = ("sub", "rpo_ref", "rpo_ver", "run_id")
    identity_help = (
        "For a pipeline, enter p://ORGANIZATION/PROJECT/PIPELINE and add the claims prj_id, def_id "
        'and rpo_ref. For a service connection, see its "Issuer" and "Subject identifier".'
    )

    def get_fixed_audiences(self, issuer: str) -> tuple[str, ...]:
        """Return the audience of Entra's token exchange, which jobs cannot change."""
        if issuer.startswith("https://login.microsoftonline.com/"):
            return (_EXCHANGE_APPLICATION_ID, _EXCHANGE_AUDIENCE)
        return (_EXCHANGE_AUDIENCE,)

    def validate_trust(self, required: Mapping[str, str]) -> None:
        """Require a pipeline's IDs and ref. Its names can be reassigned, and cover pull requests."""
        if not required["sub"].startswith("p://"):
            return
        for name, (pattern, source) in _PIPELINE_CLAIMS.items():
            if not pattern.fullmatch(required.get(name, "")):
                raise InvalidInput.for_field(
                    "claims", f"A trust for a pipeline requires the claim {name}. Enter {source}."
                )
