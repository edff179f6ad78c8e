"""Replace a user's logins and addresses in stored pull requests with their pseudonym."""

from django.db.models import TextField
from django.db.models.functions import Cast, Concat

from audit.privacy.erasers import ErasureResult
from catalog.artifacts.author_accounts import get_identity_keys
from catalog.erasure import get_author_names
from catalog.models import User
from integrations.git_providers.models import MergeRecord


def erase(person: User) -> ErasureResult:
    """Include a login that is not linked, if the provider reported it with one of the user's addresses."""
    names, erased = get_author_names(person), set()
    records = MergeRecord.objects.alias(
        text=Concat(Cast("data", TextField()), Cast("details", TextField()))
    )
    queue = sorted(names)
    for name in queue:
        for record in records.filter(text__icontains=name):
            for entry in (*record.data["authors"], *record.data["reviews"]):
                values = {value.casefold() for _, value in get_identity_keys(entry)}
                if name in values:
                    queue.extend(values.difference(queue))
                    entry.pop("email", None)
                    entry["login"] = person.pseudonym
                    erased.add(record.pk)
            for entry in (record.details, *record.data["authors"]):
                for key in ("merged_by", "pushed_by", "applied_by"):
                    if entry.get(key, "").casefold() == name:
                        entry[key] = person.pseudonym
                        erased.add(record.pk)
            record.save(update_fields=["data", "details"])
    return ErasureResult({"pull requests": len(erased)} if erased else {})
