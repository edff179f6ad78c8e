"""Every value that a gate reads is the one that MLflow's own client returns for that model and dataset."""

import json
import os
import subprocess
from decimal import Decimal
from pathlib import Path
from uuid import uuid4

import pytest

from deployments.actions.record_model_metrics import mark_metrics_due
from deployments.runner.model_metrics import refresh_due_metrics
from models_registry.models import ModelVersion
from releases.gates import Gate
from releases.gates.checks import ComparisonCheck, MetricThreshold
from releases.gates.comparison import evaluate_comparison
from releases.gates.comparison_results import ComparisonInputs
from releases.gates.registry_metrics import RegistryMetricCheck
from releases.model_review.comparison.evaluation import to_gate_item
from releases.model_review.comparison.version_data import load_version_data
from tests.models_registry.scenario import RegistryScenario

SCRIPT = Path(__file__).with_name("log_evaluations.py")
SEEDS = range(30 if "GATEHOUSE_TORTURE" in os.environ else 4)

pytestmark = pytest.mark.slow


def check_gates(version, expected):
    item = to_gate_item(version)
    measures = load_version_data([version], at=None)[version.pk].measures
    gate = Gate(
        "all", "evidence.accuracy + evidence.val_loss + evidence.f1 > 0", evidence="metrics"
    )
    read = RegistryMetricCheck(gate, item, (), measures).measurements
    lowest_last = sorted(read, key=lambda row: -row.value)
    assert {f"{row.metric} {row.dataset}": float(row.value) for row in lowest_last} == expected, (
        item
    )
    for name in expected:
        metric, _, dataset = name.partition(" ")
        lowest = Decimal(
            repr(min(value for other, value in expected.items() if other.startswith(name)))
        )
        for bound, verdict in ((lowest, "pass"), (lowest.next_plus(), "fail")):
            check = ComparisonCheck(
                (MetricThreshold(metric, greater_is_better=True, threshold=bound, dataset=dataset),)
            )
            outcome = evaluate_comparison(
                gate, check, item, ComparisonInputs(measures, "production")
            )
            assert outcome.outcome == verdict, outcome


def test_gates_read_what_the_client_returns(db, real_mlflow, settings):
    settings.OUTGOING_ALLOWED_HOSTS = ["127.0.0.1"]
    prefix = f"oracle{uuid4().hex[:6]}"
    scenario = RegistryScenario.make(real_mlflow.url, name_pattern=f"{prefix}-*")
    with subprocess.Popen(
        [real_mlflow.python, SCRIPT, prefix, *map(str, SEEDS)],
        env=real_mlflow.build_client_environment(os.environ),
        cwd=real_mlflow.home,
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
    ) as script:
        for is_later in (False, True, True):
            if is_later:
                print(file=script.stdin, flush=True)
            expected = json.loads(next(line for line in script.stdout if line.startswith("{")))
            mark_metrics_due(ModelVersion.objects.all())
            while ModelVersion.objects.exclude(metrics_due_at=None).exists():
                refresh_due_metrics(scenario.registry.pk)
            scenario.sync()
            for name, values in expected.items():
                check_gates(scenario.version(name).artifact_version, values)
    copies = [name for name in expected if name.endswith("-copy")]
    assert len(copies) == 2 * len(SEEDS)
    for name in copies:
        copy, original = scenario.version(name), scenario.version(name.removesuffix("-copy"))
        assert (copy.digest_basis, copy.digest) == ("files", original.digest)
        assert copy.parameters == {"index": name.split("-")[2]}
