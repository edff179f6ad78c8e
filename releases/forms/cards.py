"""Model card forms, generated from the card field definitions."""

from collections.abc import Mapping
from datetime import date, datetime, timedelta
from typing import Any, Final

from django import forms

from audit.days import DayField, end_of_day
from catalog.errors import InvalidInput
from catalog.models import Project, RiskTier, UserKind
from catalog.permissions import Permission
from releases.actions.review_card import MAX_TEXT_LENGTH
from releases.forms.table_field import ADD_ROW_BUTTON, TableContext, TableField, build_table_context
from releases.forms.user_choices import UserChoiceField, get_users_with_permission, set_user_choices
from releases.model_review.cards.content import clean_card_field
from releases.model_review.cards.fields import (
    CARD_FIELD_GROUPS,
    CARD_FIELDS,
    MAX_TABLE_ROWS,
    CardField,
    CardFieldType,
)
from releases.model_review.cards.form_values import from_form_value, to_form_value
from releases.model_review.cards.revisions import MAX_NOTE_LENGTH

_TEXTAREA_ROWS: Final = {CardFieldType.TEXT: 4, CardFieldType.LIST: 4}
_OWNERSHIP_FIELDS: Final = ("owner", "risk_tier", "note")


class ModelCardForm(forms.Form):
    """Edit a model card. List fields take one item per line; table fields have one input per cell."""

    owner = UserChoiceField(
        required=False,
        help_text="The user who is responsible for the card and is notified when its review "
        "is overdue. Required for a complete card.",
    )
    risk_tier = forms.ChoiceField(
        required=False,
        choices=[("", "Not specified"), *RiskTier.choices],
        help_text="How much harm a wrong prediction can cause. Determines how often the card "
        "is reviewed. Required for a complete card.",
    )
    note = forms.CharField(
        required=False,
        max_length=MAX_NOTE_LENGTH,
        label="Revision note",
        help_text="Describe your changes. Shown in the revision history.",
    )
    expected = forms.IntegerField(widget=forms.HiddenInput, min_value=0)

    def __init__(self, project: Project, data: Any = None, **options: Any) -> None:
        super().__init__(data, **options)
        for field in CARD_FIELDS:
            self.fields[field.name] = _build_form_field(field)
        for name in (
            "owner",
            "risk_tier",
            *(field.name for field in CARD_FIELDS if field.is_required),
        ):
            vars(self.fields[name])["is_needed"] = True  # an incomplete card can still be saved
        users = get_users_with_permission(Permission.VIEW_PROJECT, project).filter(
            kind=UserKind.PERSON, is_active=True
        )
        set_user_choices(self.fields["owner"], users.order_by("full_name"))

    @property
    def groups(self) -> list[tuple[str, list[tuple[forms.BoundField, TableContext | None]]]]:
        """The visible fields grouped by heading, each paired with its rows if it is a table field."""
        groups = [*CARD_FIELD_GROUPS, ("Ownership", _OWNERSHIP_FIELDS)]
        new = str(self.initial.get(ADD_ROW_BUTTON, ""))
        return [
            (title, [(self[name], build_table_context(self[name], new=new)) for name in names])
            for title, names in groups
        ]

    def clean(self) -> dict[str, Any]:
        """Parse and validate the content fields."""
        for field in CARD_FIELDS:
            if field.name not in self.cleaned_data:
                continue
            try:
                value = from_form_value(field, self.cleaned_data[field.name])
                self.cleaned_data[field.name] = clean_card_field(field.name, value)
            except InvalidInput as error:
                self.add_error(field.name, error.fields[field.name])
        return self.cleaned_data


def content_to_form_values(content: Mapping[str, Any]) -> dict[str, Any]:
    """Convert card content to form values, adding a blank row to each table."""
    values = {field.name: to_form_value(field, content.get(field.name)) for field in CARD_FIELDS}
    return {
        name: [*value, {}][:MAX_TABLE_ROWS] if isinstance(value, list) else value
        for name, value in values.items()
    }


class ImportCardForm(forms.Form):
    """Import a model card from another tool."""

    file = forms.FileField(
        label="Model card file",
        max_length=255,
        help_text="A Hugging Face README.md, Google Model Card Toolkit JSON, or CycloneDX 1.5 to 1.7 JSON.",
    )
    replace = forms.BooleanField(
        required=False,
        label="Overwrite existing values",
        help_text="If unchecked, fields that already have a value are kept and listed after the import.",
    )


class ReviewCardForm(forms.Form):
    """Approve a revision that another user wrote, or request changes."""

    revision = forms.IntegerField(widget=forms.HiddenInput, min_value=1)
    next_review_at = DayField(
        required=False,
        label="Next review date",
        help_text="Leave empty to use the review interval of the risk tier.",
    )
    reason = forms.CharField(
        required=False,
        max_length=MAX_TEXT_LENGTH,
        label="Reason for a later date",
        widget=forms.Textarea(attrs={"rows": 2}),
        help_text="Required if the date is later than the risk tier's review interval.",
    )
    comment = forms.CharField(
        required=False,
        max_length=MAX_TEXT_LENGTH,
        widget=forms.Textarea(attrs={"rows": 2}),
        help_text="Required when you request changes.",
    )
    send_back = forms.BooleanField(required=False, widget=forms.HiddenInput)
    """Set by the "Request changes" button."""

    def clean_next_review_at(self) -> datetime | None:
        """Return the last minute of the chosen day."""
        day: date | None = self.cleaned_data["next_review_at"]
        return end_of_day(day) - timedelta(minutes=1) if day else None


NO_CARD_FILTER_VALUE: Final = "none"


class ModelCardFilterForm(forms.Form):
    """Filter the list of model cards."""

    state = forms.ChoiceField(
        required=False,
        choices=[
            ("", "Any"),
            ("overdue", "Review overdue"),
            ("unreviewed", "Not reviewed"),
            ("sent-back", "Changes requested"),
            ("incomplete", "Incomplete"),
            (NO_CARD_FILTER_VALUE, "No card yet"),
        ],
    )
    who = forms.ChoiceField(
        required=False, label="Owner", choices=[("", "Anyone"), ("me", "Me"), ("none", "No owner")]
    )
    project = forms.SlugField(required=False)

    def __init__(self, data: Any) -> None:
        super().__init__(data, auto_id="filter_%s")


def _build_form_field(field: CardField) -> forms.Field:
    if field.field_type == CardFieldType.CHOICE:
        choices = [(word, word.replace("-", " ").capitalize()) for word in field.choices]
        return forms.ChoiceField(
            choices=[("", "Not specified"), *choices],
            required=False,
            label=field.title,
            help_text=field.help,
        )
    if field.field_type == CardFieldType.TABLE:
        return TableField(field, label=field.title, help_text=_build_help_text(field))
    lines = _TEXTAREA_ROWS.get(field.field_type)
    widget = forms.Textarea(attrs={"rows": lines}) if lines else forms.TextInput()
    return forms.CharField(
        required=False,
        label=field.title,
        widget=widget,
        help_text=_build_help_text(field),
        strip=False,
    )


def _build_help_text(field: CardField) -> str:
    format_hint = "Enter one item per line." if field.field_type == CardFieldType.LIST else ""
    required_hint = "Required for a complete card." if field.is_required else ""
    return " ".join(filter(None, (field.help, required_hint, format_hint)))
