"""Build the reference with which a workload loads exactly one version of a model or prompt."""

import re
from collections.abc import Iterable
from contextlib import suppress
from typing import Final, NamedTuple

from catalog.models import Artifact, ArtifactKind, ArtifactVersion, Environment
from deployments.models import ModelBinding, ReferenceForm, Target
from deployments.models.target import find_target
from deployments.target_errors import PermanentError
from models_registry.models import ModelVersion, RegisteredModel
from models_registry.models.managed_service import ManagedService
from models_registry.models.registry_kind import DEFAULT_KIND
from releases.state_history.reader import find_deployed_models

SCHEMES: Final[dict[str, str]] = {ArtifactKind.MODEL: "models", ArtifactKind.PROMPT: "prompts"}
"""MLflow's URI scheme for each kind of artifact that is loaded by reference."""

# See _parse_model_uri in mlflow/store/artifact/utils/models.py.
_MOVABLE: Final = re.compile(
    r"(models|prompts):/(/[^/]*/)?([^/]+@[^/]*|[^/]+/(?!\d+(/|$))[^/].*)/?"
)
_PASSWORD: Final = re.compile(r"//[^/@]*:[^/@]*@")
_EXPANSION: Final = re.compile(r"\$[({]|\{\{")


def select_models(versions: Iterable[ArtifactVersion]) -> list[ArtifactVersion]:
    """Return the models and prompts."""
    return [version for version in versions if version.artifact.kind in SCHEMES]


def list_model_artifacts(environment: Environment) -> list[Artifact]:
    return list(Artifact.objects.filter(project=environment.project_id, kind__in=SCHEMES))


def find_expected_models(
    environment: Environment, released: Iterable[ArtifactVersion]
) -> dict[str, ArtifactVersion]:
    """Return each model's and prompt's released version, or else its deployed one, by name."""
    versions = [
        *(row.version for row in find_deployed_models(environment.pk)),
        *select_models(released),
    ]
    return {version.artifact.name: version for version in versions}


def build_reference(version: ArtifactVersion, form: str = ReferenceForm.REGISTRY) -> str:
    """Return a reference such as ``models:/churn/7``. Only MLflow has URIs of its own for versions.

    Raises:
        PermanentError: the version has no reference that names it alone.
    """
    if form == ReferenceForm.VERSION:
        return version.version
    imported = ModelVersion.objects.filter(artifact_version=version)
    kind, name, number, location = imported.values_list(
        "model__registry__kind", "model__name", "number", "download_uri"
    ).first() or ("", "", 0, "")
    if error := describe_unusable_form(version.artifact, form):
        raise PermanentError(error)
    reference = location or version.uri
    if form == ReferenceForm.REGISTRY and kind == DEFAULT_KIND:
        reference = f"{SCHEMES[version.artifact.kind]}:/{name}/{number}"
    if problem := _find_problem(reference):
        raise PermanentError(
            f"Cannot write a reference to {version}, because {problem}. Register a version with a "
            "fixed URI, or bind its version number."
        )
    return reference


def describe_unusable_form(artifact: Artifact, form: str) -> str:
    """Return why no version of the artifact has a reference of this form, if so."""
    in_catalog = RegisteredModel.objects.filter(
        artifact=artifact, registry__service=ManagedService.DATABRICKS
    )
    if form == ReferenceForm.STORAGE and in_catalog.exists():
        return (
            f"Cannot write the storage location of {artifact.name}, because Unity Catalog serves its "
            "files only with temporary credentials. Bind its registry URI or its version number."
        )
    return ""


def resolve_alias(artifact: Artifact, alias: str) -> str:
    """Return the label of the version that the alias pointed to at the last sync, if any."""
    model = RegisteredModel.objects.filter(artifact=artifact).select_related("registry").first()
    if model is None:
        return ""
    if model.registry.service == ManagedService.DATABRICKS:
        alias = alias.lower()  # it loads @Champion as @champion
    return str(model.aliases.get(alias, ""))


def is_fixed_reference(uri: str) -> bool:
    """Return whether a URI always means the same version, and may be shown."""
    return not _find_problem(uri)


def _find_problem(reference: str) -> str:
    if not reference:
        return "it has no URI"
    if _MOVABLE.fullmatch(reference):
        return "its URI is an alias or a stage, which can move"
    if _PASSWORD.search(reference):
        return "its URI contains a password"
    if _EXPANSION.search(reference):
        return "Kubernetes or Helm would expand a part of its URI"
    return ""


def build_job_references(
    versions: Iterable[ArtifactVersion], environment_id: int
) -> dict[int, str]:
    """Return the references for a pipeline or webhook by version ID, in the form of their bindings."""
    models, references = select_models(versions), {}
    target = find_target(environment_id) if models else None
    forms = (
        {row.artifact_name: row.reference for row in target.get_model_bindings()} if target else {}
    )
    for version in models:
        with suppress(PermanentError):  # the job still gets the version and the digest
            form = forms.get(version.artifact.name, ReferenceForm.REGISTRY)
            references[version.pk] = build_reference(version, form)
    return references


class BoundVariable(NamedTuple):
    binding: ModelBinding
    value: str


def build_variables(versions: Iterable[ArtifactVersion], target: Target) -> list[BoundVariable]:
    """Return the value of each variable that is bound to one of the versions.

    Raises:
        PermanentError: a version has no usable reference.
    """
    models = {version.artifact.name: version for version in select_models(versions)}
    return [
        BoundVariable(binding, build_reference(models[binding.artifact_name], binding.reference))
        for binding in target.get_model_bindings()
        if binding.artifact_name in models
    ]
