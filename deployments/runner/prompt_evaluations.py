"""Import the evaluations of a prompt's versions from MLflow."""

from django.utils import timezone

from catalog.artifacts.author_accounts import find_accounts
from catalog.models import IdentityKind
from deployments.actions.record_prompt_evaluations import (
    compute_report_digest,
    finish_evaluation_read,
    record_prompt_evaluation,
)
from models_registry.clients.base import ModelRegistry, RegistryError
from models_registry.clients.connection import connect
from models_registry.clients.evaluations import PromptEvaluation, PromptEvaluationSource, ScoredRows
from models_registry.models import ModelVersion, RegisteredModel
from models_registry.sync.prompts.edits import describe_prompt_edit
from releases.evidence.prompt_evaluations import PARSER_VERSION, build_report, find_link_problem
from releases.models import Evidence
from report_formats.errors import EvidenceRefused
from report_formats.outcomes import EvidenceOutcome


def import_prompt_evaluations(prompt: RegisteredModel) -> None:
    """Add a report for each new or changed run, oldest first. Makes network calls."""
    started_at, error = timezone.now(), ""
    try:
        _import_new_runs(connect(prompt.registry), prompt)
    except RegistryError as failure:
        error = failure.sentence
    except EvidenceRefused as failure:
        error = failure.message
    finish_evaluation_read(prompt, started_at=started_at, error=error)


def _import_new_runs(client: ModelRegistry, prompt: RegisteredModel) -> None:
    if not isinstance(client, PromptEvaluationSource):
        return
    rows = ModelVersion.objects.prompts().filter(model=prompt)
    versions = list(rows.select_related("model__artifact", "artifact_version__artifact__project"))
    reports = Evidence.objects.filter(
        artifact_version__artifact=prompt.artifact_id, parser_version=PARSER_VERSION
    )
    known = set(reports.values_list("sha256", flat=True))
    # Editing or deleting a run does not undo its failure.
    failed = set(
        reports.filter(outcome=EvidenceOutcome.FAIL).values_list("facts__run__id", flat=True)
    )
    for evaluation in reversed(client.prompt_evaluations(prompt.name)):
        for version in _find_linked_versions(evaluation, prompt, versions):
            subject = version.artifact_version
            if subject is None or evaluation.run.run_id in failed:
                continue
            if compute_report_digest(evaluation, subject) in known:
                continue
            problem = _find_edit(client, version) or find_link_problem(evaluation, version)
            scored = ScoredRows() if problem else client.scored_rows(evaluation.run)
            report = build_report(evaluation, scored, problem, _find_evaluators(evaluation))
            record_prompt_evaluation(subject, evaluation, report)


def _find_linked_versions(
    evaluation: PromptEvaluation, prompt: RegisteredModel, versions: list[ModelVersion]
) -> list[ModelVersion]:
    """A link without a number could be any version that existed. An older run had another prompt."""
    numbers = {link.version for link in evaluation.links if link.name == prompt.name}
    is_pinned, ended_at = all(map(str.isdecimal, numbers)), evaluation.run.ended_at
    return [
        row
        for row in versions
        if (not is_pinned or str(row.number) in numbers)
        and not (ended_at and row.registered_at and ended_at < row.registered_at)
    ]


def _find_edit(client: ModelRegistry, version: ModelVersion) -> str:
    """The sync may not have seen an edit yet."""
    remote = client.version(version.model.name, version.number)
    if remote is None or describe_prompt_edit(version, remote):
        return "The prompt was edited in MLflow, so the run may have used other content."
    return ""


def _find_evaluators(evaluation: PromptEvaluation) -> list[int]:
    """Return the IDs of the people whose names the run has. That can exclude them, but proves nothing."""
    names = (evaluation.run.original_user, evaluation.run.user)
    keys = {(str(IdentityKind.MLFLOW), name.lower()) for name in names if name}
    accounts = find_accounts(keys)
    return sorted({user.pk for key, user in accounts.items() if key in keys and user.is_person})
