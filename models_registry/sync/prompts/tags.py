"""Read a prompt from the tags in which MLflow stores it (mlflow/prompt/constants.py)."""

import json
from collections.abc import Mapping
from typing import Any, Final

from catalog.artifacts.definitions import serialize_definition
from catalog.models import ArtifactKind
from models_registry.clients.naming import IS_PROMPT_TAG

_TEXT_TAG: Final = "mlflow.prompt.text"
_TYPE_TAG: Final = "_mlflow_prompt_type"
_JSON_TAGS: Final = {
    "model_config": "_mlflow_prompt_model_config",
    "response_format": "_mlflow_prompt_response_format",
}


def get_artifact_kind(model_tags: Mapping[str, str]) -> ArtifactKind:
    """Return whether a registered model with these tags is a model or a prompt."""
    return ArtifactKind.PROMPT if model_tags.get(IS_PROMPT_TAG) == "true" else ArtifactKind.MODEL


def serialize_prompt(tags: Mapping[str, str]) -> str:
    """Return the definition of a prompt version. Malformed tags are kept as text, so they count too."""
    text, prompt_type = tags.get(_TEXT_TAG, ""), tags.get(_TYPE_TAG, "text")
    content = {name: _parse_json(tags.get(tag, ""), dict) for name, tag in _JSON_TAGS.items()}
    content["template"] = _parse_json(text, list) if prompt_type == "chat" else text
    if prompt_type != "text" and not isinstance(content["template"], list):
        content["type"] = prompt_type
    return serialize_definition(ArtifactKind.PROMPT, content)


def _parse_json(text: str, expected: type) -> Any:
    try:
        value = json.loads(text)
        serialize_definition(ArtifactKind.PROMPT, {"value": value})
    except ValueError, RecursionError:
        return text
    return value if isinstance(value, expected) else text
