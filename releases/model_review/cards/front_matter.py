"""Parse YAML front matter, which is enclosed in ``---`` lines at the start of a text."""

from typing import Any, Final

from report_formats.errors import EvidenceRejected
from report_formats.parsing.strict_yaml import YamlNode, parse_yaml_documents

MAX_FRONT_MATTER_LENGTH: Final = 512 * 1024
"""In characters."""

_FENCE: Final = "---"
_SUBJECT: Final = "The front matter"
_NULL_VALUES: Final = frozenset({"", "~", "null", "Null", "NULL"})


def split_front_matter(text: str) -> tuple[str, str]:
    """Return the front matter and the body.

    Raises:
        EvidenceRejected: The opening or closing ``---`` is missing.
    """
    lines = text.splitlines()
    if not lines or lines[0].rstrip() != _FENCE:
        raise EvidenceRejected("The file has no front matter. Its first line must be ---.")
    ends = (index for index, line in enumerate(lines[1:], 1) if line.rstrip() in {_FENCE, "..."})
    end = next(ends, None)
    if end is None:
        raise EvidenceRejected("The front matter is not closed. Add a second --- line.")
    return "\n".join(lines[1:end]), "\n".join(lines[end + 1 :])


def read_front_matter(text: str) -> dict[str, Any]:
    """Parse front matter into dicts, lists and strings. YAML nulls become None.

    Raises:
        EvidenceRejected: It is too long, not a mapping, or rejected by the strict YAML parser.
    """
    if len(text) > MAX_FRONT_MATTER_LENGTH:
        raise EvidenceRejected(f"{_SUBJECT} is longer than {MAX_FRONT_MATTER_LENGTH} characters.")
    documents = parse_yaml_documents(text, subject=_SUBJECT, lines_before=1)
    data = _convert_nulls(documents[0]) if documents else None
    if data is not None and not isinstance(data, dict):
        raise EvidenceRejected(f"{_SUBJECT} must be a YAML mapping.")
    return data or {}


def _convert_nulls(node: YamlNode) -> Any:
    if isinstance(node, dict):
        return {name: _convert_nulls(child) for name, child in node.items()}
    if isinstance(node, list):
        return [_convert_nulls(child) for child in node]
    return None if node in _NULL_VALUES else node
