"""Resolve search words to pseudonyms, because log entries contain no names."""

import re
from collections.abc import Sequence
from typing import Final

from django.db.models import Q

from catalog.models import User

MAX_ACCOUNTS: Final = 500
"""The maximum number of accounts that one search can match."""

_MIN_WORD_LENGTH: Final = 2
_NAME_FIELDS: Final = ("username", "full_name", "first_name", "last_name")


def find_pseudonyms_by_name(words: Sequence[str]) -> dict[str, list[str]]:
    """Return, for each word, the pseudonyms of accounts with a name that starts with it."""
    prefixes = [word for word in words if len(word) >= _MIN_WORD_LENGTH]
    if not prefixes:
        return {}
    condition = Q()
    for word in prefixes:
        for field in _NAME_FIELDS:
            condition |= Q(**{f"{field}__icontains": word})
    pseudonyms: dict[str, list[str]] = {word: [] for word in prefixes}
    rows = User.objects.filter(condition).order_by("pk").values_list("pseudonym", *_NAME_FIELDS)
    for pseudonym, *names in rows[:MAX_ACCOUNTS]:
        full_text = " ".join(names).lower()
        for word in prefixes:
            if re.search(rf"(?<!\w){re.escape(word)}", full_text):
                pseudonyms[word].append(pseudonym)
    return pseudonyms
