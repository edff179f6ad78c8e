"""Notification forms. The actions validate the values."""

from typing import Any

from django import forms
from django.db.models import QuerySet

from catalog.models import Environment, Project
from integrations.notifications.channel import Channel
from integrations.notifications.models import MAX_ADDRESS_LENGTH, Frequency
from integrations.notifications.registry import get_notification_types


class _EnvironmentField(forms.ModelChoiceField):  # type: ignore[type-arg]  # not subscriptable at run time
    """An environment choice field whose labels include the project."""

    def label_from_instance(self, obj: Environment) -> str:
        return f"{obj.project.name}, {obj.name}"


class PreferencesForm(forms.Form):
    """A user's personal notification events and frequency."""

    events = forms.MultipleChoiceField(
        label="Events", required=False, widget=forms.CheckboxSelectMultiple
    )
    pace = forms.ChoiceField(
        label="Frequency",
        choices=Frequency.choices,
        help_text="Failures and emergencies are always sent immediately.",
    )

    def __init__(self, *args: Any, **options: Any) -> None:
        super().__init__(*args, **options)
        events = self.fields["events"]
        if isinstance(events, forms.MultipleChoiceField):
            events.choices = [
                (name, kind.title)
                for name, kind in get_notification_types().items()
                if not kind.is_mandatory
            ]


class SubscriptionForm(forms.Form):
    """A new subscription, with only the fields that its channel uses."""

    address = forms.CharField(label="Address", max_length=MAX_ADDRESS_LENGTH, required=False)
    secret = forms.CharField(
        label="Secret",
        max_length=100,
        required=False,
        help_text="The name of a mounted file in NOTIFICATION_SECRETS_DIR.",
    )
    options = forms.CharField(
        label="Options",
        required=False,
        widget=forms.Textarea(attrs={"rows": 4}),
        help_text="One column and value per line, such as assignment_group = Change management",
    )
    project = forms.ModelChoiceField(
        Project.objects.none(), label="Project", required=False, empty_label="All projects"
    )
    environment = _EnvironmentField(
        Environment.objects.none(), required=False, empty_label="All environments"
    )
    events = forms.MultipleChoiceField(label="Events", widget=forms.CheckboxSelectMultiple)
    pace = forms.ChoiceField(label="Frequency", choices=Frequency.choices)

    def __init__(
        self, channel: Channel, projects: QuerySet[Project], *args: Any, **options: Any
    ) -> None:
        super().__init__(*args, **options)
        events, project = self.fields["events"], self.fields["project"]
        environment = self.fields["environment"]
        if isinstance(events, forms.MultipleChoiceField):
            events.choices = [(name, kind.title) for name, kind in get_notification_types().items()]
        if isinstance(project, forms.ModelChoiceField):
            project.queryset = projects
        if isinstance(environment, forms.ModelChoiceField):
            environments = Environment.objects.filter(project__in=projects).select_related(
                "project"
            )
            environment.queryset = environments.order_by("project__slug", "position")
        for name in ("address", "secret"):
            if name not in (*channel.required_fields, *channel.optional_fields):
                del self.fields[name]
            else:
                self.fields[name].required = name in channel.required_fields
        if not channel.supports_digests:
            del self.fields["pace"]
        if not channel.supports_options:
            del self.fields["options"]

    def clean_options(self) -> dict[str, str]:
        """Parse the ``column = value`` lines into a dictionary."""
        lines = [line.partition("=") for line in self.cleaned_data["options"].splitlines() if line]
        if any(not separator for _, separator, _ in lines):
            raise forms.ValidationError("Use the format column = value on each line.")
        return {name.strip(): value.strip() for name, _, value in lines}
