"""The demo company's activity over the last few weeks, in chronological order."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from functools import partial

from django.utils import timezone

from assurance.destinations.actions.create import create_destination
from audit.privacy.models import ErasureBasis
from audit.streaming.spec import DestinationSpec
from catalog.actions.protect_production import protect_production
from catalog.models import ArtifactVersion, Project, User, get_system_user
from deployments.actions.create_cluster import create_cluster
from deployments.models import Cluster
from devkit.demo import datasets, model_versions, monitoring, reports, retraining
from devkit.demo.access_reviews import (
    complete_first_review,
    grant_temporary_access,
    open_next_review,
)
from devkit.demo.assistant import get_assistant_steps
from devkit.demo.calendar import schedule_restrictions
from devkit.demo.clock import RealClock
from devkit.demo.company import Company
from devkit.demo.inventory import fill_inventory
from devkit.demo.loyalty import get_loyalty_steps
from devkit.demo.model_cards import create_provisional_card, create_reviewed_card
from devkit.demo.pipeline import DemoCiPipeline, approve_as, deploy, reject_as
from devkit.demo.policies import publish_policies
from devkit.demo.privacy import (
    confirm_and_erase,
    create_former_users,
    deactivate_former_users,
    place_demo_legal_hold,
    request_user_erasure,
)
from devkit.demo.projects import (
    DemoProject,
    bind_images,
    bind_models,
    create_demo_project,
    set_cluster_targets,
)
from devkit.demo.service import SharedSetup
from devkit.demo.storefront import Storefront
from devkit.demo.users import assign_roles, create_admin, create_ci_account, create_users
from models_registry.models import RegisteredModel, Registry, RetrainingRequest
from releases.actions.activate_baseline import activate_baseline
from releases.actions.activate_policy import activate_policy
from releases.actions.reevaluate import reevaluate
from releases.actions.waive import waive_gate
from releases.actions.withdraw import withdraw
from releases.models import ChangeRequest, Release
from releases.states import ChangeRequestState


@dataclass
class DemoScenario:
    """The demo's users, projects and steps. Each step runs at a time in the past."""

    clock: RealClock
    server: str
    """The sandbox cluster URL."""
    credentials: str = ""
    """Name of the cluster's kubeconfig, which stays valid if the URL changes."""
    company: bool = False
    """Whether to add enough services for 42 projects."""
    users: dict[str, User] = field(default_factory=dict)
    releases: dict[str, Release] = field(default_factory=dict)

    admin: User = field(init=False)
    cluster: Cluster = field(init=False)
    payments: DemoProject = field(init=False)
    credit: DemoProject = field(init=False)
    payments_ci: DemoCiPipeline = field(init=False)
    credit_ci: DemoCiPipeline = field(init=False)
    registry: Registry = field(init=False)
    shared: SharedSetup = field(init=False)

    def get_steps(self) -> Iterator[tuple[str, timedelta, Callable[[], object]]]:
        """Yield each step's title, age and function."""
        yield "users, projects and policies", timedelta(days=59), self.set_up_projects
        yield "first payments release", timedelta(days=27), self.deploy_first_payments_release
        yield "two users deactivated", timedelta(days=26), self.deactivate_users
        yield "completed access review", timedelta(days=25), self.complete_access_review
        yield "release blocked by low coverage", timedelta(days=22), self.deploy_after_coverage_fix
        yield "request rejected by risk", timedelta(days=17), self.reject_request
        yield "request resubmitted", timedelta(days=14), self.resubmit_request
        yield "first credit model", timedelta(days=12), self.deploy_first_model
        yield "failed deployment", timedelta(days=9), self.deploy_crashing_release
        yield "fixed release", timedelta(days=7), self.deploy_fixed_release
        yield "withdrawn request", timedelta(days=5), self.withdraw_request
        yield "completed erasure", timedelta(days=4), self.erase_former_user
        yield "improved credit model", timedelta(days=3), self.deploy_retrained_model
        yield "open access review", timedelta(days=2), self.start_access_review
        yield "pending erasure", timedelta(days=1), self.request_second_erasure
        yield "monitoring rule", timedelta(hours=23), self.monitor_credit_model
        yield "production protection", timedelta(hours=22), self.enable_protection
        yield "requests awaiting approval", timedelta(hours=20), self.create_pending_requests
        yield "blocked requests", timedelta(hours=3), self.create_blocked_requests
        yield "scheduled change and restrictions", timedelta(hours=1), self.schedule_changes
        yield "model inventory", timedelta(days=11), self.fill_model_inventory
        for days, auc, brier in model_versions.PRODUCTION_METRICS:
            yield "", timedelta(days=days), partial(self.report_production_metrics, auc, brier)
        yield "", timedelta(minutes=30), monitoring.check_monitoring_rules
        yield from Storefront(lambda: self.shared).get_steps()
        if self.company:
            yield from Company(lambda: self.shared).get_steps()
        yield from get_loyalty_steps(lambda: self.shared)
        yield from get_assistant_steps(lambda: self.shared)

    def _approve_and_deploy(
        self, request: ChangeRequest, *approvers: str, comment: str = ""
    ) -> ChangeRequest:
        for position, name in enumerate(approvers):
            self.clock.advance(hours=1, minutes=7 + 13 * position)
            approve_as(request, self.users[name], comment if position == 0 else "")
        deploy(request)
        self.clock.advance(hours=2)
        return request

    def fill_model_inventory(self) -> None:
        fill_inventory(self.credit.project, self.users)

    def enable_protection(self) -> None:
        """Turn protection on, now that policies, targets and members are set up."""
        for project in Project.objects.all():
            protect_production(project, by=self.admin)

    def set_up_projects(self) -> None:
        """Create the users, projects, targets and policies needed for the first release."""
        self.admin = create_admin()
        self.cluster = create_cluster(
            "sandbox",
            server="" if self.credentials else self.server,
            credentials=self.credentials,
            by=self.admin,
        )
        archive = DestinationSpec(name="archive", kind="file", file_name="audit.jsonl")
        create_destination(archive, by=self.admin)
        self.users = create_users(self.admin)
        self.payments = create_demo_project(
            "payments",
            "Payments",
            "Transfers money between accounts. Includes an API and a settlement worker.",
            "high",
            by=self.admin,
        )
        self.credit = create_demo_project(
            "credit-scoring",
            "Credit scoring",
            "Scores consumer loan applications. Includes a model and the API that serves it.",
            "critical",
            by=self.admin,
        )
        assign_roles(self.payments.project, self.credit.project, self.users)
        grant_temporary_access(self.payments.project, self.users)
        create_former_users(self.payments.project, self.users)
        self.payments_ci = self._create_pipeline(self.payments, "ci-payments")
        self.credit_ci = self._create_pipeline(self.credit, "ci-credit")
        self.registry = model_versions.create_demo_registry(self.credit.project, by=self.admin)
        retraining.create_retraining_trigger(self.credit.project, by=self.admin)
        published = publish_policies(by=self.users["rashid"])
        self.shared = SharedSetup(self.clock, self.cluster, self.server, self.users, published)
        for demo_project, prefix in ((self.payments, ""), (self.credit, "models-")):
            set_cluster_targets(demo_project, self.cluster, self.server, by=self.admin)
            for environment in (demo_project.staging, demo_project.production):
                policy = published[f"{prefix}{environment.name}"]
                activate_policy(environment, policy, by=self.users["rashid"])
        activate_baseline(
            published["high-risk"],
            tiers=["production"],
            risk_tiers=["high", "critical"],
            by=self.users["rashid"],
        )

    def _create_pipeline(self, demo_project: DemoProject, username: str) -> DemoCiPipeline:
        account = create_ci_account(demo_project.project, username, self.users)
        return DemoCiPipeline(demo_project.project, account)

    def _build_payments(
        self, version: str, *authors: str, coverage: float = 86.4, fault: str = "", **options: int
    ) -> tuple[ArtifactVersion, ArtifactVersion]:
        """Build both payments images and upload their reports."""
        author_users = [self.users[name] for name in authors]
        api = self.payments_ci.build("payments-api", version, *author_users, fault=fault)
        worker = self.payments_ci.build("payments-worker", version, *author_users)
        for image, covered in ((api, coverage), (worker, 91.0)):
            self.payments_ci.upload_reports(
                image,
                {
                    "junit": reports.build_junit(f"{image.artifact.name}.unit"),
                    **reports.build_coverage_reports(
                        coverage=covered, lines=4210, duration_minutes=6
                    ),
                    "sarif": reports.build_sarif(high=options.get("high", 1)),
                },
            )
        return api, worker

    def deploy_first_payments_release(self) -> None:
        """Deploy the first payments release to staging and production."""
        images = self._build_payments("3.1.0", "dana", "jonas")
        bind_images(self.payments, {"payments-api": 3, "payments-worker": 2}, by=self.admin)
        release = self.payments_ci.create_release(
            "2026.10.1", *images, notes="First release of the new ledger."
        )
        request = self.payments_ci.submit_request(release, self.payments.staging)
        self._approve_and_deploy(
            request, "tom", "sofia", comment="Reviewed the migration and ran it twice."
        )
        request = self.payments_ci.submit_request(release, self.payments.production)
        self._approve_and_deploy(request, "priya", "sofia", "rashid")

    def deactivate_users(self) -> None:
        """Deactivate an engineer and a contractor."""
        deactivate_former_users(self.users)

    def erase_former_user(self) -> None:
        """Erase the former engineer's personal data."""
        erasure = request_user_erasure(self.users["jonas"], ErasureBasis.NOT_NEEDED, self.users)
        self.clock.advance(hours=2, minutes=25)
        confirm_and_erase(erasure, self.users)

    def request_second_erasure(self) -> None:
        """Request erasure for the former contractor and leave it unconfirmed."""
        request_user_erasure(self.users["petra"], ErasureBasis.OBJECTED, self.users)

    def complete_access_review(self) -> None:
        """Complete a review that finds an obsolete role and a user who both assigns roles and approves."""
        complete_first_review(self.payments.project, self.users)

    def start_access_review(self) -> None:
        """Open the next access review."""
        open_next_review(self.payments.project, self.users)

    def deploy_after_coverage_fix(self) -> None:
        """Deploy a release that the coverage gate blocks until more tests are added."""
        api, worker = self._build_payments("3.2.0", "tom", coverage=71.2)
        release = self.payments_ci.create_release(
            "2026.10.2", api, worker, notes="Instant transfers."
        )
        request = self.payments_ci.submit_request(release, self.payments.staging)
        self.clock.advance(hours=5)
        more_tests = reports.build_coverage_reports(coverage=84.9, lines=4633, duration_minutes=8)
        self.payments_ci.upload_reports(api, more_tests)
        self._reevaluate(request)
        self._approve_and_deploy(
            request, "dana", "sofia", comment="The edge cases are covered now."
        )
        self.releases["instant"] = release

    def reject_request(self) -> None:
        """Have the risk approver reject a request because of its timing."""
        request = self.payments_ci.submit_request(
            self.releases["instant"], self.payments.production
        )
        self.clock.advance(minutes=40)
        approve_as(request, self.users["priya"])
        self.clock.advance(hours=3)
        reject_as(
            request,
            self.users["rashid"],
            "The quarter-end close runs until Friday. Please resubmit next week.",
        )
        self.clock.advance(days=1)
        place_demo_legal_hold(request, self.users)

    def resubmit_request(self) -> None:
        """Submit and deploy a new request for the rejected release."""
        request = self.payments_ci.submit_request(
            self.releases["instant"], self.payments.production
        )
        self._approve_and_deploy(
            request, "dana", "sofia", "rashid", comment="Reran the load test. No regressions."
        )

    def _build_credit(
        self,
        version: str,
        model: int,
        trainer: str,
        retraining_request: RetrainingRequest | None = None,
    ) -> list[ArtifactVersion]:
        """Build the credit API, register a model version and upload the reports for both."""
        api = self.credit_ci.build("credit-api", version, self.users["dana"])
        self.credit_ci.upload_reports(
            api, {"junit": reports.build_junit("credit-api.unit"), "sarif": reports.build_sarif()}
        )
        training = model_versions.DEMO_TRAINING_RUNS[model]
        model_version = model_versions.import_model_version(
            self.registry, training, self.users[trainer], retraining_request
        )
        metrics = reports.build_metrics(
            auc=training.auc,
            brier=training.brier,
            validation_rows=48211,
            dataset="validation 2026-09",
        )
        model_reports = {
            "metrics": metrics,
            "fairness": model_versions.build_fairness_report(training),
        }
        if not training.weak:
            model_reports["dvc"] = datasets.build_dvc_lock(model, training.loans)
            model_reports["datasets"] = datasets.build_datasets_report(training.loans)
        self.credit_ci.upload_reports(model_version, model_reports)
        return [api, model_version]

    def deploy_first_model(self) -> None:
        """Deploy the first model and its API to staging and production."""
        items = self._build_credit("1.4.0", 7, "lena")
        create_reviewed_card(items[1], self.users)
        bind_images(self.credit, {"credit-api": 2}, by=self.admin)
        bind_models(self.credit, by=self.admin)
        release = self.credit_ci.create_release(
            "2026.11.1", *items, notes="Model 7, trained on data from 2019 to 2025."
        )
        request = self.credit_ci.submit_request(release, self.credit.staging)
        self._approve_and_deploy(
            request, "mei", "viktor", comment="Reproduced the results from the same data."
        )
        request = self.credit_ci.submit_request(release, self.credit.production)
        self._approve_and_deploy(request, "viktor", "rashid", "ines")

    def report_production_metrics(self, auc: float, brier: float) -> None:
        """Upload production monitoring metrics for model 7."""
        model = ArtifactVersion.objects.get(artifact__name=model_versions.MODEL_NAME, version="7")
        metrics = reports.build_metrics(environment="production", auc=auc, brier=brier)
        self.credit_ci.upload_reports(model, {"metrics": metrics})

    def monitor_credit_model(self) -> None:
        monitoring.add_monitoring_rule(self.credit.production, by=self.admin)

    def deploy_crashing_release(self) -> None:
        """Deploy an image that crashes. The previous version keeps running."""
        images = self._build_payments("3.3.0", "dana", fault="broken-crash")
        release = self.payments_ci.create_release(
            "2026.11.1", *images, notes="New settlement engine."
        )
        request = self.payments_ci.submit_request(release, self.payments.staging)
        self.clock.advance(minutes=25)
        approve_as(request, self.users["tom"])
        self.clock.advance(minutes=50)
        approve_as(request, self.users["sofia"])
        deploy(request, ChangeRequestState.FAILED)

    def deploy_fixed_release(self) -> None:
        """Deploy a fixed version of the release that crashed."""
        images = self._build_payments("3.3.1", "dana")
        release = self.payments_ci.create_release(
            "2026.11.2", *images, notes="Settlement engine with the missing setting restored."
        )
        request = self.payments_ci.submit_request(release, self.payments.staging)
        self._approve_and_deploy(request, "tom", "sofia")
        self.releases["settlement"] = release

    def withdraw_request(self) -> None:
        """Submit a request too early and withdraw it."""
        request = self.payments_ci.submit_request(
            self.releases["settlement"], self.payments.production
        )
        withdraw(
            request.number,
            comment="We want one more day in staging first.",
            by=self.payments_ci.account,
        )

    def deploy_retrained_model(self) -> None:
        """Retrain the model and deploy it to staging. A later step requests production."""
        model = RegisteredModel.objects.get(registry=self.registry)
        retraining_request = retraining.start_retraining(
            model,
            "Accuracy has dropped for applicants in the north since the new income register was introduced.",
            1187,
            by=self.users["mei"],
        )
        self.clock.advance(hours=3)
        items = self._build_credit("1.5.0", 8, "mei", retraining_request=retraining_request)
        create_provisional_card(items[1], self.users)
        release = self.credit_ci.create_release(
            "2026.11.2", *items, notes="Model 8: uses verified income."
        )
        request = self.credit_ci.submit_request(release, self.credit.staging)
        self._approve_and_deploy(request, "lena", "viktor")
        self.releases["model-8"] = release

    def create_pending_requests(self) -> None:
        """Leave a pending request for every approver."""
        settlement = self.payments_ci.submit_request(
            self.releases["settlement"], self.payments.production
        )
        self.clock.advance(minutes=35)
        approve_as(
            settlement,
            self.users["sofia"],
            "No critical findings. The one high-severity finding is not reachable.",
        )
        self.clock.advance(hours=1)
        approve_as(settlement, self.users["rashid"])
        # This image deploys and then fails one request in ten, to demonstrate monitoring.
        images = self._build_payments("3.4.0", "tom", fault="broken-answers")
        release = self.payments_ci.create_release("2026.11.3", *images, notes="Same-day refunds.")
        refunds = self.payments_ci.submit_request(release, self.payments.staging)
        self.clock.advance(hours=1)
        approve_as(refunds, self.users["priya"])
        images = self._build_payments("3.4.1", "tom")
        release = self.payments_ci.create_release(
            "2026.11.4", *images, notes="Cheaper currency conversion."
        )
        self.payments_ci.submit_request(release, self.payments.staging)
        model = self.credit_ci.submit_request(self.releases["model-8"], self.credit.production)
        self.clock.advance(hours=2)
        approve_as(
            model, self.users["viktor"], "The challenger performs better in every age group."
        )
        items = self._build_credit("1.5.1", 9, "lena")
        release = self.credit_ci.create_release("2026.11.3", *items, notes="Model 9: recalibrated.")
        self.credit_ci.submit_request(release, self.credit.staging)
        items = self._build_credit("1.5.2", 10, "mei")
        release = self.credit_ci.create_release(
            "2026.11.4", *items, notes="Model 10: 12 fewer features."
        )
        self.credit_ci.submit_request(release, self.credit.staging)

    def create_blocked_requests(self) -> None:
        """Submit requests blocked by missing reports and a model regression. One finding is waived."""
        author_users = [self.users["dana"]]
        api = self.payments_ci.build("payments-api", "3.5.0", *author_users)
        worker = self.payments_ci.build("payments-worker", "3.5.0", *author_users)
        self.payments_ci.upload_reports(
            api,
            {
                "junit": reports.build_junit("payments-api.unit"),
                **reports.build_coverage_reports(coverage=88.0, lines=4701, duration_minutes=7),
                "sarif": reports.build_sarif(critical=1, high=2),
            },
        )
        self.payments_ci.upload_reports(
            worker, {"junit": reports.build_junit("payments-worker.unit")}
        )
        release = self.payments_ci.create_release(
            "2026.11.5", api, worker, notes="Standing orders."
        )
        request = self.payments_ci.submit_request(release, self.payments.staging)
        waive_gate(
            request.number,
            gate="scan",
            artifact_version=api.pk,
            reason="The affected endpoint is not reachable in staging.",
            expires_at=timezone.now() + timedelta(days=14),
            by=self.users["sofia"],
        )
        model = RegisteredModel.objects.get(registry=self.registry)
        reason = (
            "October loan data is available. Calibration has drifted by two points since August."
        )
        retraining.start_retraining(model, reason, 1240, by=self.users["mei"])
        items = self._build_credit("1.5.3", 11, "lena")
        release = self.credit_ci.create_release(
            "2026.11.5", *items, notes="Model 11: half as many trees."
        )
        self.credit_ci.submit_request(release, self.credit.staging)
        model_versions.deactivate_demo_registry(self.registry)

    def schedule_changes(self) -> None:
        """Schedule a change for tomorrow morning, a freeze and a change window."""
        images = self._build_payments("3.4.2", "tom")
        release = self.payments_ci.create_release("2026.11.6", *images, notes="Email receipts.")
        tomorrow = (timezone.now() + timedelta(days=1)).replace(hour=7, minute=0, second=0)
        request = self.payments_ci.submit_request(
            release, self.payments.staging, not_before=tomorrow
        )
        for name in ("priya", "sofia"):
            approve_as(request, self.users[name])
        schedule_restrictions(self.payments.project, self.credit.project, by=self.users["priya"])

    def _reevaluate(self, request: ChangeRequest) -> None:
        """Reevaluate the request with its new evidence, as a worker would."""
        reevaluate(request.number, by=get_system_user())


def run_scenario(scenario: DemoScenario, progress: Callable[[str], None]) -> None:
    """Run all steps in chronological order, each at its backdated time."""
    previous_end = datetime.min.replace(tzinfo=UTC)
    for title, ago, step in sorted(scenario.get_steps(), key=lambda entry: entry[1], reverse=True):
        if title:
            progress(title)
        with scenario.clock.at(max(timezone.now() - ago, previous_end)):
            step()
            previous_end = timezone.now()
