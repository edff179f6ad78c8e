"""The section on the page of a prompt version from MLflow."""

from catalog.models import User
from models_registry.display.sections import ModelVersionSection
from models_registry.models import ModelVersion
from releases.contents.definitions import display_definition
from releases.evidence.display import build_evidence_context
from releases.evidence.prompt_evaluations import PARSER_VERSION
from releases.models import Evidence


def get_prompt_section(version: ModelVersion, _caller: User) -> ModelVersionSection | None:
    """Return the imported text and its evaluations."""
    if not version.model.is_prompt or version.artifact_version is None:
        return None
    reports = Evidence.objects.about_content([version.artifact_version.pk])
    context = {
        "definition": display_definition(version.artifact_version),
        "error": version.metrics_error,
        **build_evidence_context(reports.filter(parser_version=PARSER_VERSION)),
    }
    return ModelVersionSection("releases/prompt_section.html", context)
