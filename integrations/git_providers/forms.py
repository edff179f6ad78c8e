"""The form for adding a repository."""

from typing import Any

from django import forms

from catalog.forms.conditional_fields import show_field_when
from catalog.secrets.fields import CredentialField
from common.forms.lists import ListField
from common.forms.outdated import reject_if_outdated
from integrations.git_providers.models import Repository
from integrations.git_providers.registry import get_git_providers


class RepositoryForm(forms.Form):
    """Repository settings. Usually only the URL is needed."""

    address = forms.CharField(
        label="Repository URL", max_length=300, help_text="https://github.com/acme/payments"
    )
    secret = CredentialField(
        label="Access token",
        purpose="repository",
        required=False,
        help_text="Not needed with the GitHub App. A public repository needs one only for code reviews.",
    )
    forge = forms.ChoiceField(label="Git provider", required=False)
    gitlab_url = forms.CharField(
        label="GitLab URL",
        max_length=300,
        required=False,
        help_text="Only if GitLab is installed under a path, such as https://example.com/gitlab",
    )
    tickets = forms.CharField(
        label="External ticket URL",
        max_length=300,
        required=False,
        help_text="A ticket URL without the number, such as https://acme.atlassian.net/browse/PAY-",
    )

    def __init__(self, *args: object, **options: object) -> None:
        super().__init__(*args, **options)  # type: ignore[arg-type]  # as Django's own forms take them
        show_field_when(self.fields["gitlab_url"], "forge", ["gitlab"])
        provider_field = self.fields["forge"]
        if isinstance(provider_field, forms.ChoiceField):
            choices = [(name, provider.title) for name, provider in get_git_providers().items()]
            provider_field.choices = [("", "Detect from URL"), *choices]


class ReleaseBranchesForm(forms.Form):
    """The branches whose code reviews count."""

    release_branches = ListField(label="Release branches")

    @classmethod
    def for_repository(cls, repository: Repository, data: Any = None) -> ReleaseBranchesForm:
        initial = {"release_branches": list(repository.branches)}
        return reject_if_outdated(cls(data, initial=initial, auto_id=False))
