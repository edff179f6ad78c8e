"""The secret that a repository uses."""

from catalog.secrets.models import SecretSource
from catalog.secrets.reference import SecretRef
from integrations.forges.models import Repository
from integrations.forges.registry import known_forges


def token_ref(repository: Repository) -> SecretRef:
    """Return the token for the provider's API, whose host may differ from the repository's."""
    api_url = known_forges()[repository.forge].home(repository.address)
    return SecretRef(SecretSource.NOTIFICATIONS, repository.secret, repository.project_id, api_url)
