"""The audit log filter form."""

import re
from operator import itemgetter
from typing import Any, Final

from django import forms
from django.db.models import Q

from assurance.log.categories import CATEGORIES, expand_event_type, get_category_by_type
from assurance.log.search_query import parse_search_terms
from audit.days import PeriodBoundField, PeriodFilterForm
from audit.status.event_status import SealStatus
from catalog.access.audit_log_readers import AuditScope
from catalog.accounts.lookup import find_users_by_name
from catalog.models import User

OUTCOME_CHOICES: Final = ("success", "failure", "denied", "error")
_CHANGE_REQUEST: Final = re.compile(r"cr-(\d{1,18})", re.IGNORECASE)


def _get_type_choices() -> list[tuple[str, str]]:
    return [(name, name) for name in ("", *CATEGORIES, *get_category_by_type())]


def _get_type_options(selected: str) -> list[tuple[str, Any]]:
    """Return the categories, followed by the event types of the selected one."""
    options: list[tuple[str, Any]] = [
        ("", "Any"),
        *sorted(((key, category.label) for key, category in CATEGORIES.items()), key=itemgetter(1)),
    ]
    key = get_category_by_type().get(selected, selected)
    if key in CATEGORIES:
        options.append((CATEGORIES[key].label, [(name, name) for name in expand_event_type(key)]))
    return options


class EventCriteriaForm(PeriodFilterForm):
    """The filters that the page shares with the API."""

    text = forms.CharField(
        label="Search",
        help_text="Words to search for.",
        max_length=200,
        required=False,
        widget=forms.TextInput(
            attrs={"placeholder": "Any text", "type": "search", "autocomplete": "off"}
        ),
    )
    environment = forms.CharField(
        label="Environment",
        max_length=63,
        required=False,
        widget=forms.TextInput(attrs={"placeholder": "Any", "autocomplete": "off"}),
    )
    person = forms.CharField(
        label="Actor",
        help_text="The actor's username or full name.",
        max_length=150,
        required=False,
        widget=forms.TextInput(attrs={"placeholder": "Any", "autocomplete": "off"}),
    )
    stream = forms.CharField(
        label="Object",
        max_length=200,
        required=False,
        widget=forms.TextInput(
            attrs={"placeholder": "Any", "title": "For example, CR-12 or release/3"}
        ),
    )
    token = forms.IntegerField(
        label="API token",
        min_value=1,
        max_value=2**63 - 1,
        required=False,
        widget=forms.TextInput(attrs={"placeholder": "Any ID", "inputmode": "numeric"}),
    )
    outcome = forms.ChoiceField(
        label="Outcome",
        required=False,
        choices=[("", "Any"), *((one, one.capitalize()) for one in OUTCOME_CHOICES)],
    )
    seal = forms.ChoiceField(
        label="Integrity status",
        required=False,
        choices=[("", "Any"), *((str(one), one.capitalize()) for one in SealStatus)],
    )
    since = PeriodBoundField(label="From", subject="Recorded")
    until = PeriodBoundField(label="To", subject="Recorded", is_end=True)
    actors = forms.ChoiceField(
        required=False,
        choices=[("all", "All"), ("people", "People")],
        help_text="`people` leaves out the events of service accounts and of Gatehouse itself, "
        "except for promotions to superuser.",
    )

    def clean_text(self) -> str:
        """Require at least one searchable word."""
        value: str = self.cleaned_data["text"]
        if value and not parse_search_terms(value):
            raise forms.ValidationError("Enter a word or number to search for, such as CR-12.")
        return value

    def clean_person(self) -> str:
        """Return the pseudonym of the matching account."""
        value: str = self.cleaned_data["person"]
        if not value:
            return ""
        exact_matches = User.objects.filter(Q(username=value) | Q(pseudonym=value))
        pseudonyms = [user.pseudonym for user in exact_matches[:1] or find_users_by_name(value)[:2]]
        if not pseudonyms:
            raise forms.ValidationError("No user has that name or username.")
        if len(pseudonyms) > 1:
            raise forms.ValidationError("Several users have that name. Enter a username instead.")
        return pseudonyms[0]

    def clean_stream(self) -> str:
        """Return the stream name, accepting ``CR-12`` for a change request."""
        value: str = self.cleaned_data["stream"]
        match = _CHANGE_REQUEST.fullmatch(value)
        return f"change-request/{int(match[1])}" if match else value


class EventFilter(EventCriteriaForm):
    """The filters of the page, of exports and of saved views."""

    project = forms.ChoiceField(label="Project", required=False)
    type = forms.ChoiceField(label="Event type", required=False, choices=_get_type_choices)
    order = forms.ChoiceField(
        label="Order",
        required=False,
        choices=[("", "Newest first"), ("log", "Oldest first")],
    )

    field_order = ("text", "project", "environment", "type")

    def __init__(self, reach: AuditScope, *args: Any, **options: Any) -> None:
        super().__init__(*args, **options)
        project = self.fields["project"]
        if isinstance(project, forms.ChoiceField):
            project.choices = [("", "Any"), *((slug, slug) for slug in reach.projects)]
        # Every event type is valid, but the list offers only those of one category at a time.
        self.fields["type"].widget.choices = _get_type_options(str(self.data.get("type", "")))

    @property
    def bar_fields(self) -> list[forms.BoundField]:
        """``actors`` is a tab, so that a search never leaves out events unnoticed."""
        return [field for field in self if field.name != "actors"]
