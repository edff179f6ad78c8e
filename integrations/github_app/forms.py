"""Forms for the GitHub App page."""

from django import forms

from catalog.api.strict import MAX_ID
from catalog.models import Project
from catalog.secrets.fields import SecretValueField
from common.forms.numbers import NumberField
from integrations.github_app.grants import GRANT_LABELS


class AppForm(forms.Form):
    """The App's identity and secrets. Secrets are never sent back to the browser."""

    url = forms.CharField(
        label="GitHub URL",
        max_length=200,
        help_text="https://github.com, or the URL of your GitHub Enterprise Server.",
    )
    app_id = NumberField(label="App ID", min_value=1, max_value=MAX_ID)
    private_key = SecretValueField(required=False, help_text="The content of the .pem file.")
    webhook_secret = SecretValueField(rows=1, required=False)


class AssignmentForm(forms.Form):
    """A repository and the project that may use it."""

    repository = forms.CharField(max_length=200, help_text="owner/name, such as acme/payments.")
    project = forms.ModelChoiceField(
        Project.objects.order_by("name"), to_field_name="slug", empty_label="Select a project"
    )
    environment_prefix = forms.CharField(
        max_length=64,
        required=False,
        help_text="Only if several projects share the repository. With payments/, the GitHub "
        "environment payments/production is this project's production.",
    )
    grants = forms.MultipleChoiceField(
        label="Write access",
        choices=[(grant.value, label) for grant, label in GRANT_LABELS.items()],
        required=False,
        widget=forms.CheckboxSelectMultiple,
        help_text="Lets the project's triggers or GitOps targets work without a token.",
    )
    is_edit = forms.BooleanField(required=False, widget=forms.HiddenInput)

    def clean(self) -> None:
        """Assigning a repository again, as after a reinstallation, removes no write access."""
        if not (self.cleaned_data.pop("is_edit", False) or self.cleaned_data.get("grants")):
            self.cleaned_data["grants"] = None
