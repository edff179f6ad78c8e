"""Read the runs and traces of ``mlflow.genai.evaluate``.

``load_prompt`` resolves an alias, and adds the version to the tag ``mlflow.linkedPrompts`` of the active
run and of the active trace. Each row of the dataset is one trace, with an assessment from each scorer.
"""

from collections.abc import Mapping, Sequence
from typing import Any, Final

import orjson

from models_registry.clients.base import RemoteRun
from models_registry.clients.evaluations import Criterion, PromptEvaluation, PromptLink, ScoredRows
from models_registry.clients.registries.mlflow.parsing import (
    is_safe_id,
    parse_json_object,
    parse_run,
)
from models_registry.clients.registries.mlflow.transport import Transport
from models_registry.clients.values import (
    get_object,
    get_object_list,
    parse_embedded_object,
    to_int,
    to_text,
)

MAX_RUNS: Final = 1000
MAX_ROWS: Final = 10_000
_ROWS_PER_PAGE: Final = 500
_LINK_TAG: Final = "mlflow.linkedPrompts"
_CRITERIA_TAG: Final = "mlflow.genaiEvaluate.qualityCriteria"
_SCORERS_TAG: Final = "mlflow.genaiEvaluate.scorersDigest"
_COMPARATORS: Final = {"GTE": ">=", "LTE": "<="}
_RATINGS: Final = {"yes": True, "no": False}
_PREDICTION: Final = "predict_fn"
"""Stands for a scorer where the application itself failed."""


def search_evaluations(
    transport: Transport, name: str, experiments: Sequence[str]
) -> list[PromptEvaluation]:
    pattern = name if is_safe_id(name.replace(".", "")) else ""
    params = {
        "experiment_ids": list(experiments),
        "filter": f"tags.`mlflow.runType` = 'genai_evaluate' AND tags.`{_LINK_TAG}` LIKE '%\"{pattern}\"%'",
        "run_view_type": "ALL",
        "order_by": ["attributes.start_time DESC"],
        "max_results": MAX_RUNS,
    }
    document = _post(transport, "2.0/mlflow/runs/search", params)
    evaluations = map(_parse_evaluation, get_object_list(document, "runs"))
    return [row for row in evaluations if any(link.name == name for link in row.links)]


def read_scored_rows(transport: Transport, run: RemoteRun) -> ScoredRows:
    rows, token = ScoredRows(is_complete=False), ""
    if not is_safe_id(run.run_id):
        return rows
    location = {
        "type": "MLFLOW_EXPERIMENT",
        "mlflow_experiment": {"experiment_id": run.experiment_id},
    }
    params = {
        "locations": [location],
        "filter": f"attribute.run_id = '{run.run_id}'",
        "max_results": _ROWS_PER_PAGE,
    }
    for _ in range(MAX_ROWS // _ROWS_PER_PAGE):
        page = {"page_token": token} if token else {}
        document = _post(transport, "3.0/mlflow/traces/search", params | page)
        for trace in get_object_list(document, "traces"):
            _add_trace(rows, trace, run.run_id)
        if not (token := to_text(document.get("next_page_token"))):
            rows.is_complete = True
            break
    return rows


def _post(transport: Transport, endpoint: str, params: Mapping[str, Any]) -> dict[str, Any]:
    return parse_json_object(transport.post(f"/api/{endpoint}", params) or b"{}", endpoint)


def _parse_evaluation(row: Mapping[str, Any]) -> PromptEvaluation:
    run = parse_run(row)
    sizes = [
        to_int(parse_embedded_object(get_object(entry, "dataset").get("profile")).get("num_rows"))
        for entry in get_object_list(get_object(row, "inputs"), "dataset_inputs")
    ]
    return PromptEvaluation(
        run,
        _parse_links(run.tags),
        _parse_criteria(run.tags[_CRITERIA_TAG]) if _CRITERIA_TAG in run.tags else (),
        to_text(parse_embedded_object(run.tags.get(_SCORERS_TAG)).get("digest")),
        next(iter(sizes), None),
    )


def _parse_links(tags: Mapping[str, Any]) -> tuple[PromptLink, ...]:
    try:
        document = {"links": orjson.loads(to_text(tags.get(_LINK_TAG)) or "[]")}
    except orjson.JSONDecodeError:
        return ()
    links = (
        PromptLink(to_text(row.get("name")), str(row.get("version", "")))
        for row in get_object_list(document, "links")
    )
    return tuple(dict.fromkeys(links))


def _parse_criteria(text: str) -> tuple[Criterion, ...] | None:
    criteria = []
    for rule in get_object_list(parse_embedded_object(text), "rules"):
        comparator, threshold = to_text(rule.get("comparator")), rule.get("threshold")
        if comparator not in _COMPARATORS or not isinstance(threshold, int | float):
            return None
        metric = to_text(rule.get("metricKey"))
        criteria.append(Criterion(metric, _COMPARATORS[comparator], float(threshold)))
    return tuple(criteria) or None


def _add_trace(rows: ScoredRows, trace: Mapping[str, Any], run_id: str) -> None:
    """Count the feedback of the run's own scorers, even if a reviewer has overridden it since."""
    feedback = [
        row
        for row in get_object_list(trace, "assessments")
        if "feedback" in row
        and get_object(row, "metadata").get("mlflow.assessment.sourceRunId") == run_id
        and not row.get("overrides")
    ]
    has_failed = trace.get("state") == "ERROR"
    rows.count += bool(feedback or has_failed)
    rows.links.update(_parse_links(get_object(trace, "tags")))
    if has_failed:
        rows.errors[_PREDICTION] += 1
    for row in feedback:
        scorer, result = to_text(row.get("assessment_name")), get_object(row, "feedback")
        value = result.get("value")
        verdict = _RATINGS.get(value.strip().lower()) if isinstance(value, str) else value
        if result.get("error"):
            rows.errors[scorer] += 1
        elif isinstance(verdict, bool):
            (rows.passed if verdict else rows.failed)[scorer] += 1
