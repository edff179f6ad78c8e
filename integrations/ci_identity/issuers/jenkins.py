"""OIDC issuer for Jenkins with the "OpenID Connect Provider" plugin.

Claims: jenkinsci/oidc-provider-plugin, its README and IdTokenCredentials.java. A credential in a
team's folder has its own issuer and key, and ``sub`` is the job URL. Custom claims are not used,
because build authors control their templates.
"""

import re

from integrations.ci_identity.issuers.base import OidcIssuerType


class Jenkins(OidcIssuerType):
    """A Jenkins OIDC credential."""

    kind = "jenkins"
    title = "Jenkins"
    example_url = "https://jenkins.example.com/oidc/job/payments"
    url_pattern = re.compile(r"https?://[^/]+(/[^?#]*)?/oidc(/job/[^?#]*)?")
    identity_claims = {"sub": re.compile(r"https?://[^\s*]+/job/[^\s*]+/")}
    logged_claims = ("sub", "build_number")
    identity_help = (
        "Use the job's URL ($JOB_URL). The issuer is shown on the credential, which should be in "
        "the team's own folder."
    )
