"""The form that defines a custom evidence kind."""

import json
from io import BytesIO
from typing import Any, Final

from django import forms

from report_formats.errors import EvidenceRejected, InvalidJson
from report_formats.parsing.strict_json import read_json

_MAX_LENGTH: Final = 100_000
_EDITOR_ATTRS: Final = {"class": "gh-mono gh-editor", "spellcheck": "false", "wrap": "off"}
SAMPLE_DEFINITION: Final = {
    "schema": "gatehouse.kind/v1",
    "name": "penetration_test",
    "title": "Penetration test",
    "help": "The penetration testing tool's JSON report.",
    "recognise": ["/engagement/id", "/findings"],
    "facts": {
        "tester": {"at": "/engagement/company", "type": "text"},
        "hosts": {"count": "/scope/hosts"},
        "critical": {
            "count": "/findings",
            "where": {"/severity": ["critical"], "/state": ["open"]},
        },
        "retested": {"at": "/engagement/retest", "type": "boolean", "optional": True},
    },
    "inconclusive": {"hosts": {"equals": 0}},
    "fail": {"critical": {"above": 0}},
}
SAMPLE_REPORT: Final = {
    "engagement": {"id": "E-1", "company": "Acme Testers"},
    "scope": {"hosts": ["api.example.com"]},
    "findings": [{"severity": "critical", "state": "closed"}],
}


class EvidenceKindForm(forms.Form):
    """A kind definition and an example report to test it with."""

    definition = forms.CharField(
        strip=False,
        max_length=_MAX_LENGTH,
        widget=forms.Textarea(attrs={"rows": 24, **_EDITOR_ATTRS}),
        help_text="Defines where each fact is found in the report and when a report is inconclusive.",
    )
    example = forms.CharField(
        strip=False,
        max_length=_MAX_LENGTH,
        label="Example report",
        widget=forms.Textarea(attrs={"rows": 10, **_EDITOR_ATTRS}),
        help_text="JSON or XML. Saved with the evidence kind.",
    )

    def clean_definition(self) -> Any:
        """Parse the definition. JSON errors include the line and column."""
        raw = self.cleaned_data["definition"].encode(errors="replace")
        try:
            return read_json(BytesIO(raw), limit=4 * _MAX_LENGTH)
        except InvalidJson as error:
            raise forms.ValidationError(f"The definition {error.problem}") from None
        except EvidenceRejected:
            raise forms.ValidationError("The definition is not valid JSON.") from None


def format_json(document: Any) -> str:
    return json.dumps(document, indent=2, ensure_ascii=False)
