"""The SageMaker registry kind."""

import re
from typing import Final
from urllib.parse import urlsplit

from models_registry.clients.base import ModelRegistry
from models_registry.errors import InvalidRegistry
from models_registry.models import Registry
from models_registry.models.managed_service import parse_server_arn
from models_registry.models.registry_kind import RegistryKind

_REGION: Final = re.compile(r"[./]([a-z]{2,4}(?:-[a-z]+)+-\d+)(?:\.|$)")


class SageMaker(RegistryKind):
    """The model package groups of one AWS account and region."""

    name = "sagemaker"
    label = "SageMaker"
    url_help = "The region's endpoint, such as https://api.sagemaker.eu-central-1.amazonaws.com."
    credentials_help = "an access key as ACCESS_KEY_ID:SECRET_ACCESS_KEY"
    needs_credentials = True
    authenticates_creator = True
    approved_stage = "Approved"

    def describe_unsupported(self, registry: Registry) -> str:
        if parse_server_arn(registry.tracking_url):
            return "This ARN names a SageMaker MLflow server. Add it as an MLflow registry."
        return ""

    def validate(self, registry: Registry) -> None:
        """Require a region."""
        if not _get_region(registry.tracking_url):
            raise InvalidRegistry.for_field(
                "tracking_url",
                "The URL has no AWS region. Enter https://api.sagemaker.REGION.amazonaws.com, or "
                "add /REGION to a custom endpoint.",
            )

    def connect(self, registry: Registry, secret: str) -> ModelRegistry:
        """Return a client for the region."""
        from models_registry.clients.registries.sagemaker import client  # noqa: PLC0415 -- slow to load

        return client.SageMakerRegistry(registry, _get_region(registry.tracking_url), secret)


def _get_region(url: str) -> str:
    parts = urlsplit(url)
    match = _REGION.search(parts.path or parts.hostname or "")
    return match[1] if match else ""


KIND = SageMaker()
