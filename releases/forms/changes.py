"""Forms of releases, change requests and evidence. What the actions check is left to them."""

from collections.abc import Iterable, Mapping
from typing import Any, Final

from django import forms

from catalog.forms.belonging import belongs_to
from catalog.forms.moments import MomentField
from catalog.forms.of_model import fields_of
from catalog.models import ArtifactVersion, Environment
from releases.custom_kinds import every_kind
from releases.models import ChangeKind, ChangeRequest, CommentKind, Release, ReviewOutcome
from releases.models.evidence import LONGEST_NAME
from releases.states import ChangeRequestState

LONGEST_TEXT: Final = 4000
LONGEST_NOTES: Final = 20000


class NewReleaseForm(forms.Form):
    """What goes into a release."""

    version = forms.CharField(
        max_length=128, help_text="A name for people, such as 2026.3. It is taken once."
    )
    artifact_versions = forms.TypedMultipleChoiceField(
        coerce=int,
        label="Artifact versions",
        help_text="One version of each artifact that belongs to the release.",
        widget=forms.CheckboxSelectMultiple,
    )
    notes = forms.CharField(
        required=False,
        max_length=LONGEST_NOTES,
        widget=forms.Textarea(attrs={"rows": 4}),
        help_text="What is new, for those who sign.",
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


class NewRequestForm(forms.Form):
    """Ask for a release to be put on an environment."""

    release = forms.TypedChoiceField(coerce=int)
    environment = forms.TypedChoiceField(coerce=int)

    def __init__(
        self,
        data: Any = None,
        *,
        releases: Iterable[Release] = (),
        environments: Iterable[Environment] = (),
        **options: Any,
    ) -> None:
        super().__init__(data, **options)
        self.fields |= fields_of(ChangeRequest, ChangeRequest.ASKED)
        belongs_to(self.fields["incident"], "kind", [ChangeKind.EMERGENCY])
        self.fields["next_window"] = forms.BooleanField(
            required=False,
            label="Begin in the next change window",
            help_text="Instead of a time of your own.",
        )
        self._offer("release", [(each.pk, each.version) for each in releases])
        self._offer("environment", [(each.pk, each.name) for each in environments])

    def _offer(self, name: str, choices: list[tuple[int, str]]) -> None:
        field = self.fields[name]
        if isinstance(field, forms.TypedChoiceField):
            field.choices = choices


class FilesInput(forms.ClearableFileInput):
    """The browser's own control for several files."""

    allow_multiple_selected = True


class FilesField(forms.FileField):
    """One file or several."""

    widget = FilesInput

    def clean(self, data: Any, initial: Any = None) -> Any:
        """Return a list of the files, each checked."""
        files = data if isinstance(data, list) else [data]
        return [super(FilesField, self).clean(file, initial) for file in files or [None]]


class EvidenceForm(forms.Form):
    """A report about an artifact version or a release."""

    kind = forms.ChoiceField(label="What it is", required=False)
    file = FilesField(
        label="The report",
        max_length=255,
        help_text="Several files, such as one for each test class, are one report.",
    )
    name = forms.CharField(
        required=False,
        max_length=LONGEST_NAME,
        help_text="The check it is the result of. It replaces the earlier report of that name; without one, "
        "what the report calls itself.",
    )
    valid_until = MomentField(
        required=False,
        label="Valid until",
        help_text="Leave it empty if it does not run out.",
    )

    def __init__(self, *args: Any, **options: Any) -> None:
        super().__init__(*args, **options)
        field = self.fields["kind"]
        if isinstance(field, forms.ChoiceField):
            field.choices = [
                ("", "Find out by itself"),
                *((kind.kind, kind.hint) for kind in every_kind()),
            ]


class MixedReportsForm(forms.Form):
    """Reports of any kind, such as everything that a pipeline left in a folder."""

    reports = FilesField(label="Files", allow_empty_file=True)


class MissingAuthorsForm(forms.Form):
    """Who else wrote a version."""

    authors = forms.CharField(
        required=False,
        max_length=LONGEST_NOTES,
        widget=forms.Textarea(attrs={"rows": 3}),
        help_text="One a line: Dana Doe <dana@example.com>, an address, or a login at the source host.",
    )
    authors_since = forms.CharField(
        required=False,
        max_length=64,
        label="Complete since commit",
        help_text="Fill it in if everybody is named now who wrote a commit after that one.",
    )

    def clean_authors(self) -> list[dict[str, str]]:
        """Return the authors as the action takes them."""
        lines = (line.strip() for line in self.cleaned_data["authors"].splitlines())
        return [{_part_of(line): line} for line in lines if line]


def _part_of(line: str) -> str:
    return "email" if "@" in line else "login"


class RequestFilter(forms.Form):
    """Which change requests of a project to list."""

    state = forms.ChoiceField(
        required=False, choices=[("", "Any state"), ("open", "Open"), *ChangeRequestState.choices]
    )
    environment = forms.ChoiceField(required=False)

    def __init__(self, data: Any, *, environments: Iterable[Environment]) -> None:
        super().__init__(data, auto_id="filter_%s")
        field = self.fields["environment"]
        if isinstance(field, forms.ChoiceField):
            field.choices = [
                ("", "Any environment"),
                *((each.name, each.name) for each in environments),
            ]


class ArtifactFilter(forms.Form):
    """Which artifact versions of a project to list."""

    q = forms.CharField(
        required=False,
        max_length=200,
        label="Name begins with",
        widget=forms.TextInput(attrs={"type": "search"}),
    )

    def __init__(self, data: Any) -> None:
        super().__init__(data, auto_id="filter_%s")


class DecisionForm(forms.Form):
    """One person's yes or no to the statement that they saw."""

    statement_digest = forms.CharField(max_length=71, widget=forms.HiddenInput)
    comment = forms.CharField(
        required=False,
        max_length=LONGEST_TEXT,
        widget=forms.Textarea(attrs={"rows": 3}),
        help_text="A rejection needs one; an approval may have one.",
    )


class RejectForm(DecisionForm):
    """A no by somebody who cannot say yes."""

    comment = forms.CharField(
        max_length=LONGEST_TEXT,
        label="Reason",
        widget=forms.Textarea(attrs={"rows": 3}),
        help_text="What would have to be different.",
    )


class WithdrawForm(forms.Form):
    """Take a change request back."""

    comment = forms.CharField(
        required=False,
        max_length=LONGEST_TEXT,
        label="Why",
        widget=forms.Textarea(attrs={"rows": 2}),
    )


class ReviewForm(forms.Form):
    """What a look back at an emergency change found."""

    outcome = forms.ChoiceField(choices=ReviewOutcome.choices)
    notes = forms.CharField(
        max_length=LONGEST_TEXT,
        label="What you found",
        widget=forms.Textarea(attrs={"rows": 3}),
        help_text="Was it an emergency, did it mend what it should, and what has to follow?",
    )


class CommentForm(forms.Form):
    """What somebody says, asks or wants to have changed."""

    text = forms.CharField(
        max_length=LONGEST_TEXT,
        label="Say something",
        widget=forms.Textarea(attrs={"rows": 3}),
        help_text="It stands on the timeline and in the log. It signs nothing.",
    )
    kind = forms.ChoiceField(choices=CommentKind.choices, initial=CommentKind.COMMENT, label="As")
    whom = forms.ChoiceField(required=False, label="Asked of", help_text="Whom a question is for.")
    answers = forms.TypedChoiceField(coerce=int, required=False, empty_value=None, label="Answers")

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
                    ("", "nobody in particular" if name == "whom" else "nothing"),
                    *choices,
                ]
            if name == "answers" and not choices:
                del self.fields[name]


class CheckForm(forms.Form):
    """What a link or the form of a new request asks about."""

    release = forms.IntegerField(min_value=1)
    environment = forms.IntegerField(min_value=1)
    kind = forms.ChoiceField(choices=ChangeKind.choices, required=False)
    not_before = MomentField(required=False)
