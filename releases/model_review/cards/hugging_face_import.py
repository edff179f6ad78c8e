"""Import a Hugging Face ``README.md``: its front matter, ``model-index`` and template sections."""

import re
from collections.abc import Iterator
from typing import Any, Final

from releases.model_review.cards.front_matter import read_front_matter, split_front_matter
from releases.model_review.cards.import_result import DocumentReader, ParsedCard, format_path
from releases.model_review.cards.licenses import normalize_license

_HUB_URL: Final = "https://huggingface.co/"
_HEADING: Final = re.compile(r"^(#{1,6})\s+(.*?)\s*#*$")
_BULLET: Final = re.compile(r"^\s*(?:[-*+]|\d+[.)])\s+")
_FENCE: Final = re.compile(r"^\s*(```|~~~)")
_PLACEHOLDER: Final = "[more information needed]"
_FIELDS_BY_HEADING: Final = {
    "direct use": "intended_use", "intended use": "intended_use", "intended uses": "intended_use",
    "uses": "intended_use", "downstream use": "intended_use", "downstream use [optional]": "intended_use",
    "intended uses & limitations": "intended_use",
    "out-of-scope use": "out_of_scope", "out of scope use": "out_of_scope",
    "out-of-scope uses": "out_of_scope", "not to be used for": "out_of_scope",
    "users": "users", "intended users": "users",
    "limitations": "limitations", "limitations and bias": "limitations",
    "bias, risks, and limitations": "limitations", "bias, risks and limitations": "limitations",
    "trade-offs": "tradeoffs", "ethical considerations": "ethics",
    "model description": "overview", "what it is": "overview",
}  # fmt: skip
_TECHNICAL_FIELDS_BY_HEADING: Final = {
    "inputs": "inputs", "outputs": "outputs", "model architecture": "architecture",
}  # fmt: skip


def read_hugging_face_card(text: str) -> ParsedCard:
    """Parse the card in a ``README.md``.

    Raises:
        EvidenceRejected: The front matter is missing or invalid.
    """
    front_matter, body = split_front_matter(text)
    result = ParsedCard("huggingface", "Hugging Face model card")
    reader = DocumentReader(read_front_matter(front_matter))
    _read_metadata(reader, result)
    _read_results(reader, result)
    for path in reader.iter_unread_paths():
        result.skip(path)
    _read_body(body, result)
    return result


def _read_metadata(reader: DocumentReader, result: ParsedCard) -> None:
    licenses = [text for _, text in _read_one_or_more(reader, "license")]
    name = reader.pop_text("license_name")
    if name and licenses in ([], ["other"]):
        licenses = [name]
    result.set_field("licence", " AND ".join(map(normalize_license, licenses)), "license")
    result.set_field("task", reader.pop_text("pipeline_tag"), "pipeline_tag")
    rows: list[tuple[str, Any]] = [
        (path, {"name": name}) for path, name in _read_one_or_more(reader, "datasets")
    ]
    result.add_rows("datasets", rows)
    rows = [
        (path, {"url": f"{_HUB_URL}{name}", "type": "other", "comment": "Base model"})
        for path, name in _read_one_or_more(reader, "base_model")
    ]
    result.add_rows("references", rows)
    if link := reader.pop_text("license_link"):
        result.add_rows("references", [("license_link", {"url": link, "type": "license"})])


def _read_results(reader: DocumentReader, result: ParsedCard) -> None:
    rows: list[tuple[str, Any]] = []
    for model in range(reader.count("model-index")):
        reader.pop_text("model-index", model, "name")
        for index in range(reader.count("model-index", model, "results")):
            rows += _read_metrics(reader, result, ("model-index", model, "results", index))
    result.add_rows("metrics", rows)


def _read_metrics(
    reader: DocumentReader, result: ParsedCard, path: tuple[str | int, ...]
) -> list[tuple[str, dict[str, str]]]:
    task = reader.pop_text(*path, "task", "type") or reader.pop_text(*path, "task", "name")
    if task and "task" not in result.content:
        result.set_field("task", task, format_path(*path, "task"))
    data = [reader.pop_text(*path, "dataset", name) for name in ("name", "config", "split")]
    slice_name = " ".join(filter(None, data))
    rows = []
    for index in range(reader.count(*path, "metrics")):
        item_path = (*path, "metrics", index)
        kind, name = reader.pop_text(*item_path, "type"), reader.pop_text(*item_path, "name")
        value = reader.pop_text(*item_path, "value")
        rows.append(
            (format_path(*item_path), {"type": kind or name, "value": value, "slice": slice_name})
        )
    return rows


def _read_one_or_more(reader: DocumentReader, name: str) -> list[tuple[str, str]]:
    text = reader.pop_text(name)
    return [(name, text)] if text else reader.pop_texts(name)


def _read_body(body: str, result: ParsedCard) -> None:
    for heading, lines in _iter_sections(body):
        title = heading.strip().rstrip(":").lower()
        items = list(_iter_items(lines))
        field = _FIELDS_BY_HEADING.get(title) or _TECHNICAL_FIELDS_BY_HEADING.get(title)
        location = f"section {heading.strip()!r:.100}"
        if not items:
            continue
        if field is None:
            result.skip(location, "No model card field matches this heading.")
        elif field == "overview":
            result.set_field(field, "\n\n".join(items), location)
        elif field == "architecture":
            result.set_field(field, " ".join(items), location)
        elif field == "ethics":
            result.add_rows(field, [(location, _parse_risk(item)) for item in items])
        else:
            result.add_rows(field, [(location, item) for item in items])


def _parse_risk(item: str) -> dict[str, str]:
    """Parse a risk. The mitigation follows an arrow, as in Gatehouse's own export."""
    name, _, mitigation = item.partition(" → ")
    return {"name": name, "mitigation": mitigation}


def _iter_sections(body: str) -> Iterator[tuple[str, list[str]]]:
    heading, lines, fenced = "(before the first heading)", list[str](), False
    for line in body.splitlines():
        if _FENCE.match(line):
            fenced = not fenced
        match = None if fenced else _HEADING.match(line)
        if match is None:
            lines.append(line)
            continue
        yield heading, lines
        heading, lines = match[2], []
    yield heading, lines


def _iter_items(lines: list[str]) -> Iterator[str]:
    """Yield bullets and paragraphs, skipping comments and template placeholders."""
    text = re.sub(r"<!--.*?(?:-->|\Z)", "", "\n".join(lines), flags=re.DOTALL)
    pending: list[str] = []
    for line in [*text.split("\n"), ""]:
        bullet = _BULLET.match(line)
        if bullet or not line.strip():
            yield from _join_item(pending)
            pending = []
        if line.strip():
            pending.append(line[bullet.end() :] if bullet else line.strip())
    yield from _join_item(pending)


def _join_item(lines: list[str]) -> Iterator[str]:
    text = " ".join(" ".join(lines).split())
    if text and _PLACEHOLDER not in text.lower():
        yield text
