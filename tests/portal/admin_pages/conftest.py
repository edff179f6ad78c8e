"""Fixtures for the administration and audit pages."""

import pytest

from tests.support.cached_fixtures import cached_fixture


@cached_fixture
def payments(cached_payments):
    """The project in which each sample user has their role."""
    return cached_payments


@pytest.fixture
def browse(client):
    """Return a function that signs in as a sample user and returns the client."""
    from tests import factories  # noqa: PLC0415 -- needs Django

    def sign_in(username):
        user = factories.admin() if username == "admin" else factories.person(username)
        client.force_login(user, backend="django.contrib.auth.backends.ModelBackend")
        return client

    return sign_in


@cached_fixture
def policy(payments):
    """A policy with a published version that is active in staging, and a newer draft."""
    from releases.actions.activate_policy import activate_policy  # noqa: PLC0415 -- needs Django
    from releases.actions.create_policy import create_policy  # noqa: PLC0415 -- needs Django
    from releases.actions.publish_policy import publish_policy  # noqa: PLC0415 -- needs Django
    from releases.actions.save_policy_version import (  # noqa: PLC0415 -- needs Django
        save_policy_version,
    )
    from tests import factories  # noqa: PLC0415 -- needs Django
    from tests.releases.scenario import COVERAGE, TESTS_PASS, policy_document  # noqa: PLC0415 -- needs Django

    admin = factories.admin()
    standard = create_policy(name="standard", title="Standard", by=admin)
    first = save_policy_version(standard, document=policy_document(), by=admin)
    first = publish_policy(first, by=admin)
    activate_policy(payments.environments.get(name="staging"), first, by=admin)
    save_policy_version(standard, document=policy_document(gates=[TESTS_PASS, COVERAGE]), by=admin)
    return standard


@cached_fixture
def sample_objects(payments, policy):
    """The project, plus a team, a custom role, a service account, tokens and an empty policy."""
    from catalog.actions.add_team_member import add_team_member  # noqa: PLC0415 -- needs Django
    from catalog.actions.create_role import create_role  # noqa: PLC0415 -- needs Django
    from catalog.actions.create_team import create_team  # noqa: PLC0415 -- needs Django
    from catalog.actions.grant_membership import grant_membership  # noqa: PLC0415 -- needs Django
    from catalog.models import Role  # noqa: PLC0415 -- needs Django
    from releases.actions.create_policy import create_policy  # noqa: PLC0415 -- needs Django
    from tests import factories  # noqa: PLC0415 -- needs Django

    admin = factories.admin()
    create_policy(name="empty", title="Empty", by=admin)
    create_role(
        slug="on-call", title="On call", permissions=["view_project", "approve_change"], by=admin
    )
    team = create_team(slug="platform", name="Platform", by=admin)
    add_team_member(team, factories.person("tom"), by=admin)
    staging = payments.environments.get(name="staging")
    grant_membership(
        payments,
        role=Role.objects.get(slug="on-call"),
        team=team,
        environments=[staging],
        by=admin,
    )
    service_account = factories.service_account(payments)
    factories.token(service_account.user)
    factories.token(admin)
    return payments
