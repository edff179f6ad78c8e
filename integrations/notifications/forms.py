"""Notification forms. The actions validate the values."""

from typing import Any

from django import forms
from django.db.models import QuerySet

from catalog.models import Environment, Project
from catalog.secrets.fields import CredentialField
from catalog.secrets.form_page import offer_secrets
from catalog.secrets.models import SecretSource
from integrations.notifications.channel import Channel
from integrations.notifications.models import MAX_ADDRESS_LENGTH, Frequency
from integrations.notifications.registry import get_notification_types

_FREQUENCY_HELP = (
    "A digest also delays requests for approval. The daily one is sent at 08:00 in your time zone. "
    "Failures, and requests about rollbacks and emergencies, are always sent immediately."
)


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
        help_text=_FREQUENCY_HELP,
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
    secret = CredentialField()
    options = forms.CharField(
        label="Options", required=False, widget=forms.Textarea(attrs={"rows": 4})
    )
    project = forms.ModelChoiceField(
        Project.objects.none(), label="Project", required=False, empty_label="All projects"
    )
    environment = _EnvironmentField(
        Environment.objects.none(), required=False, empty_label="All environments"
    )
    events = forms.MultipleChoiceField(label="Events", widget=forms.CheckboxSelectMultiple)
    pace = forms.ChoiceField(
        label="Frequency", choices=Frequency.choices, help_text=_FREQUENCY_HELP
    )

    def __init__(
        self, channel: Channel, projects: QuerySet[Project], *args: Any, **options: Any
    ) -> None:
        super().__init__(*args, **options)
        events, project = self.fields["events"], self.fields["project"]
        environment = self.fields["environment"]
        if isinstance(events, forms.MultipleChoiceField):
            events.choices = [
                (name, kind.title)
                for name, kind in get_notification_types().items()
                if not kind.variant_of
            ]
        if isinstance(project, forms.ModelChoiceField):
            project.queryset = projects
        if isinstance(environment, forms.ModelChoiceField):
            environments = Environment.objects.filter(project__in=projects).select_related(
                "project"
            )
            environment.queryset = environments.order_by("project__slug", "position")
        self._set_up_destination(channel, projects)
        if not channel.supports_digests:
            del self.fields["pace"]
        self._default_options = channel.form_options
        self.fields["options"].help_text = channel.options_help
        self.fields["options"].initial = "\n".join(
            f"{name} = {value}" for name, value in channel.form_options.items()
        )
        if not channel.supports_options:
            del self.fields["options"]

    def _set_up_destination(self, channel: Channel, projects: QuerySet[Project]) -> None:
        used = (*channel.required_fields, *channel.optional_fields)
        self.fields["address"].required = "address" in channel.required_fields
        if "address" not in used:
            del self.fields["address"]
        if "secret" not in used:
            del self.fields["secret"]
            return
        self.fields["secret"] = CredentialField(
            label="Webhook URL" if channel.secret_is_url else "Secret value",
            purpose=channel.name,
            required="secret" in channel.required_fields,
            help_text="To store a new value, select its project below.",
        )
        offer_secrets(self, projects, SecretSource.NOTIFICATIONS)

    def clean_options(self) -> dict[str, str]:
        """Parse the ``name = value`` lines into a dictionary."""
        lines = [line.partition("=") for line in self.cleaned_data["options"].splitlines() if line]
        if any(not separator for _, separator, _ in lines):
            raise forms.ValidationError("Use the format name = value on each line.")
        return {
            **self._default_options,
            **{name.strip(): value.strip() for name, _, value in lines},
        }
