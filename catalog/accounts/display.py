"""User display names for django-allauth."""

from catalog.models import User


def display_name(user: User) -> str:
    """Return the user's display name. django-allauth imports this function by its dotted path."""
    return user.display_name
