"""The managed MLflow services, and the addresses that name them."""

import re
from typing import Final, NamedTuple

from django.db import models

LOWERCASE_ALIAS_ERROR: Final = "Unity Catalog has only lowercase aliases. Use a lowercase alias."
DATABRICKS_DOMAINS: Final = r"databricks\.(?:com|us|azure\.(?:us|cn))|azuredatabricks\.net"
_WORKSPACE_URL: Final = re.compile(
    rf"https?://(?!(?:accounts|www|docs)\.)(?P<host>[a-z0-9.-]+\.(?:{DATABRICKS_DOMAINS}))"
    r"\.?(?::443)?(?:[/?#].*)?",
    re.IGNORECASE,
)
_SERVER_ARN: Final = re.compile(
    r"arn:aws(?:-us-gov)?:sagemaker:(?P<region>[a-z]{2}(?:-[a-z]+){1,3}-\d):\d{12}:"
    r"mlflow-(?P<type>tracking-server|app)/[A-Za-z0-9-]{1,256}"
)


class ManagedService(models.TextChoices):
    DATABRICKS = "databricks", "Databricks Unity Catalog"
    SAGEMAKER = "sagemaker", "SageMaker MLflow"


SERVICE_CREDENTIALS: Final[dict[str, str]] = {
    ManagedService.DATABRICKS: "a token, or a service principal's CLIENT_ID:CLIENT_SECRET",
    ManagedService.SAGEMAKER: "an access key as ACCESS_KEY_ID:SECRET_ACCESS_KEY",
}
"""What the registry's secret contains, as a noun phrase."""


class ServerArn(NamedTuple):
    """A SageMaker tracking server or app. Source: sagemaker-mlflow 0.5.0, ``auth_provider.py``."""

    region: str
    is_app: bool

    @property
    def url(self) -> str:
        """The endpoint, which all servers of the region share."""
        if self.is_app:
            return f"https://mlflow.sagemaker.{self.region}.app.aws"
        return f"https://{self.region}.experiments.sagemaker.aws"


def parse_server_arn(address: str) -> ServerArn | None:
    match = _SERVER_ARN.fullmatch(address)
    return ServerArn(match["region"], match["type"] == "app") if match else None


def identify_service(address: str) -> str:
    """Return the ``ManagedService`` that an address names, or an empty string."""
    if _WORKSPACE_URL.fullmatch(address):
        return ManagedService.DATABRICKS
    if parse_server_arn(address):
        return ManagedService.SAGEMAKER
    return ""


def remove_workspace_page(address: str) -> str:
    """Reduce the URL of any page in a Databricks workspace to the workspace. Keep other addresses."""
    match = _WORKSPACE_URL.fullmatch(address)
    return f"https://{match['host'].lower()}" if match else address
