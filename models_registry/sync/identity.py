"""Check that a name and number in the registry still refer to the imported and approved version.

MLflow numbers versions from 1 again when a deleted model's name is reused (``create_model_version``
in mlflow/store/model_registry/sqlalchemy_store.py). A version is therefore identified by its own
and its model's creation times, its source, its run and the digest of its files.
"""

from typing import NamedTuple

from models_registry.clients.base import ModelRegistry, RemoteModel
from models_registry.models import ModelVersion, RegisteredModel
from models_registry.models.problems import VersionProblem
from models_registry.sync.prompts.edits import describe_prompt_edit


def get_current_model_name(client: ModelRegistry, model: RegisteredModel) -> str:
    """Return the model's current name in the registry, or an empty string if it was deleted.

    Detects renames that the sync has not seen yet.
    """
    remote = find_remote_model(client, model)
    return remote.name if remote else ""


def find_remote_model(client: ModelRegistry, model: RegisteredModel) -> RemoteModel | None:
    """Return the model under its current name, or None if it was deleted."""
    remote = client.model(model.name)
    if remote is not None and is_same_model(model, remote):
        return remote
    if model.created_in_mlflow_at is None:
        return None
    all_models = (candidate for page in client.model_pages() for candidate in page)
    return next((candidate for candidate in all_models if is_same_model(model, candidate)), None)


class Mismatch(NamedTuple):
    message: str
    problem: VersionProblem | None = None


def find_version_mismatch(
    client: ModelRegistry, version: ModelVersion, name: str
) -> Mismatch | None:
    """Return how the registry's version differs from the imported one, if it does.

    Args:
        name: The model's current name, from ``get_current_model_name``.
    """
    product = version.model.registry.product.label
    if not name:
        return Mismatch(
            f"The model {version.model.name} was deleted in {product}, or another one has its name now."
        )
    remote = client.version(name, version.number)
    if remote is None:
        return Mismatch(
            f"{product} has no version {version.number} of {version.model.name} any more."
        )
    before = (version.registered_at, version.source, version.run_id)
    if (remote.created_at, remote.source, remote.run_id[:100]) == before:
        edit = describe_prompt_edit(version, remote)
        return Mismatch(edit, VersionProblem.PROMPT_EDITED) if edit else None
    return Mismatch(
        f"{product} has another version as {version} now: it comes from {remote.source or 'nowhere'}, and "
        f"{version.source or 'one without a source'} was taken in."
    )


def is_same_model(model: RegisteredModel, remote: RemoteModel) -> bool:
    created_at = model.created_in_mlflow_at
    return created_at is None or remote.created_at is None or remote.created_at == created_at
