"""Lay out a model's record as the headings, facts and tables that ``report.typ`` renders."""

from collections.abc import Iterator
from typing import Any, Final

from django.utils.text import Truncator

from assurance.packs.model_record.files import MAX_VERSIONS, ModelRecord, Row
from releases.model_review.cards.display import build_card_groups

Block = dict[str, Any]

_MAX_TEXT_LENGTH: Final = 4000
_ENUM_COLUMNS: Final = frozenset({"state", "status", "validation"})
_LABELS: Final = {
    "change_request": "Request",
    "facts": "Values",
    "max_silence_hours": "Silence (hours)",
}
# The columns of each table. A star marks those that share the remaining width.
_MODEL_TABLES: Final = {
    "conditions": "source text* owner due_on closed_at",
    "findings": "found_at severity environment state description*",
    "versions": "version registered_at trained_or_registered_by* trainer_name vouched_for_by* "
    "validation card_reviewed",
    "change_requests": "change_request version environment kind state requested_by*",
    "approvals": "change_request approver roles decision given_at comment*",
    "deployments": "change_request version environment* state started_at finished_at "
    "validation card_reviewed",
    "monitoring_rules": "name environment metric* minimum maximum max_silence_hours status",
    "monitoring_reports": "added_at version kind summary* facts*",
}
_VERSION_TABLES: Final = {
    "metrics": "metric* value other_results dataset* dataset_digest* step",
    "replaced_metrics": "metric* value dataset* replaced_at reason",
    "parameters": "parameter* value*",
    "replaced_parameters": "parameter* value* replaced_at",
    "datasets": "name* context source_type digest*",
    "reports": "added_at kind outcome replaced summary* facts*",
    "gate_results": "change_request gate outcome detail*",
    "card_reviews": "revision reviewed_by reviewed_at decision comment*",
}


def iter_model_blocks(record: ModelRecord) -> Iterator[Block]:
    yield {"heading": "Inventory entry", "level": 1}
    yield from map(_build_facts, record.rows["inventory", None])
    yield from _iter_validations(record)
    for name, columns in _MODEL_TABLES.items():
        yield {"heading": _format_label(name), "level": 1}
        yield from _iter_table(record, name, columns)
    if record.counts["versions", None] > MAX_VERSIONS:
        yield {
            "text": f"The next sections describe {MAX_VERSIONS} versions, starting with those deployed "
            "to production. The folder model/ has all versions."
        }
    for version in record.versions:
        yield {"heading": f"Version {version}", "level": 1}
        yield _build_facts(record.rows["versions", version][0] | {"version": None})
        for name, columns in _VERSION_TABLES.items():
            if record.counts[name, version]:
                yield {"heading": _format_label(name), "level": 2}
                yield from _iter_table(record, name, columns, version)
        for card in record.rows["cards", version][:1]:
            yield {"heading": "Model card", "level": 2}
            yield _build_card(card)


def _iter_validations(record: ModelRecord) -> Iterator[Block]:
    yield {"heading": "Validations", "level": 1}
    for row in record.rows["validations", None]:
        yield {"heading": f"Validation {row['validation']}", "level": 2}
        block = _build_facts(row | {"validation": None})
        for report in record.rows["validation_reports", None]:
            if report["validation"] == row["validation"]:
                path = record.report_paths[report["sha256"]] or "MISSING from the evidence storage"
                block["facts"].append(["Report", f"{report['file_name']}: {path}"])
        yield block
    yield from _iter_count_note(record, "validations")


def _iter_table(
    record: ModelRecord, name: str, columns: str, version: str | None = None
) -> Iterator[Block]:
    keys = columns.replace("*", "").split()
    if rows := record.rows[name, version]:
        yield {
            "header": [_format_label(key) for key in keys],
            "wide": [column.endswith("*") for column in columns.split()],
            "rows": [[_format_cell(key, row[key]) for key in keys] for row in rows],
        }
    yield from _iter_count_note(record, name, version)


def _iter_count_note(record: ModelRecord, name: str, version: str | None = None) -> Iterator[Block]:
    count, shown = record.counts[name, version], len(record.rows[name, version])
    if not count:
        yield {"text": "None recorded."}
    elif count > shown:
        yield {"text": f"{shown} of {count:,} are shown. See model/{name}.jsonl for all."}


def _build_facts(row: Row) -> Block:
    cells = ([_format_label(key), _format_cell(key, value)] for key, value in row.items())
    return {"facts": [pair for pair in cells if pair[1]]}


def _build_card(card: Row) -> Block:
    block = _build_facts(card | {"version": None, "content": None})
    for group in build_card_groups(card["content"]):
        for field in (*group.lines, *group.fields):
            rows = (_format_value(dict(zip(field.columns, row, strict=True))) for row in field.rows)
            lines = filter(None, (*field.text.splitlines(), *field.list_items, *rows))
            block["facts"] += [["" if n else field.title, line] for n, line in enumerate(lines)]
    return block


def _format_label(key: str) -> str:
    return _LABELS.get(key) or key.removesuffix("_at").replace("_", " ").capitalize()


def _format_cell(key: str, value: Any) -> str:
    text = _format_value(value)
    if key.endswith("_at"):
        return text[:16].replace("T", " ")
    if key in _ENUM_COLUMNS:
        return text.replace("_", " ")
    return Truncator(text).chars(_MAX_TEXT_LENGTH)


def _format_value(value: Any) -> str:
    match value:
        case bool():
            return "yes" if value else "no"
        case {"name": str(name), "pseudonym": _}:
            return name
        case {"attribute": attribute, "value": group, "n": size, "metrics": metrics}:
            return f"{attribute}={group} (n={size}) {_format_value(metrics)}"
        case list(items) | {"slices": list(items)}:
            return "; ".join(map(_format_value, items))
        case dict():
            return ", ".join(
                f"{key}: {text}" for key in value if (text := _format_value(value[key]))
            )
    return "" if value is None else format(value, ".8g" if isinstance(value, float) else "")
