"""Reject a token that was entered as a secret's name."""

from catalog.errors import InvalidInput
from catalog.secrets.models import SecretBinding, StoredSecret
from common.secret_names import TOKEN_AS_NAME_MESSAGE, looks_like_token


def is_new_token(name: str) -> bool:
    """Names that are already in use stay valid, because a file can have a random name."""
    return looks_like_token(name) and not (
        name.isprintable()
        and any(model.objects.filter(name=name).exists() for model in (SecretBinding, StoredSecret))
    )


def reject_token(name: str, *, field: str) -> None:
    """Raise ``InvalidInput``, without repeating the name, if it is new and looks like a token."""
    if is_new_token(name):
        raise InvalidInput.for_field(field, TOKEN_AS_NAME_MESSAGE)
