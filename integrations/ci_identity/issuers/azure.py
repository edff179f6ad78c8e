"""OIDC issuer for Azure Pipelines.

Claims: learn.microsoft.com, "Set an Azure Resource Manager workload identity service connection".
New connections use the Entra issuer; the older issuer is retired in July 2027. Jobs cannot choose
the audience, so only ``sub`` identifies them.
"""

import re

from integrations.ci_identity.issuers.base import UUID, OidcIssuerType


class Azure(OidcIssuerType):
    """An Azure DevOps service connection."""

    kind = "azure"
    title = "Azure DevOps"
    example_url = "https://login.microsoftonline.com/TENANT/v2.0"
    url_pattern = re.compile(
        rf"https://login\.microsoftonline\.com/{UUID.pattern}/v2\.0"
        rf"|https://vstoken\.dev\.azure\.com/{UUID.pattern}"
    )
    identity_claims = {"sub": re.compile(r"(/eid1/c/pub/t/|sc://|p://)[^*]+/[^*]+")}
    audience = "api://AzureADTokenExchange"
    identity_help = 'See "Issuer" and "Subject identifier" on the service connection.'
