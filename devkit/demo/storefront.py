"""The storefront: three regions, an incident fixed by an emergency change, a train and drift."""

from collections.abc import Callable, Iterator
from datetime import timedelta
from functools import partial
from hashlib import sha256
from typing import Final

import httpx

from deployments.runner.dry_run import dry_run
from deployments.trains.actions.create_train import NewRequest, StageSpec, create_train
from devkit.demo.packages import LOG4J, OLD_GLIBC
from devkit.demo.pipeline import IMAGE_REGISTRY
from devkit.demo.service import DemoService, SharedSetup
from devkit.demo.users import create_developer_team
from releases.actions.review_emergency import review_emergency
from releases.models import ChangeKind, ChangeRequest, ReviewOutcome

_PACKAGES: Final = (OLD_GLIBC, LOG4J)
_BAKE_SECONDS: Final = 20
"""Long enough to see the train bake, and short enough to watch it finish."""


class Storefront:
    """The storefront's steps of the demo."""

    service: DemoService

    def __init__(self, get_shared: Callable[[], SharedSetup]) -> None:
        """``get_shared`` is called by the first step, after the users and policies exist."""
        self.get_shared = get_shared

    def get_steps(self) -> Iterator[tuple[str, timedelta, Callable[[], None]]]:
        """Yield each step's title, age and function."""
        yield "storefront in three regions", timedelta(days=58), self.set_up
        for days, version, wait_minutes in (
            (52, "7.1.0", 610),
            (37, "7.2.0", 340),
            (10, "7.4.0", 45),
        ):
            yield "", timedelta(days=days), partial(self.deploy, version, wait_minutes)
        yield "incident and emergency change", timedelta(days=19), self.fix_incident
        yield "release train", timedelta(hours=2), self.start_train
        yield "drift in staging", timedelta(minutes=1), self.introduce_drift

    def set_up(self) -> None:
        """Create the project and its team."""
        shared = self.get_shared()
        self.service = DemoService(
            shared,
            "storefront",
            create_developer_team("commerce", shared.users),
            regions=("production-eu", "production-us", "production-ap"),
            description="The web shop, deployed to three regions.",
        )

    def deploy(self, version: str, wait_minutes: int) -> None:
        """Deploy a new release to all regions."""
        release = self.service.create_release(version, _PACKAGES)
        self.service.promote(release, self.service.regions, wait_minutes=wait_minutes)

    def fix_incident(self) -> None:
        """Deploy a faulty release to one region, fix it with an emergency change and review that."""
        service, shared = self.service, self.service.shared
        faulty = service.create_release("7.3.0", _PACKAGES)
        service.promote(faulty, service.regions[:1], ticket="SHOP-311")
        shared.clock.advance(minutes=50)
        [emergency] = service.deploy(
            service.create_release("7.3.1", _PACKAGES),
            service.regions[:1],
            reason="Checkout fails for carts with a discount code.",
            approver="oskar",
            wait_minutes=6,
            kind=ChangeKind.EMERGENCY,
            incident="INC-42",
        )
        shared.clock.advance(hours=16)
        review_emergency(
            emergency.number,
            outcome=ReviewOutcome.ACCEPTED,
            notes="The fix changes one line and adds a regression test.",
            by=shared.users["sofia"],
        )

    def start_train(self) -> None:
        """Test a release in staging, and leave its rollout to the regions awaiting approval."""
        service = self.service
        release = service.create_release("7.5.0", _PACKAGES)
        service.deploy(release, [service.staging], wait_minutes=1)
        first, *others = (NewRequest(release, region) for region in service.regions)
        create_train(
            name="Storefront 7.5 rollout",
            stages=[
                StageSpec(new_requests=[first], bake_seconds=_BAKE_SECONDS),
                StageSpec(new_requests=others),
            ],
            reason="Launch saved carts, starting in Europe.",
            by=service.ci.account,
        )
        for request in ChangeRequest.objects.filter(
            release=release, environment__in=service.regions
        ).order_by("number"):
            dry_run(request.number)

    def introduce_drift(self) -> None:
        """Change the image as ``kubectl set image`` would. The watcher then opens a finding."""
        image = f"{IMAGE_REGISTRY}/storefront/storefront@sha256:{sha256(b'debug').hexdigest()}"
        namespace = f"{self.service.shared.server}/apis/apps/v1/namespaces/storefront-staging"
        httpx.patch(
            f"{namespace}/deployments/storefront?fieldManager=kubectl-set",
            json={
                "spec": {"template": {"spec": {"containers": [{"name": "app", "image": image}]}}}
            },
            headers={"Content-Type": "application/strategic-merge-patch+json"},
            timeout=10,
        ).raise_for_status()
