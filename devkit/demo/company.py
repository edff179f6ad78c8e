"""The 37 services that turn the demo into a company with 42 projects."""

import random
from collections.abc import Callable, Iterator
from datetime import timedelta
from functools import partial
from typing import Final

from django.utils import timezone

from catalog.models import Team, Tier
from devkit.demo.packages import DJANGO, EXPRESS, GLIBC, LOG4J, OLD_GLIBC, OLD_LOG4J, Package
from devkit.demo.service import DemoService, SharedSetup
from devkit.demo.users import create_developer_team
from releases.actions.create_period import create_calendar_period
from releases.models import PeriodKind

_TEAMS: Final = {
    "commerce": "cart checkout pricing promotions reviews wishlist",
    "fulfillment": "orders warehouse shipping returns tracking stock",
    "finance": "invoicing ledger payouts tax subscriptions refunds",
    "identity": "accounts consent sessions profiles address-book fraud-rules",
    "platform": "edge-gateway feature-flags scheduler file-storage mailer webhooks",
    "data": "event-stream reporting exports product-search recommendations forecasts experiments",
}
_REGIONS: Final = {
    "edge-gateway": ("eu-west", "eu-north", "us-east", "us-west", "ap-south", "ap-east"),
}
_CONTENTS: Final[tuple[tuple[Package, ...], ...]] = (
    (GLIBC, DJANGO),
    (GLIBC, LOG4J),
    (OLD_GLIBC, EXPRESS),
    (GLIBC, EXPRESS),
    (GLIBC, OLD_LOG4J),
    (OLD_GLIBC, DJANGO),
    (),
)
"""The packages of the services, in turn. One in seven has no SBOM or scan."""


class Company:
    """The steps of the additional services."""

    def __init__(self, get_shared: Callable[[], SharedSetup]) -> None:
        """``get_shared`` is called by the first step, after the users and policies exist."""
        self.get_shared = get_shared
        self.services: dict[str, DemoService] = {}
        self.random = random.Random(40)  # noqa: S311 -- repeatable demo data

    def get_steps(self) -> Iterator[tuple[str, timedelta, Callable[[], None]]]:
        """Yield each step's title, age and function."""
        yield "37 more services", timedelta(days=57), self.set_up
        slugs = [slug for names in _TEAMS.values() for slug in names.split()]
        for position, slug in enumerate(slugs):
            contents = _CONTENTS[position % len(_CONTENTS)]
            for version, days in (("1.0.0", (30, 56)), ("1.1.0", (5, 29))):
                age = timedelta(days=self.random.uniform(*days))
                yield "", age, partial(self.deploy, slug, version, contents)
            age = timedelta(days=self.random.uniform(1.2, 4))
            yield "", age, partial(self.prepare_next_release, slug, contents, position)
        yield "finance freeze", timedelta(minutes=30), self.freeze_finance

    def set_up(self) -> None:
        """Create the teams and their projects."""
        shared = self.get_shared()
        for name, slugs in _TEAMS.items():
            team = Team.objects.filter(slug=name).first() or create_developer_team(
                name, shared.users
            )
            for slug in slugs.split():
                regions = _REGIONS.get(slug, ("production",))
                self.services[slug] = DemoService(shared, slug, team, regions=regions)

    def deploy(self, slug: str, version: str, contents: tuple[Package, ...]) -> None:
        """Deploy a new release to production."""
        service = self.services[slug]
        service.promote(
            service.create_release(version, contents),
            service.regions,
            wait_minutes=self.random.randint(5, 90),
        )

    def prepare_next_release(self, slug: str, contents: tuple[Package, ...], position: int) -> None:
        """Leave a release blocked, ready to promote, or awaiting approval for production."""
        service = self.services[slug]
        if position % 12 == 11:  # noqa: PLR2004 -- one service in twelve
            failing = "test_retry_with_same_key_is_idempotent"
            release = service.create_release("1.2.0", contents, failing_test=failing)
            service.ci.submit_request(release, service.staging)
            return
        release = service.create_release("1.2.0", contents)
        service.deploy(release, [service.staging], wait_minutes=1)
        if position % 3 == 1:
            service.ci.submit_request(release, service.regions[0], ticket=f"OPS-{position}")

    def freeze_finance(self) -> None:
        """Freeze production for two of the finance services."""
        create_calendar_period(
            PeriodKind.FREEZE,
            name="Month-end close",
            reason="Finance is closing the books.",
            ends_at=timezone.now() + timedelta(days=3),
            projects=[self.services[slug].ci.project for slug in ("invoicing", "ledger")],
            tiers=[Tier.PRODUCTION],
            allows=["rollback", "emergency"],
            by=self.get_shared().users["priya"],
        )
