"""REST API clients that authenticate with a token."""

from datetime import timedelta

from django.utils import timezone
from rest_framework.test import APIClient

from catalog.accounts.tokens import generate_token
from catalog.models import ApiToken, TokenScope


def create_api_token(user, scopes=tuple(TokenScope.values), **fields):
    """Create an API token directly in the database and return its plain text."""
    plain, prefix, digest = generate_token()
    fields = {"name": "test", "expires_at": timezone.now() + timedelta(days=30)} | fields
    ApiToken.objects.create(
        user=user, prefix=prefix, digest=digest, scopes=list(scopes), created_by=user, **fields
    )
    return plain


class TokenClient(APIClient):
    def __init__(self, token: str) -> None:
        super().__init__(raise_request_exception=False)
        self.token = token
        self.credentials(HTTP_AUTHORIZATION=f"Bearer {token}")

    def __deepcopy__(self, memo):
        """Cached fixtures are copied for each test."""
        return TokenClient(self.token)


def create_api_client(user, scopes=tuple(TokenScope.values)):
    """An API client that sends the account's token."""
    return TokenClient(create_api_token(user, scopes))


def assert_problem(response, *statuses):
    assert response.status_code in statuses, response.text[:500]
    assert response.headers["content-type"] == "application/problem+json", response.text[:200]
    return response.json()
