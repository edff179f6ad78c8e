"""The secret that a repository uses, and the URL that receives it."""

from catalog.secrets.models import SecretSource
from catalog.secrets.reference import SecretRef
from integrations.git_providers.models import Repository
from integrations.git_providers.providers.gitlab import build_api_url
from integrations.git_providers.registry import get_git_providers


def get_api_url(repository: Repository) -> str:
    """Return "" if the address is not a repository's."""
    if repository.gitlab_url:
        return build_api_url(repository.address, repository.gitlab_url)
    return get_git_providers()[repository.forge].get_api_url(repository.address)


def get_token_secret_ref(repository: Repository) -> SecretRef:
    """Return the token for the provider's API, whose host may differ from the repository's."""
    api_url = get_api_url(repository)
    return SecretRef(SecretSource.NOTIFICATIONS, repository.secret, repository.project_id, api_url)
