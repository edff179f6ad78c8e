"""Recognize servers that keep their models where Gatehouse cannot read them.

Source: MLflow 3.17, ``utils/server_info.py``, ``store/workspace_aware_mixin.py`` and
``store/_unity_catalog/registry/``.
"""

import re
from typing import Final, NamedTuple

from models_registry.models.managed_service import DATABRICKS_DOMAINS, identify_service

CI_RECIPE: Final = (
    "Download the model in CI, and register it with its metrics: gatehouse register ./model "
    "--kind model --name NAME --uri URI --report metrics.json --report-kind metrics"
)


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
        "This server keeps its models in Unity Catalog. For Databricks, enter the workspace's own "
        "address as the URL, and this one as the custom endpoint. Gatehouse does not support the "
        f"open source Unity Catalog. {CI_RECIPE}",
    ),
)

_HOST: Final = r"(https?://)?([^/]*\.)?({})\.?([:/?#]|$)"
_OTHER_ADDRESSES: Final = (
    (
        r"databricks(-uc)?(://|$)",
        DATABRICKS_DOMAINS,
        "Enter the address of the Databricks workspace, such as https://NAME.cloud.databricks.com.",
    ),
    (
        r"[^/:]*arn:[\w-]*:sagemaker:",
        r"sagemaker\.aws|sagemaker\.[\w-]+\.app\.aws",
        (
            "Enter the ARN of the SageMaker tracking server or MLflow app without quotes, such as "
            "arn:aws:sagemaker:REGION:ACCOUNT:mlflow-tracking-server/NAME. Only the partitions "
            "aws and aws-us-gov are supported."
        ),
    ),
    (
        "azureml:",
        r"azureml\.ms|ml\.azure\.(com|us|cn)",
        f"Gatehouse does not support MLflow on Azure ML. {CI_RECIPE}",
    ),
    (
        # On any host: https://docs.gitlab.com/17.6/user/project/ml/experiment_tracking/mlflow_client
        r".*/api/v4/projects/[^/]+/ml/mlflow(/|$)",
        r"gitlab\.com",
        f"Gatehouse does not support MLflow on GitLab. {CI_RECIPE}",
    ),
    (
        "uc:",
        r"unitycatalog\.io",
        f"Gatehouse does not support the open source Unity Catalog. {CI_RECIPE}",
    ),
)
"""The patterns of each service's tracking URIs and domains, and what to do instead."""


def describe_unsupported_address(address: str) -> str:
    """Return a message if Gatehouse cannot use the address of a managed service as it is."""
    if identify_service(address):
        return ""
    for uri, domains, message in _OTHER_ADDRESSES:
        if re.match(f"{uri}|{_HOST.format(domains)}", address.strip(), re.IGNORECASE):
            return message
    return ""
