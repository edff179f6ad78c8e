"""Export a model card as a Hugging Face ``README.md`` with front matter and the template's headings."""

from collections.abc import Iterator
from typing import Any, Final

import yaml

from releases.model_review.cards.content import format_card_row
from releases.model_review.cards.fields import CARD_FIELDS, CardField, CardFieldType
from releases.model_review.cards.licenses import SPDX_IDENTIFIERS
from releases.models import CardRevision

MEDIA_TYPE: Final = "text/markdown; charset=utf-8"
_HEADINGS: Final = {
    "overview": "Model description", "intended_use": "Direct Use", "out_of_scope": "Out-of-Scope Use",
    "limitations": "Bias, Risks, and Limitations", "ethics": "Ethical Considerations",
    "architecture": "Model Architecture",
}  # fmt: skip
_IN_FRONT_MATTER: Final = frozenset({"licence", "task", "metrics"})


def to_hugging_face(revision: CardRevision) -> str:
    """Render the file. Expects the revision's card, version and artifact to be loaded."""
    version = revision.card.artifact_version
    front_matter = yaml.safe_dump(
        _build_front_matter(revision), sort_keys=False, allow_unicode=True, width=100
    )
    body = "\n".join(_render_body(revision))
    return f"---\n{front_matter}---\n\n# {version.artifact.name} {version.version}\n\n{body}"


def _build_front_matter(revision: CardRevision) -> dict[str, Any]:
    content = revision.content
    version = revision.card.artifact_version
    results = [
        {
            "task": {"type": content.get("task", "other")},
            "dataset": {"name": row.get("slice") or version.artifact.name, "type": "other"},
            "metrics": [{"type": row["type"], "value": _parse_number(row["value"])}],
        }
        for row in content.get("metrics", ())
    ]
    front_matter = {
        **_build_license(content.get("licence", "")),
        "pipeline_tag": content.get("task"),
        "datasets": [row["name"] for row in content.get("datasets", ())],
        "model-index": results and [{"name": version.artifact.name, "results": results}],
    }
    return {name: value for name, value in front_matter.items() if value}


def _build_license(license_name: str) -> dict[str, str]:
    """Return the Hub's license fields: a lowercase identifier, or ``other`` with a name."""
    if license_name in SPDX_IDENTIFIERS.values():
        return {"license": license_name.lower()}
    return {"license": "other", "license_name": license_name} if license_name else {}


def _parse_number(text: str) -> float | str:
    try:
        return float(text)
    except ValueError:
        return text


def _render_body(revision: CardRevision) -> Iterator[str]:
    for field in CARD_FIELDS:
        value = revision.content.get(field.name)
        if value and field.name not in _IN_FRONT_MATTER:
            yield f"## {_HEADINGS.get(field.name, field.title)}"
            yield ""
            yield from _render_field(field, value)
            yield ""
    yield f"Model digest: `{revision.card.artifact_version.digest}`"
    yield ""


def _render_field(field: CardField, value: Any) -> Iterator[str]:
    if field.name == "ethics":
        yield from (f"- {' → '.join(filter(None, row.values()))}" for row in value)
    elif field.field_type == CardFieldType.TABLE:
        yield from (f"- {format_card_row(field, row)}" for row in value)
    elif field.field_type == CardFieldType.LIST:
        yield from (f"- {item}" for item in value)
    else:
        yield value
