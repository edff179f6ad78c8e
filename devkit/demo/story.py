"""The demo company's activity over the last few weeks, in chronological order."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from datetime import timedelta
from functools import partial

from django.utils import timezone

from assurance.destinations.actions.create import create_destination
from audit.privacy.models import ErasureBasis
from audit.streaming.wanted import Wanted
from catalog.actions.protect_production import protect_production
from catalog.models import ArtifactVersion, Project, User, the_portal
from deployments.actions.create_cluster import create_cluster
from deployments.models import Cluster
from devkit.demo import data, reports, retrained, trained
from devkit.demo.access import give_temporary_access, open_the_next, review_and_sign
from devkit.demo.calendar import plan
from devkit.demo.cards import write_provisional, write_reviewed
from devkit.demo.cast import create_admin, create_machine, create_people, give_roles
from devkit.demo.clock import Today
from devkit.demo.pipeline import Pipeline, deploy, refuse, sign
from devkit.demo.places import Place, bind_images, bind_models, create_place, reach_by_cluster
from devkit.demo.policies import publish_all
from devkit.demo.privacy import (
    ask_to_erase,
    confirm_and_erase,
    hire_leavers,
    hold,
    let_them_leave,
)
from models_registry.models import RegisteredModel, Registry, RetrainingRequest
from releases.actions.activate_policy import activate_policy
from releases.actions.reevaluate import reevaluate
from releases.actions.withdraw import withdraw
from releases.models import ChangeRequest, Release
from releases.states import ChangeRequestState


@dataclass
class Story:
    """The demo's users, projects and steps. Each step runs at a time in the past."""

    clock: Today
    server: str
    """The sandbox cluster URL."""
    credentials: str = ""
    """Name of the cluster's kubeconfig, which stays valid if the URL changes."""
    people: dict[str, User] = field(default_factory=dict)
    kept: dict[str, Release] = field(default_factory=dict)

    admin: User = field(init=False)
    cluster: Cluster = field(init=False)
    payments: Place = field(init=False)
    credit: Place = field(init=False)
    payments_ci: Pipeline = field(init=False)
    credit_ci: Pipeline = field(init=False)
    lab: Registry = field(init=False)

    def chapters(self) -> Iterator[tuple[str, timedelta, Callable[[], None]]]:
        """Yield each step's title, age and function."""
        yield "users, projects and policies", timedelta(days=34), self.found
        yield "first payments release", timedelta(days=27), self.first_payments
        yield "two users deactivated", timedelta(days=26), self.leaving
        yield "completed access review", timedelta(days=25), self.access_reviewed
        yield "release blocked by low coverage", timedelta(days=22), self.too_few_tests
        yield "request rejected by risk", timedelta(days=17), self.rejected
        yield "request resubmitted", timedelta(days=14), self.asked_again
        yield "first credit model", timedelta(days=12), self.first_model
        yield "failed deployment", timedelta(days=9), self.could_not_start
        yield "fixed release", timedelta(days=7), self.repaired
        yield "withdrawn request", timedelta(days=5), self.withdrawn
        yield "completed erasure", timedelta(days=4), self.erased
        yield "improved credit model", timedelta(days=3), self.better_model
        yield "open access review", timedelta(days=2), self.access_due
        yield "pending erasure", timedelta(days=1), self.to_be_erased
        yield "production protection", timedelta(hours=22), self.protect
        yield "requests awaiting approval", timedelta(hours=20), self.waiting
        yield "blocked requests", timedelta(hours=3), self.blocked
        yield "scheduled change and restrictions", timedelta(hours=1), self.planned
        for days, auc, brier in trained.WATCHED:
            yield "", timedelta(days=days), partial(self.watched, auc, brier)

    def _day(self, request: ChangeRequest, *approvers: str, comment: str = "") -> ChangeRequest:
        for position, name in enumerate(approvers):
            self.clock.pass_by(hours=1, minutes=7 + 13 * position)
            sign(request, self.people[name], comment if position == 0 else "")
        deploy(request)
        self.clock.pass_by(hours=2)
        return request

    def protect(self) -> None:
        """Turn protection on, now that policies, targets and members are set up."""
        for project in Project.objects.all():
            protect_production(project, by=self.admin)

    def found(self) -> None:
        """Create the users, projects, targets and policies needed for the first release."""
        self.admin = create_admin()
        self.cluster = create_cluster(
            "sandbox",
            server="" if self.credentials else self.server,
            credentials=self.credentials,
            by=self.admin,
        )
        archive = Wanted(name="archive", kind="file", file_name="audit.jsonl")
        create_destination(archive, by=self.admin)
        self.people = create_people(self.admin)
        self.payments = create_place(
            "payments",
            "Payments",
            "Transfers money between accounts. Includes an API and a settlement worker.",
            "high",
            by=self.admin,
        )
        self.credit = create_place(
            "credit-scoring",
            "Credit scoring",
            "Scores consumer loan applications. Includes a model and the API that serves it.",
            "critical",
            by=self.admin,
        )
        give_roles(self.payments.project, self.credit.project, self.people)
        give_temporary_access(self.payments.project, self.people)
        hire_leavers(self.payments.project, self.people)
        self.payments_ci = self._pipeline(self.payments, "ci-payments")
        self.credit_ci = self._pipeline(self.credit, "ci-credit")
        self.lab = trained.open_lab(self.credit.project, by=self.admin)
        retrained.open_pipeline(self.credit.project, by=self.admin)
        published = publish_all(by=self.people["rashid"])
        for demo_project, prefix in ((self.payments, ""), (self.credit, "models-")):
            reach_by_cluster(demo_project, self.cluster, self.server, by=self.admin)
            for environment in (demo_project.staging, demo_project.production):
                policy = published[f"{prefix}{environment.name}"]
                activate_policy(environment, policy, by=self.people["rashid"])

    def _pipeline(self, demo_project: Place, username: str) -> Pipeline:
        account = create_machine(demo_project.project, username, self.people)
        return Pipeline(demo_project.project, account)

    def _payments(
        self, version: str, *authors: str, coverage: float = 86.4, fault: str = "", **options: int
    ) -> tuple[ArtifactVersion, ArtifactVersion]:
        """Build both payments images and upload their reports."""
        author_users = [self.people[name] for name in authors]
        api = self.payments_ci.build("payments-api", version, *author_users, fault=fault)
        worker = self.payments_ci.build("payments-worker", version, *author_users)
        for image, covered in ((api, coverage), (worker, 91.0)):
            self.payments_ci.report(
                image,
                {
                    "junit": reports.junit(f"{image.artifact.name}.unit"),
                    **reports.measured(coverage=covered, lines=4210, duration_minutes=6),
                    "sarif": reports.sarif(high=options.get("high", 1)),
                },
            )
        return api, worker

    def first_payments(self) -> None:
        """Deploy the first payments release to staging and production."""
        images = self._payments("3.1.0", "dana", "jonas")
        bind_images(self.payments, {"payments-api": 3, "payments-worker": 2}, by=self.admin)
        release = self.payments_ci.seal(
            "2026.10.1", *images, notes="First release of the new ledger."
        )
        request = self.payments_ci.ask(
            release, self.payments.staging, "Test the new ledger in staging."
        )
        self._day(request, "tom", "sofia", comment="Reviewed the migration and ran it twice.")
        request = self.payments_ci.ask(release, self.payments.production, "Launch the new ledger.")
        self._day(request, "priya", "sofia", "rashid")

    def leaving(self) -> None:
        """Deactivate an engineer and a contractor."""
        let_them_leave(self.people)

    def erased(self) -> None:
        """Erase the former engineer's personal data."""
        erasure = ask_to_erase(self.people["jonas"], ErasureBasis.NOT_NEEDED, self.people)
        self.clock.pass_by(hours=2, minutes=25)
        confirm_and_erase(erasure, self.people)

    def to_be_erased(self) -> None:
        """Request erasure for the former contractor and leave it unconfirmed."""
        ask_to_erase(self.people["petra"], ErasureBasis.OBJECTED, self.people)

    def access_reviewed(self) -> None:
        """Complete a review that finds an obsolete role and a user who both assigns roles and approves."""
        review_and_sign(self.payments.project, self.people)

    def access_due(self) -> None:
        """Open the next access review."""
        open_the_next(self.payments.project, self.people)

    def too_few_tests(self) -> None:
        """Deploy a release that the coverage gate blocks until more tests are added."""
        api, worker = self._payments("3.2.0", "tom", coverage=71.2)
        release = self.payments_ci.seal("2026.10.2", api, worker, notes="Instant transfers.")
        request = self.payments_ci.ask(
            release, self.payments.staging, "Test instant transfers in staging."
        )
        self.clock.pass_by(hours=5)
        more_tests = reports.measured(coverage=84.9, lines=4633, duration_minutes=8)
        self.payments_ci.report(api, more_tests)
        self._settle(request)
        self._day(request, "dana", "sofia", comment="The edge cases are covered now.")
        self.kept["instant"] = release

    def rejected(self) -> None:
        """Have the risk approver reject a request because of its timing."""
        request = self.payments_ci.ask(
            self.kept["instant"], self.payments.production, "Launch instant transfers."
        )
        self.clock.pass_by(minutes=40)
        sign(request, self.people["priya"])
        self.clock.pass_by(hours=3)
        refuse(
            request,
            self.people["rashid"],
            "The quarter-end close runs until Friday. Please resubmit next week.",
        )
        self.clock.pass_by(days=1)
        hold(request, self.people)

    def asked_again(self) -> None:
        """Submit and deploy a new request for the rejected release."""
        request = self.payments_ci.ask(
            self.kept["instant"],
            self.payments.production,
            "Launch instant transfers now that the quarter is closed.",
        )
        self._day(
            request, "dana", "sofia", "rashid", comment="Reran the load test. No regressions."
        )

    def _credit(
        self,
        version: str,
        model: int,
        trainer: str,
        answers: RetrainingRequest | None = None,
    ) -> list[ArtifactVersion]:
        """Build the credit API, register a model version and upload the reports for both."""
        api = self.credit_ci.build("credit-api", version, self.people["dana"])
        self.credit_ci.report(
            api, {"junit": reports.junit("credit-api.unit"), "sarif": reports.sarif()}
        )
        training = trained.TRAININGS[model]
        model_version = trained.take_in(self.lab, training, self.people[trainer], answers)
        metrics = reports.metrics(auc=training.auc, brier=training.brier, validation_rows=48211)
        model_reports = {"metrics": metrics, "fairness": trained.fairness(training)}
        if not training.weak:
            model_reports["dvc"] = data.lock(model, training.loans)
            model_reports["datasets"] = data.tables(training.loans)
        self.credit_ci.report(model_version, model_reports)
        return [api, model_version]

    def first_model(self) -> None:
        """Deploy the first model and its API to staging and production."""
        items = self._credit("1.4.0", 7, "lena")
        write_reviewed(items[1], self.people)
        bind_images(self.credit, {"credit-api": 2}, by=self.admin)
        bind_models(self.credit, by=self.admin)
        release = self.credit_ci.seal(
            "2026.11.1", *items, notes="Model 7, trained on data from 2019 to 2025."
        )
        request = self.credit_ci.ask(
            release, self.credit.staging, "Shadow-test model 7 against model 6."
        )
        self._day(request, "mei", "viktor", comment="Reproduced the results from the same data.")
        request = self.credit_ci.ask(
            release, self.credit.production, "Promote model 7 to production."
        )
        self._day(request, "viktor", "rashid", "ines")

    def watched(self, auc: float, brier: float) -> None:
        """Upload production monitoring metrics for model 7."""
        model = ArtifactVersion.objects.get(artifact__name=trained.NAME, version="7")
        metrics = reports.metrics(environment="production", auc=auc, brier=brier)
        self.credit_ci.report(model, {"metrics": metrics})

    def could_not_start(self) -> None:
        """Deploy an image that crashes. The previous version keeps running."""
        images = self._payments("3.3.0", "dana", fault="broken-crash")
        release = self.payments_ci.seal("2026.11.1", *images, notes="New settlement engine.")
        request = self.payments_ci.ask(
            release, self.payments.staging, "Test the settlement engine in staging."
        )
        self.clock.pass_by(minutes=25)
        sign(request, self.people["tom"])
        self.clock.pass_by(minutes=50)
        sign(request, self.people["sofia"])
        deploy(request, ChangeRequestState.FAILED)

    def repaired(self) -> None:
        """Deploy a fixed version of the release that crashed."""
        images = self._payments("3.3.1", "dana")
        release = self.payments_ci.seal(
            "2026.11.2", *images, notes="Settlement engine with the missing setting restored."
        )
        request = self.payments_ci.ask(
            release, self.payments.staging, "Test the settlement engine fix in staging."
        )
        self._day(request, "tom", "sofia")
        self.kept["settlement"] = release

    def withdrawn(self) -> None:
        """Submit a request too early and withdraw it."""
        request = self.payments_ci.ask(
            self.kept["settlement"], self.payments.production, "Launch the settlement engine."
        )
        withdraw(
            request.number,
            comment="We want one more day in staging first.",
            by=self.payments_ci.account,
        )

    def better_model(self) -> None:
        """Retrain the model and deploy it to staging. A later step requests production."""
        model = RegisteredModel.objects.get(registry=self.lab)
        retraining_request = retrained.begin(
            model,
            "Accuracy has dropped for applicants in the north since the new income register was introduced.",
            1187,
            by=self.people["mei"],
        )
        self.clock.pass_by(hours=3)
        items = self._credit("1.5.0", 8, "mei", answers=retraining_request)
        write_provisional(items[1], self.people)
        release = self.credit_ci.seal("2026.11.2", *items, notes="Model 8: uses verified income.")
        request = self.credit_ci.ask(release, self.credit.staging, "Test model 8 in staging.")
        self._day(request, "lena", "viktor")
        self.kept["model-8"] = release

    def waiting(self) -> None:
        """Leave a pending request for every approver."""
        settlement = self.payments_ci.ask(
            self.kept["settlement"], self.payments.production, "Launch the settlement engine."
        )
        self.clock.pass_by(minutes=35)
        sign(
            settlement,
            self.people["sofia"],
            "No critical findings. The one high-severity finding is not reachable.",
        )
        self.clock.pass_by(hours=1)
        sign(settlement, self.people["rashid"])
        # This image deploys and then fails one request in ten, to demonstrate monitoring.
        images = self._payments("3.4.0", "tom", fault="broken-answers")
        release = self.payments_ci.seal("2026.11.3", *images, notes="Same-day refunds.")
        refunds = self.payments_ci.ask(
            release, self.payments.staging, "Test same-day refunds in staging."
        )
        self.clock.pass_by(hours=1)
        sign(refunds, self.people["priya"])
        images = self._payments("3.4.1", "tom")
        release = self.payments_ci.seal("2026.11.4", *images, notes="Cheaper currency conversion.")
        self.payments_ci.ask(release, self.payments.staging, "Test currency conversion in staging.")
        model = self.credit_ci.ask(
            self.kept["model-8"], self.credit.production, "Replace model 7 with model 8."
        )
        self.clock.pass_by(hours=2)
        sign(model, self.people["viktor"], "The challenger performs better in every age group.")
        items = self._credit("1.5.1", 9, "lena")
        release = self.credit_ci.seal("2026.11.3", *items, notes="Model 9: recalibrated.")
        self.credit_ci.ask(release, self.credit.staging, "Test model 9 in staging.")
        items = self._credit("1.5.2", 10, "mei")
        release = self.credit_ci.seal("2026.11.4", *items, notes="Model 10: 12 fewer features.")
        self.credit_ci.ask(release, self.credit.staging, "Test the simplified model 10 in staging.")

    def blocked(self) -> None:
        """Submit requests blocked by a critical finding, a missing report and a model regression."""
        author_users = [self.people["dana"]]
        api = self.payments_ci.build("payments-api", "3.5.0", *author_users)
        worker = self.payments_ci.build("payments-worker", "3.5.0", *author_users)
        self.payments_ci.report(
            api,
            {
                "junit": reports.junit("payments-api.unit"),
                **reports.measured(coverage=88.0, lines=4701, duration_minutes=7),
                "sarif": reports.sarif(critical=1, high=2),
            },
        )
        self.payments_ci.report(worker, {"junit": reports.junit("payments-worker.unit")})
        release = self.payments_ci.seal("2026.11.5", api, worker, notes="Standing orders.")
        self.payments_ci.ask(release, self.payments.staging, "Test standing orders in staging.")
        model = RegisteredModel.objects.get(registry=self.lab)
        reason = (
            "October loan data is available. Calibration has drifted by two points since August."
        )
        retrained.begin(model, reason, 1240, by=self.people["mei"])
        items = self._credit("1.5.3", 11, "lena")
        release = self.credit_ci.seal("2026.11.5", *items, notes="Model 11: half as many trees.")
        self.credit_ci.ask(release, self.credit.staging, "Test the faster model 11 in staging.")
        trained.close_lab(self.lab, by=self.admin)

    def planned(self) -> None:
        """Schedule a change for tomorrow morning, a freeze and a change window."""
        images = self._payments("3.4.2", "tom")
        release = self.payments_ci.seal("2026.11.6", *images, notes="Email receipts.")
        tomorrow = (timezone.now() + timedelta(days=1)).replace(hour=7, minute=0, second=0)
        request = self.payments_ci.ask(
            release, self.payments.staging, "Test email receipts in staging.", not_before=tomorrow
        )
        for name in ("priya", "sofia"):
            sign(request, self.people[name])
        plan(self.payments.project, self.credit.project, by=self.people["priya"])

    def _settle(self, request: ChangeRequest) -> None:
        """Reevaluate the request with its new evidence, as a worker would."""
        reevaluate(request.number, by=the_portal())


def tell(scenario: Story, progress: Callable[[str], None]) -> None:
    """Run all steps in chronological order, each at its backdated time."""
    for title, ago, step in sorted(scenario.chapters(), key=lambda entry: entry[1], reverse=True):
        if title:
            progress(title)
        with scenario.clock.at(timezone.now() - ago):
            step()
