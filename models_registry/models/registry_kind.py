"""The plugin interface for registry products. Each is a folder in ``clients/registries/``."""

from abc import ABC, abstractmethod
from collections.abc import Mapping
from functools import cache
from types import ModuleType
from typing import TYPE_CHECKING, Any, ClassVar, Final

from common.hooks import Hook
from common.plugins import load_subpackage_modules

if TYPE_CHECKING:
    from models_registry.models.registered_model import RegisteredModel
    from models_registry.models.registry import Registry

DEFAULT_KIND: Final = "mlflow"

KINDS_PACKAGE: Final = Hook[ModuleType]("registry kinds")
"""The package with one folder per kind, which is in a higher layer than the models."""


class RegistryKind(ABC):
    """Describes a registry product. Web processes load it too, so it imports its client lazily."""

    name: ClassVar[str]
    """The permanent name, used in the database and the API."""
    label: ClassVar[str]
    """The product's name in pages and messages."""
    url_help: ClassVar[str]
    pattern_help: ClassVar[str] = (
        "Comma-separated patterns, such as credit-*. Use * for all models."
    )
    credentials_help: ClassVar[str]
    """What the secret contains, as a noun phrase."""
    needs_credentials: ClassVar[bool] = False
    approved_stage: ClassVar[str] = ""
    """The stage that the client's ``record_approval`` sets, if it has that method."""
    has_aliases: ClassVar[bool] = True
    """Whether Gatehouse can set aliases."""
    authenticates_creator: ClassVar[bool] = False
    """Whether it verifies ``RemoteVersion.registered_by``. With ``trained_by``, that is a shared role."""
    has_webhooks: ClassVar[bool] = False
    has_workspaces: ClassVar[bool] = False
    has_managed_services: ClassVar[bool] = False
    """Whether a registry of this kind can be on a ``ManagedService``."""
    lists_models: ClassVar[bool] = False
    """Whether it implements ``list_model_names``."""

    def describe_unsupported(self, registry: "Registry") -> str:
        """Return a message if the registry is on an unsupported service. Makes no network calls."""
        return ""

    def build_run_url(self, registry: "Registry", experiment_id: str, run_id: str) -> str:
        """Return the link to a run, or an empty string if the product has none."""
        return ""

    def build_page_url(self, model: "RegisteredModel", number: int | None = None) -> str:
        """Return the page of a model or version in the registry's own UI, or an empty string."""
        return ""

    def validate(self, registry: "Registry") -> None:  # noqa: B027 -- optional
        """Raise ``InvalidRegistry`` if the settings do not fit the product. Makes no network calls."""

    def get_model_patterns(self, patterns: str) -> str:
        """Return the part of ``Registry.name_pattern`` that model names are matched against."""
        return patterns

    def list_model_names(self, registry: "Registry", secret: str) -> list[str]:
        """Return the names that a form offers. Runs in a web process, and the registry is unsaved.

        Raises:
            RegistryError: The registry cannot be read.
        """
        raise NotImplementedError

    def check_privileges(self, registry: "Registry", secret: str) -> Any:
        """Return a managed service's ``clients.base.PrivilegeReport``. Runs like ``list_model_names``."""
        raise NotImplementedError

    @abstractmethod
    def connect(self, registry: "Registry", secret: str) -> Any:
        """Return a ``clients.base.ModelRegistry``. ``secret`` is the credentials' value, or empty."""


@cache
def get_registry_kinds() -> Mapping[str, RegistryKind]:
    """Return the kinds by name, with the default first."""
    modules = load_subpackage_modules(KINDS_PACKAGE.load(), "kind")
    kinds = sorted((module.KIND for module in modules), key=lambda kind: kind.name != DEFAULT_KIND)
    return {kind.name: kind for kind in kinds}
