"""The secret that a repository uses."""

from catalog.secrets.models import SecretSource
from catalog.secrets.reference import SecretRef
from integrations.git_providers.models import Repository
from integrations.git_providers.registry import get_git_providers


def get_token_secret_ref(repository: Repository) -> SecretRef:
    """Return the token for the provider's API, whose host may differ from the repository's."""
    api_url = get_git_providers()[repository.forge].get_api_url(repository.address)
    return SecretRef(SecretSource.NOTIFICATIONS, repository.secret, repository.project_id, api_url)
