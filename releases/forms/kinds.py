"""The form that defines a custom evidence kind."""

import json
from io import BytesIO
from typing import Any, Final

from django import forms

from releases.parsers.errors import EvidenceRejected
from releases.parsers.strict_json import read_json

_LONGEST: Final = 100_000
_EDITOR: Final = {"class": "gh-mono gh-editor", "spellcheck": "false", "wrap": "off"}
STARTING_DEFINITION: Final = {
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
STARTING_EXAMPLE: Final = {
    "engagement": {"id": "E-1", "company": "Acme Testers"},
    "scope": {"hosts": ["api.example.com"]},
    "findings": [{"severity": "critical", "state": "closed"}],
}


class KindForm(forms.Form):
    """A kind definition and an example report to test it with."""

    definition = forms.CharField(
        strip=False,
        max_length=_LONGEST,
        widget=forms.Textarea(attrs={"rows": 24, **_EDITOR}),
        help_text="Defines where each fact is found in the report and when a report is inconclusive.",
    )
    example = forms.CharField(
        strip=False,
        max_length=_LONGEST,
        label="Example report",
        widget=forms.Textarea(attrs={"rows": 10, **_EDITOR}),
        help_text="JSON or XML. Saved with the evidence kind.",
    )

    def clean_definition(self) -> Any:
        """Parse the definition. JSON errors include the line and column."""
        raw = self.cleaned_data["definition"].encode(errors="replace")
        try:
            return read_json(BytesIO(raw), limit=4 * _LONGEST)
        except EvidenceRejected as error:
            raise forms.ValidationError(
                error.sentence.replace("The report", "The definition")
            ) from None


def written(document: Any) -> str:
    """Format JSON for editing."""
    return json.dumps(document, indent=2, ensure_ascii=False)
