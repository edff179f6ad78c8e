"""Helpers for tests of evidence about models."""

from django.utils import timezone

from releases.evidence.current_reports import CurrentReports
from releases.gates import Gate, GateContext, GateItem, evaluate_on_reports
from report_formats.discovery import get_evidence_kind


def import_model(model_project, writer, files):
    """Register these files in MLflow, and return the imported artifact version."""
    writer.model("scorer")
    for path, content in files.items():
        writer.file(f"scorer/{path}", content)
    writer.version("scorer", source="mlflow-artifacts:/scorer")
    model_project.sync()
    return model_project.version("scorer").artifact_version


def evaluate_gate(evidence, gate):
    """Return the verdict of a policy's gate on one report."""
    return evaluate_on_reports(
        Gate(gate["name"], gate["expression"], evidence=gate["evidence"]),
        GateItem("scorer", "model", "1", evidence.artifact_version.digest),
        CurrentReports([evidence]).gate_inputs,
        GateContext("credit", "1", "production", "production"),
        timezone.now(),
    ).outcome


def evaluate_presets(evidence):
    """Return the verdict of each preset of the report's kind."""
    presets = get_evidence_kind(evidence.kind).presets
    return [evaluate_gate(evidence, preset.build_gate(evidence.kind, {})) for preset in presets]
