"""Erase a user's stored idempotent responses and sign-in email addresses."""

from allauth.account.models import EmailAddress

from audit.privacy.erasers import ErasureResult
from catalog.models import User
from portal.models import IdempotencyKey


def erase(person: User) -> ErasureResult:
    response_count, _ = IdempotencyKey.objects.filter(account=person).delete()
    address_count, _ = EmailAddress.objects.filter(user=person).delete()
    return ErasureResult({"kept answers": response_count, "addresses": address_count})
