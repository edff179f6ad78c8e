"""List a server's models for a form, without the SDK, which is too large for a web process."""

import base64
from typing import Final
from urllib.parse import urlencode

from django.conf import settings

from models_registry.clients.base import RegistryUnavailable
from models_registry.clients.http import HttpClient
from models_registry.clients.naming import IS_PROMPT_TAG
from models_registry.clients.values import get_object_list, to_text

MODELS_PER_PAGE: Final = 1000
"""MLflow's maximum (SEARCH_REGISTERED_MODEL_MAX_RESULTS_THRESHOLD)."""
# Searches return either models or prompts (_is_querying_prompt in MLflow's sqlalchemy_store.py).
PROMPTS_FILTER: Final = f"tags.`{IS_PROMPT_TAG}` = 'true'"
_TIMEOUT_SECONDS: Final = 8.0


def fetch_model_names(url: str, secret: str, workspace: str) -> list[str]:
    """Return the names on the first page of models, and of prompts."""
    basic = f"Basic {base64.b64encode(secret.encode()).decode()}"
    client = HttpClient(
        "MLflow",
        url,
        secret and (basic if ":" in secret else f"Bearer {secret}"),
        headers={"X-MLFLOW-WORKSPACE": workspace} if workspace else {},
        ca_file=settings.MLFLOW_CA_FILE,
        timeout=_TIMEOUT_SECONDS,
    )
    names = set()
    for condition in ({}, {"filter": PROMPTS_FILTER}):
        query = urlencode({"max_results": MODELS_PER_PAGE, "order_by": "name ASC", **condition})
        document, _ = client.fetch_json(f"{url}/api/2.0/mlflow/registered-models/search?{query}")
        if not isinstance(document, dict):
            raise RegistryUnavailable("The response is not from MLflow. Check the registry's URL.")
        rows = get_object_list(document, "registered_models")
        names |= {to_text(row.get("name")) for row in rows}
    return sorted(filter(None, names), key=str.casefold)
