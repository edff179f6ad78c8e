"""The stored form of a request's summary."""

from releases.contents.stored_summary import StoredSummary
from tests.releases.team import Team


def test_summary_keeps_its_released_form(db):
    team = Team()
    old, new = team.build("ann"), team.build("ben")
    team.ship(team.request(old))

    stored = team.refresh(team.request(new)).summary

    released = {
        "commits": [new.commit],
        "commit_count": 1,
        "tickets": [],
        "authors": [team.ben.pk],
        "has_former_authors": False,
        "skips_history": False,
        "versions": [new.pk],
        "author_counts": [1],
        "deployed_versions": [[old.artifact_id, old.pk]],
        "has_values_commits": False,
        "is_rollback": False,
        "origins": [],
        "further_commits": [],
        "provider_commits": [],
        "mergers": [],
        "author_source": "commit_addresses",
        "has_unvouched_model": False,
        "awaits_provider": False,
        "vouchers": {},
        "vouched_names": [],
        "lookups": [],
        "has_earlier_rules": False,
    }
    assert {key: stored[key] for key in released} == released
    assert StoredSummary.parse(stored | {"added_later": 1}).serialize() == stored
