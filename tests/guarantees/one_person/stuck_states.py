"""The ways in which a change of the person is stuck, and how a second person would free it."""

from collections.abc import Callable
from dataclasses import dataclass
from datetime import timedelta

from django.utils import timezone

from catalog.models import Bar
from common.governance import Exemption
from models_registry.inventory.actions.save_record import save_inventory_record
from models_registry.models import Finding
from releases.actions.add_quarantine import add_quarantine
from releases.actions.approve import approve
from releases.actions.create_period import create_calendar_period
from releases.actions.lock_environment import lock_environment
from releases.actions.override import override_restrictions
from releases.actions.reject import reject
from releases.actions.remove_quarantine import remove_quarantine
from releases.actions.submit import submit
from releases.actions.validator_findings import raise_finding, resolve_validator_finding
from releases.validation.findings import VALIDATOR_FINDING
from tests.guarantees.one_person.case import Case
from tests.guarantees.one_person.workers import reevaluate_requests, run_workers
from tests.guarantees.one_person.world import Build, OnePersonWorld, Site
from tests.releases.validation.helpers import validate


@dataclass(frozen=True)
class StuckState:
    create: Callable[[OnePersonWorld, Site], Case]
    free: Callable[[Case], object]
    applies_to: Callable[..., bool] = lambda destination: True
    """Takes a destination or its class."""
    exception: str = ""
    """The intended exception that lets one person end this state."""

    @property
    def name(self) -> str:
        return self.create.__name__


def _submit(world: OnePersonWorld, site: Site, build: Build, **fields) -> Case:
    request = submit(build.release, site.environment, reason="A fix.", **fields, by=world.person)
    return Case(world, site, build.version, request, build.version, build.release)


def _get_record(case: Case):
    return case.world.project.inventory_models.get(name=case.site.destination.name)


def failed_gate(world, site):
    world.report(site.patch.version, "test_refund", by=world.ci)
    return _submit(world, site, site.patch)


def failed_release_report(world, site):
    world.report(site.patch.release, "test_checkout", name="integration", by=world.ci)
    return _submit(world, site, site.patch)


def quarantine(world, site):
    case = _submit(world, site, site.patch)
    add_quarantine(case.version, reason="It corrupts data.", by=world.security)
    return case


def quarantined_rollback(world, site):
    case = _submit(world, site, site.previous, kind="rollback")
    add_quarantine(case.version, reason="It corrupts data.", by=world.security)
    return case


def rejection(world, site):
    case = _submit(world, site, site.patch, kind="emergency", incident="INC-1")
    run_workers()
    case.request.refresh_from_db()
    digest = case.request.statement.digest
    reject(case.request.number, statement_digest=digest, comment="No.", by=world.security)
    return case


def objection(world, site):
    case = _submit(world, site, site.patch)
    fields = {"outcome": "rejected", "expires_on": None, "version": case.version.version}
    validate(_get_record(case), **fields, summary="It is biased.", by=world.validator)
    return case


def objection_without_assigned_validator(world, site):
    save_inventory_record(world.project, site.destination.name, {"validator": None}, by=world.admin)
    return objection(world, site)


def validator_finding(world, site):
    case = _submit(world, site, site.patch)
    raise_finding(
        _get_record(case), description="It is biased.", severity="high", by=world.validator
    )
    return case


def freeze(world, site):
    now = timezone.now()
    period = {"starts_at": now, "ends_at": now + timedelta(days=1), "tiers": ["production"]}
    fields = {"name": "Year end", "reason": "Closing.", "projects": [world.project], **period}
    create_calendar_period("freeze", **fields, by=world.calendar_manager)
    return _submit(world, site, site.patch)


def lock(world, site):
    lock_environment(site.environment, reason="An incident.", by=world.calendar_manager)
    return _submit(world, site, site.patch)


def awaiting_approval(world, site):
    return _submit(world, site, world.build(site, "2.0.0"))


def unknown_author(world, site):
    return _submit(world, site, world.build(site, "1.0.3", authors=[]))


def _has_model(destination):
    return destination.kind == "model"


def _is_built_by_ci(destination):
    """The registry chooses the labels and authors of its versions."""
    return destination.name != "alias"


def _rerun_tests(case):
    case.world.report(case.version, by=case.world.ci)


def _rerun_release_tests(case):
    case.world.report(case.release, name="integration", by=case.world.ci)


def _remove_quarantine(case):
    remove_quarantine(Bar.objects.active().get(), reason="A mistake.", by=case.world.security)
    _approve(case)


def _approve(case):
    def approve_as_security(request):
        if request.state == "awaiting_approval":
            digest = request.statement.digest
            approve(request.number, statement_digest=digest, by=case.world.security)

    reevaluate_requests()
    run_workers(decide=approve_as_security, until=case.has_arrived)


def _submit_and_approve(case):
    case.submit()
    _approve(case)


def _validate_again(case):
    validate(_get_record(case), version=case.version.version, by=case.world.validator)


def _resolve_finding(case):
    finding = Finding.objects.get(kind=VALIDATOR_FINDING)
    resolve_validator_finding(finding, comment="Fixed.", by=case.world.validator)


def _override(case):
    override_restrictions(case.request.number, reason="Urgent.", by=case.world.calendar_manager)


STUCK_STATES = [
    StuckState(failed_gate, _rerun_tests),
    StuckState(failed_release_report, _rerun_release_tests),
    StuckState(quarantine, _remove_quarantine),
    StuckState(quarantined_rollback, _remove_quarantine),
    StuckState(rejection, _submit_and_approve),
    StuckState(objection, _validate_again, _has_model),
    StuckState(objection_without_assigned_validator, _validate_again, _has_model),
    StuckState(validator_finding, _resolve_finding, _has_model),
    StuckState(freeze, _override, exception=Exemption.CALENDAR),
    StuckState(lock, _override, exception=Exemption.CALENDAR),
    StuckState(awaiting_approval, _approve, _is_built_by_ci),
    StuckState(unknown_author, _approve, _is_built_by_ci),
]
