"""Erase the addresses and usernames that were linked to a person after a record had listed them."""

from catalog.erasure import get_author_names
from catalog.models import User
from releases.models import ChangeRecord, RecordCorrection
from releases.records.authorship import iter_parties


def erase_in_records(person: User) -> int:
    """Replace them with the pseudonym, which stays linked to the account."""
    names, count = get_author_names(person), 0
    for model in (ChangeRecord, RecordCorrection):
        fields = ("identities", "authorship", "result")
        for row in model.objects.exclude(identities=[]).only(*fields).iterator():
            parties = (party.get("identity", {}) for party in iter_parties(row.authorship))
            identities = (*row.identities, *row.result["unmatched"], *parties)
            own = [identity for identity in identities if names & {*identity.values()}]
            for identity in own:
                identity.clear()
                identity["login"] = person.pseudonym
            if own:
                row.save(update_fields=fields)
                count += 1
    return count
