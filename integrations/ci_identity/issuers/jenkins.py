"""Jenkins with the plug-in "OpenID Connect Provider".

Claims: jenkinsci/oidc-provider-plugin, its README and IdTokenCredentials.java. A credential in a team's
own folder has an issuer and a key of its own; ``sub`` is the job's address. Claim templates are written by
whoever builds.
"""

import re

from integrations.ci_identity.issuers.port import Issuer


class Jenkins(Issuer):
    """A credential of Jenkins."""

    kind = "jenkins"
    title = "Jenkins"
    like = "https://jenkins.example.com/oidc/job/payments"
    address = re.compile(r"https?://[^/]+(/[^?#]*)?/oidc(/job/[^?#]*)?")
    identity = {"sub": re.compile(r"https?://[^\s*]+/job/[^\s*]+/")}
    logged_claims = ("sub", "build_number")
    where = (
        "The job's own address, $JOB_URL. The issuer stands at the credential, best in the "
        "team's own folder."
    )
