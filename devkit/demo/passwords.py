"""Fast hashing for the demo password, which is printed in the terminal and is not secret."""

from django.contrib.auth.hashers import PBKDF2PasswordHasher
from django.test.utils import override_settings


class FastPasswordHasher(PBKDF2PasswordHasher):
    """PBKDF2 with few iterations. Django upgrades the hash when the user signs in."""

    iterations = 1000


def use_fast_hasher() -> override_settings:
    """Return a context manager that enables the fast hasher."""
    return override_settings(
        PASSWORD_HASHERS=[f"{FastPasswordHasher.__module__}.{FastPasswordHasher.__qualname__}"]
    )
