"""Import a Hugging Face ``README.md``: its front matter, ``model-index`` and template sections."""

import re
from collections.abc import Iterator
from typing import Any, Final

from releases.cards.found import Found, Reader, at
from releases.cards.front_matter import read_front_matter, split
from releases.cards.licences import licence_of

_HUB: Final = "https://huggingface.co/"
_HEADING: Final = re.compile(r"^(#{1,6})\s+(.*?)\s*#*$")
_BULLET: Final = re.compile(r"^\s*(?:[-*+]|\d+[.)])\s+")
_FENCE: Final = re.compile(r"^\s*(```|~~~)")
_PLACEHOLDER: Final = "[more information needed]"
_SECTIONS: Final = {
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
_MORE_SECTIONS: Final = {
    "inputs": "inputs", "outputs": "outputs", "model architecture": "architecture",
}  # fmt: skip


def read_hugging_face(text: str) -> Found:
    """Parse the card in a ``README.md``.

    Raises:
        EvidenceRejected: The front matter is missing or invalid.
    """
    front_matter, body = split(text)
    result = Found("huggingface", "Hugging Face model card")
    reader = Reader(read_front_matter(front_matter))
    _matter(reader, result)
    _results(reader, result)
    for path in reader.left():
        result.leave(path)
    _body(body, result)
    return result


def _matter(reader: Reader, result: Found) -> None:
    licenses = [text for _, text in _one_or_more(reader, "license")]
    name = reader.text("license_name")
    if name and licenses in ([], ["other"]):
        licenses = [name]
    result.take("licence", " AND ".join(map(licence_of, licenses)), "license")
    result.take("task", reader.text("pipeline_tag"), "pipeline_tag")
    rows: list[tuple[str, Any]] = [
        (path, {"name": name}) for path, name in _one_or_more(reader, "datasets")
    ]
    result.take_rows("datasets", rows)
    rows = [
        (path, {"url": f"{_HUB}{name}", "type": "other", "comment": "Base model"})
        for path, name in _one_or_more(reader, "base_model")
    ]
    result.take_rows("references", rows)
    if link := reader.text("license_link"):
        result.take_rows("references", [("license_link", {"url": link, "type": "license"})])


def _results(reader: Reader, result: Found) -> None:
    rows: list[tuple[str, Any]] = []
    for model in range(reader.count("model-index")):
        reader.text("model-index", model, "name")
        for index in range(reader.count("model-index", model, "results")):
            rows += _metrics(reader, result, ("model-index", model, "results", index))
    result.take_rows("metrics", rows)


def _metrics(
    reader: Reader, result: Found, path: tuple[str | int, ...]
) -> list[tuple[str, dict[str, str]]]:
    task = reader.text(*path, "task", "type") or reader.text(*path, "task", "name")
    if task and "task" not in result.content:
        result.take("task", task, at(*path, "task"))
    data = [reader.text(*path, "dataset", name) for name in ("name", "config", "split")]
    slice_name = " ".join(filter(None, data))
    rows = []
    for index in range(reader.count(*path, "metrics")):
        item_path = (*path, "metrics", index)
        kind, name = reader.text(*item_path, "type"), reader.text(*item_path, "name")
        value = reader.text(*item_path, "value")
        rows.append((at(*item_path), {"type": kind or name, "value": value, "slice": slice_name}))
    return rows


def _one_or_more(reader: Reader, name: str) -> list[tuple[str, str]]:
    text = reader.text(name)
    return [(name, text)] if text else reader.texts(name)


def _body(body: str, result: Found) -> None:
    for heading, lines in _sections(body):
        title = heading.strip().rstrip(":").lower()
        items = list(_points(lines))
        field = _SECTIONS.get(title) or _MORE_SECTIONS.get(title)
        location = f"section {heading.strip()!r:.100}"
        if not items:
            continue
        if field is None:
            result.leave(location, "No model card field matches this heading.")
        elif field == "overview":
            result.take(field, "\n\n".join(items), location)
        elif field == "architecture":
            result.take(field, " ".join(items), location)
        elif field == "ethics":
            result.take_rows(field, [(location, _risk(item)) for item in items])
        else:
            result.take_rows(field, [(location, item) for item in items])


def _risk(item: str) -> dict[str, str]:
    """Parse a risk. The mitigation follows an arrow, as in Gatehouse's own export."""
    name, _, mitigation = item.partition(" → ")
    return {"name": name, "mitigation": mitigation}


def _sections(body: str) -> Iterator[tuple[str, list[str]]]:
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


def _points(lines: list[str]) -> Iterator[str]:
    """Yield bullets and paragraphs, skipping comments and template placeholders."""
    text = re.sub(r"<!--.*?(?:-->|\Z)", "", "\n".join(lines), flags=re.DOTALL)
    pending: list[str] = []
    for line in [*text.split("\n"), ""]:
        bullet = _BULLET.match(line)
        if bullet or not line.strip():
            yield from _point(pending)
            pending = []
        if line.strip():
            pending.append(line[bullet.end() :] if bullet else line.strip())
    yield from _point(pending)


def _point(lines: list[str]) -> Iterator[str]:
    text = " ".join(" ".join(lines).split())
    if text and _PLACEHOLDER not in text.lower():
        yield text
