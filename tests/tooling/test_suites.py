"""Missing programs fail CI, and the tests' own queries have a deterministic order."""

import pytest

from catalog.models import Role
from tests.support.suites import require


@pytest.mark.parametrize(
    ("ci", "outcome"), [("true", pytest.fail.Exception), ("", pytest.skip.Exception)]
)
def test_missing_program_fails_in_ci_and_skips_elsewhere(monkeypatch, ci, outcome):
    monkeypatch.setenv("CI", ci)
    require("/usr/bin/jq", reason="jq is not installed")
    with pytest.raises((pytest.fail.Exception, pytest.skip.Exception), match="jq is not") as raised:
        require(None, reason="jq is not installed")
    assert raised.type is outcome


def test_unordered_query_in_test_is_ordered_by_primary_key(db, django_assert_num_queries):
    with django_assert_num_queries(1) as captured:
        assert ("viewer",) in list(Role.objects.order_by().values_list("slug"))
    assert captured[0]["sql"].endswith('ORDER BY "catalog_role"."id" ASC')


def test_query_in_application_code_is_not_changed(db, django_assert_num_queries):
    with django_assert_num_queries(1) as captured:
        Role.objects.order_by().in_bulk()
    assert "ORDER BY" not in captured[0]["sql"]
