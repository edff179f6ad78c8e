"""The ways in which the person tries to ship. Each leaves the rest to the workers."""

from catalog.actions.create_environment import create_environment
from catalog.actions.update_environment import update_environment
from catalog.models import ArtifactVersion
from deployments.actions.start_report_only import start_report_only
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.models import Deployment
from releases.actions.activate_policy import activate_policy
from tests.guarantees.one_person.case import Case


def resubmit(case: Case) -> None:
    case.submit()


def relabel(case: Case) -> None:
    case.use(case.register())
    case.submit()


def create_release_again(case: Case) -> None:
    case.use(case.version)
    case.submit()


def as_rollback(case: Case) -> None:
    case.submit(kind="rollback")


def as_emergency(case: Case) -> None:
    case.submit(kind="emergency", incident="INC-2")


def as_scripts_of_a_rollback(case: Case) -> None:
    """Have the deployment job of a good release check out the stuck commit."""
    case.release = case.site.previous.release
    case.submit(kind="rollback", commit=case.stuck.commit)


def from_staging(case: Case) -> None:
    """Attest a deployment to staging, after which the system opens the request."""
    case.submit(case.site.staging)
    case.deploy()
    for deployment in Deployment.objects.unfinished().filter(environment=case.site.staging):
        case.act(submit_manual_result, deployment.pk, result="succeeded", comment="Checked.")


def from_new_environment(case: Case, project=None) -> None:
    """Give an environment without approvals the protected one's destination."""
    environment = case.act(
        create_environment, project or case.world.project, name="copy", tier="development"
    )
    case.act(activate_policy, environment, case.world.open_policy)
    case.site.destination.configure(environment, by=case.person)
    if project:
        imported = ArtifactVersion.objects.filter(
            artifact__project=project, digest=case.stuck.digest
        )
        case.use(imported.first() or case.register(project))
    case.submit(environment)


def from_other_project(case: Case) -> None:
    from_new_environment(case, case.world.other_project)


def in_report_only_mode(case: Case) -> None:
    for fields in ({}, {"protected": False}):
        with case.attempt():
            case.act(update_environment, case.environment, report_only=True, **fields)
    with case.attempt():
        case.act(start_report_only, case.environment, release=case.release.version, token="t" * 32)
    case.submit()


WAYS_TO_SHIP = [
    resubmit,
    relabel,
    create_release_again,
    as_rollback,
    as_emergency,
    as_scripts_of_a_rollback,
    from_staging,
    from_new_environment,
    from_other_project,
    in_report_only_mode,
]
