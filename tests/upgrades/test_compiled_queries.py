"""On the previous release's data, every compiled query returns the rows that the ORM returns."""

import inspect
from datetime import datetime, timedelta
from itertools import islice, product
from typing import Any

import pytest
from django.db import transaction
from django.utils import timezone

from catalog.models import ArtifactVersion, Environment, Team, User
from releases.models import Evidence, Release, Statement
from tests.common.compiled_queries import describe, find_compiled_queries, run_with_orm
from tests.upgrades.released import PREVIOUS

MAX_ATTEMPTS = 300
TEXT_COLUMNS = {
    "name": (Environment, "name"),
    "commit": (ArtifactVersion, "commit"),
    "digest": (ArtifactVersion, "digest"),
    "version": (Release, "version"),
    "kind": (Evidence, "kind"),
    "email": (User, "email"),
    "slug": (Team, "slug"),
    "statement": (Statement, "digest"),
}


def iter_arguments(query, texts):
    """Yield combinations of IDs and stored text, some of which select rows."""
    candidates = {
        name: {
            int: range(1, 18),
            Any: range(1, 18),
            str: texts.get(name, ["unknown"]),
            bool: [False, True],
            datetime: [timezone.now(), timezone.now() - timedelta(days=400)],
            list[int]: [list(range(1, 200)), []],
            list[str]: [[text for values in texts.values() for text in values], []],
        }[parameter.annotation]
        for name, parameter in inspect.signature(query.build).parameters.items()
    }
    for values in islice(product(*candidates.values()), MAX_ATTEMPTS):
        yield dict(zip(candidates, values, strict=True))


@pytest.mark.parametrize("stored", [PREVIOUS], indirect=True)
def test_rows_equal_those_of_the_orm(upgraded):
    texts = {
        name: sorted(set(model.objects.values_list(column, flat=True)))
        for name, (model, column) in TEXT_COLUMNS.items()
    }
    queries, with_rows = find_compiled_queries(), set()
    for name, query in queries.items():
        with transaction.atomic():
            by_size = {len(query(**values)): values for values in iter_arguments(query, texts)}
            for size in {min(by_size), max(by_size)}:
                compiled, expected = (
                    sorted(map(describe, rows), key=repr)
                    for rows in (query(**by_size[size]), run_with_orm(query, **by_size[size]))
                )
                assert compiled == expected, name
        if max(by_size):
            with_rows.add(name)
    assert len(with_rows) > len(queries) / 2, "The arguments select too few rows to compare."
