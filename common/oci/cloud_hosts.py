"""The host names of cloud registries, and the repositories that Gatehouse's own identity may read."""

import re
from collections.abc import Iterable
from typing import Final

from django.core.exceptions import ImproperlyConfigured

ECR_HOST: Final = re.compile(
    r"[0-9]{12}\.dkr[.-]ecr(?P<fips>-fips)?\.(?P<region>[a-z]{2,4}(-[a-z]+)+-[0-9]+)"
    r"\.(?P<domain>amazonaws\.com(\.cn)?|on\.aws)"
)
"""See https://docs.aws.amazon.com/general/latest/gr/ecr.html."""
ACR_HOST: Final = re.compile(r"[a-z0-9-]+\.azurecr\.io")
_GRANT: Final = re.compile(r"(?P<project>[\w-]+)=(?P<host>[^/]+)(?P<path>(/[a-z0-9._-]+)*)/?")


def get_ecr_api_url(host: str) -> str:
    """Return the URL that issues an ECR registry's passwords. Empty for any other host."""
    if not (match := ECR_HOST.fullmatch(host)):
        return ""
    domain = "api.aws" if match["domain"] == "on.aws" else match["domain"]
    return f"https://api.ecr{match['fips'] or ''}.{match['region']}.{domain}"


def parse_identity_grants(entries: Iterable[str]) -> list[tuple[str, str]]:
    """Return the project slug and the ``host[/path]`` of each ``project=host[/path]``.

    Raises:
        ImproperlyConfigured: An entry has another format, or the host is not in ECR or ACR.
    """
    grants = []
    for entry in entries:
        match = _GRANT.fullmatch(entry)
        if not (match and (ECR_HOST.fullmatch(match["host"]) or ACR_HOST.fullmatch(match["host"]))):
            raise ImproperlyConfigured(
                f"REGISTRY_IDENTITY_GRANTS contains {entry!r}. Use project=host or project=host/path, "
                "with a host in Amazon ECR or Azure Container Registry."
            )
        grants.append((match["project"], match["host"] + match["path"]))
    return grants
