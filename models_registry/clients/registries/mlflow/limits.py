"""Recognize servers that keep their models where Gatehouse cannot read them.

Source: MLflow 3.17, ``utils/server_info.py``, ``store/workspace_aware_mixin.py`` and
``store/_unity_catalog/registry/``.
"""

import re
from typing import Final, NamedTuple


class Limit(NamedTuple):
    """An unsupported feature.

    Attributes:
        error_text: Part of the error that such a server may return.
        path, key: The server has the feature if the response at the path has a value for the key.
    """

    error_text: bytes
    path: str
    key: str
    message: str


WORKSPACES: Final = Limit(
    b"Active workspace is required",
    "/api/3.0/mlflow/server-info",
    "workspaces_enabled",
    "This MLflow server uses workspaces, and this registry reads only the default workspace. Enter "
    "the workspace in the registry's settings, and add a registry for each further one.",
)
LIMITS: Final = (
    WORKSPACES,
    Limit(
        b"legacy workspace model registry is disabled",
        "/api/2.1/unity-catalog/models",
        "registered_models",
        "This server keeps its models in Unity Catalog. Gatehouse does not support Unity Catalog. "
        "Register the model versions from CI instead.",
    ),
)

_HOST: Final = r"(https?://)?([^/]*\.)?({})\.?([:/?#]|$)"
_MANAGED_SERVICES: Final = {
    "Databricks": (
        r"databricks(-uc)?(://|$)",
        r"databricks\.(com|us|azure\.(us|cn))|azuredatabricks\.net",
    ),
    "Azure ML": ("azureml:", r"azureml\.ms|ml\.azure\.(com|us|cn)"),
    "SageMaker": (r"arn:aws[\w-]*:sagemaker:", r"sagemaker\.aws|sagemaker\.[\w-]+\.app\.aws"),
    # On any host: https://docs.gitlab.com/17.6/user/project/ml/experiment_tracking/mlflow_client
    "GitLab": (r".*/api/v4/projects/[^/]+/ml/mlflow(/|$)", r"gitlab\.com"),
}
"""The patterns of each service's tracking URIs and domains."""


def describe_managed_service(url: str) -> str:
    """Return a message if the tracking URI belongs to a managed service, or an empty string."""
    for service, (uri, domains) in _MANAGED_SERVICES.items():
        if re.match(f"{uri}|{_HOST.format(domains)}", url.strip(), re.IGNORECASE):
            return (
                f"Gatehouse does not support MLflow on {service}. Connect an open source MLflow "
                "server, or register the model versions from CI."
            )
    return ""
