"""Forms for releases, change requests and evidence. The actions validate business rules."""

from collections.abc import Collection, Iterable, Mapping
from typing import Any, Final

from django import forms

from catalog.api.strict import MAX_ID
from catalog.forms.conditional_fields import show_field_when
from catalog.forms.model_fields import build_form_fields
from catalog.forms.moments import MomentField
from catalog.models import ArtifactVersion, Environment
from releases.evidence.custom_kinds import get_all_kinds
from releases.forms.shown_risks import ShownRisksField
from releases.forms.warnings import WarningForm
from releases.models import ChangeKind, ChangeRequest, CommentKind, Release, ReviewOutcome
from releases.models.evidence import MAX_REPORT_NAME_LENGTH
from releases.states import ChangeRequestState

MAX_TEXT_LENGTH: Final = 4000
MAX_NOTES_LENGTH: Final = 20000


class NewReleaseForm(forms.Form):
    version = forms.CharField(
        max_length=128, help_text="A unique name for the release, such as 2026.3."
    )
    artifact_versions = forms.TypedMultipleChoiceField(
        coerce=int,
        label="Artifact versions",
        help_text="Select one version of each artifact to include.",
        widget=forms.CheckboxSelectMultiple,
    )
    notes = forms.CharField(
        required=False,
        max_length=MAX_NOTES_LENGTH,
        widget=forms.Textarea(attrs={"rows": 4}),
        help_text="Describe the changes for approvers.",
    )

    def __init__(
        self, data: Any = None, *, versions: Iterable[ArtifactVersion] = (), **options: Any
    ) -> None:
        super().__init__(data, **options)
        field = self.fields["artifact_versions"]
        if isinstance(field, forms.TypedMultipleChoiceField):
            field.choices = [
                (version.pk, f"{version} · {version.digest[:19]}…") for version in versions
            ]


class NewRequestForm(WarningForm):
    release = forms.TypedChoiceField(coerce=int)
    environment = forms.TypedChoiceField(coerce=int)

    def __init__(
        self,
        data: Any = None,
        *,
        releases: Iterable[Release] = (),
        environments: Collection[Environment] = (),
        with_values: Collection[int] = (),
        **options: Any,
    ) -> None:
        super().__init__(data, **options)
        self.fields |= build_form_fields(ChangeRequest, ChangeRequest.REQUESTER_FIELDS)
        show_field_when(self.fields["incident"], "kind", [ChangeKind.EMERGENCY])
        triggered = [
            str(row.pk)
            for row in environments
            if hasattr(row, "target") and "trigger" in row.target.options
        ]
        show_field_when(self.fields["commit"], "environment", triggered)
        if not triggered:
            self.fields["commit"].widget = forms.HiddenInput()
        self.fields["next_window"] = forms.BooleanField(
            required=False,
            label="Start in the next change window",
            help_text="Use this instead of entering a start time.",
        )
        if with_values:
            self._add_values_fields(with_values)
        self._set_choices("release", [(release.pk, release.version) for release in releases])
        self._set_choices(
            "environment", [(environment.pk, environment.name) for environment in environments]
        )

    def _add_values_fields(self, environment_ids: Collection[int]) -> None:
        self.fields["values_from"] = forms.IntegerField(
            required=False, min_value=1, max_value=MAX_ID, widget=forms.HiddenInput
        )
        earlier = str(self["values_from"].value() or "")
        default = (
            f"reuse the values of CR-{earlier}"
            if earlier.isdecimal()
            else "keep the deployed values"
        )
        self.fields["values"] = forms.CharField(
            required=False,
            strip=False,
            label="Helm values",
            widget=forms.Textarea(attrs={"rows": 6, "spellcheck": "false", "autocomplete": "off"}),
            help_text=f"The complete values file for this environment. Leave empty to {default}.",
        )
        show_field_when(self.fields["values"], "environment", map(str, environment_ids))

    def _set_choices(self, name: str, choices: list[tuple[int, str]]) -> None:
        field = self.fields[name]
        if isinstance(field, forms.TypedChoiceField):
            field.choices = choices


class MultipleFileInput(forms.ClearableFileInput):
    """A file input that accepts multiple files."""

    allow_multiple_selected = True


class MultipleFileField(forms.FileField):
    """A file field that accepts one or more files."""

    widget = MultipleFileInput

    def clean(self, data: Any, initial: Any = None) -> Any:
        """Validate each file and return them as a list."""
        files = data if isinstance(data, list) else [data]
        return [super(MultipleFileField, self).clean(file, initial) for file in files or [None]]


class EvidenceForm(forms.Form):
    kind = forms.ChoiceField(label="Evidence kind", required=False)
    file = MultipleFileField(
        label="Report",
        max_length=255,
        help_text="Multiple files, such as one per test class, are combined into one report.",
    )
    name = forms.CharField(
        required=False,
        max_length=MAX_REPORT_NAME_LENGTH,
        help_text=(
            "The name of the check. Replaces an earlier report with the same name. Defaults to "
            "the name in the report."
        ),
    )
    valid_until = MomentField(
        required=False,
        label="Valid until",
        help_text="Leave empty if the report does not expire.",
    )

    def __init__(self, *args: Any, **options: Any) -> None:
        super().__init__(*args, **options)
        field = self.fields["kind"]
        if isinstance(field, forms.ChoiceField):
            field.choices = [
                ("", "Detect automatically"),
                *((kind.kind, kind.hint) for kind in get_all_kinds()),
            ]


class MixedReportsForm(forms.Form):
    """Upload reports of mixed kinds, such as a pipeline's output folder."""

    reports = MultipleFileField(label="Files", allow_empty_file=True)


class MissingAuthorsForm(forms.Form):
    """Add commit authors to an artifact version."""

    authors = forms.CharField(
        required=False,
        max_length=MAX_NOTES_LENGTH,
        widget=forms.Textarea(attrs={"rows": 3}),
        help_text=(
            "One author per line: Dana Doe <dana@example.com>, an email address, or a Git "
            "provider username."
        ),
    )
    authors_since = forms.CharField(
        required=False,
        max_length=64,
        label="Complete since commit",
        help_text="Enter a commit if the list now includes the authors of all later commits.",
    )

    def clean_authors(self) -> list[dict[str, str]]:
        """Return the authors in the format that ``add_authors`` accepts."""
        lines = (line.strip() for line in self.cleaned_data["authors"].splitlines())
        return [{_get_author_key(line): line} for line in lines if line]


def _get_author_key(line: str) -> str:
    return "email" if "@" in line else "login"


class RequestFilter(forms.Form):
    """Filter a project's change requests."""

    state = forms.ChoiceField(
        required=False, choices=[("", "Any"), ("open", "Open"), *ChangeRequestState.choices]
    )
    environment = forms.ChoiceField(required=False)
    kind = forms.ChoiceField(required=False, choices=[("", "Any"), *ChangeKind.choices])

    def __init__(self, data: Any, *, environments: Iterable[Environment]) -> None:
        super().__init__(data, auto_id="filter_%s")
        field = self.fields["environment"]
        if isinstance(field, forms.ChoiceField):
            field.choices = [
                ("", "Any"),
                *((environment.name, environment.name) for environment in environments),
            ]


class ArtifactFilter(forms.Form):
    """Filter a project's artifact versions."""

    q = forms.CharField(
        required=False,
        max_length=200,
        label="Name starts with",
        widget=forms.TextInput(attrs={"type": "search"}),
    )

    def __init__(self, data: Any) -> None:
        super().__init__(data, auto_id="filter_%s")


class DecisionForm(forms.Form):
    """Approve or reject the approval statement that the page showed."""

    statement_digest = forms.CharField(max_length=71, widget=forms.HiddenInput)
    risks = ShownRisksField()
    comment = forms.CharField(
        required=False,
        max_length=MAX_TEXT_LENGTH,
        widget=forms.Textarea(attrs={"rows": 3}),
        help_text="Required only to reject.",
    )


class RejectForm(DecisionForm):
    """Reject a change request. Shown to users who can reject but not approve."""

    comment = forms.CharField(
        max_length=MAX_TEXT_LENGTH,
        label="Reason",
        widget=forms.Textarea(attrs={"rows": 3}),
        help_text="Explain what needs to change.",
    )


class WithdrawForm(forms.Form):
    comment = forms.CharField(
        required=False,
        max_length=MAX_TEXT_LENGTH,
        label="Reason",
        widget=forms.Textarea(attrs={"rows": 2}),
    )


class ReviewForm(forms.Form):
    """Record the post-implementation review of an emergency change."""

    outcome = forms.ChoiceField(choices=ReviewOutcome.choices)
    notes = forms.CharField(
        max_length=MAX_TEXT_LENGTH,
        label="Review notes",
        widget=forms.Textarea(attrs={"rows": 3}),
        help_text="Was the urgency justified? Did the change fix the problem? What follow-up is needed?",
    )


class CommentForm(forms.Form):
    text = forms.CharField(
        max_length=MAX_TEXT_LENGTH,
        label="Comment",
        widget=forms.Textarea(attrs={"rows": 3}),
        help_text="Comments appear in the timeline and the audit log. They do not count as approvals.",
    )
    kind = forms.ChoiceField(choices=CommentKind.choices, initial=CommentKind.COMMENT, label="Type")
    whom = forms.ChoiceField(
        required=False, label="Ask", help_text="The user or role that should answer the question."
    )
    answers = forms.TypedChoiceField(
        coerce=int,
        required=False,
        empty_value=None,
        label="In reply to",
        help_text="Replying to your own request for changes resolves it, and the change may then deploy.",
    )

    def __init__(
        self,
        data: Any = None,
        *,
        people: Iterable[tuple[str, str]],
        waiting: Iterable[tuple[int, str]],
    ) -> None:
        super().__init__(data, auto_id="id_talk_%s")
        choices_by_field: Mapping[str, list[tuple[Any, str]]] = {
            "whom": list(people),
            "answers": list(waiting),
        }
        for name, choices in choices_by_field.items():
            field = self.fields[name]
            if isinstance(field, forms.ChoiceField):
                field.choices = [
                    ("", "No one in particular" if name == "whom" else "None"),
                    *choices,
                ]
            if name == "answers" and not choices:
                del self.fields[name]


class DryRunForm(forms.Form):
    """Parameters of a dry run, from a link or the new change request form."""

    release = forms.IntegerField(min_value=1)
    environment = forms.IntegerField(min_value=1)
    kind = forms.ChoiceField(choices=ChangeKind.choices, required=False)
    not_before = MomentField(required=False)
