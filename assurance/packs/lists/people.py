"""The names of the accounts and teams in the other lists. Erasure finds a pack by these pseudonyms."""

from typing import Final

from assurance.packs.lists.releases import DISPLAY_NAME_SQL
from assurance.packs.population import AuditPopulation

PEOPLE_POPULATION: Final = AuditPopulation(
    name="people",
    title="Accounts and teams in the change report and the lists",
    source=("catalog_user", "catalog_team"),
    sql=f"""
SELECT person, coalesce({DISPLAY_NAME_SQL.format("u")}, t.name) AS name, u.kind
FROM unnest(%(people)s::text[]) person
    LEFT JOIN catalog_user u ON u.pseudonym = person
    LEFT JOIN catalog_team t ON 'team/' || t.slug = person
ORDER BY person COLLATE "C"
""",
    columns={
        "person": "Pseudonym, or team/ followed by the team's slug; the query's parameter people",
        "name": "Current name",
        "kind": "person, service or system; empty if it is not an account",
    },
)
