"""Demo users and service accounts."""

from dataclasses import dataclass

from catalog.actions.add_identity import add_identity
from catalog.actions.create_person import create_person
from catalog.actions.create_service_account import create_service_account
from catalog.actions.give_membership import give_membership
from catalog.actions.set_portal_permissions import set_portal_permissions
from catalog.models import IdentityKind, Project, Role, User, the_portal

PASSWORD = "gatehouse-demo"  # noqa: S105 -- printed at start; the demo listens on loopback only
DOMAIN = "demo.example"


@dataclass(frozen=True)
class Person:
    """A demo user with roles in each project and global permissions."""

    username: str
    full_name: str
    job_title: str
    payments: tuple[str, ...] = ()
    credit: tuple[str, ...] = ()
    scm_login: str = ""
    portal: tuple[str, ...] = ()


CAST = (
    Person("priya", "Priya Raman", "Release manager", ("release-manager",), ("release-manager",)),
    Person("tom", "Tom Becker", "Engineer", ("developer",), (), "tbecker"),
    Person("dana", "Dana Kim", "Engineer", ("developer",), ("developer",), "danakim"),
    Person("mei", "Mei Tanaka", "Data scientist", (), ("data-scientist",), "meit"),
    Person("lena", "Lena Vogt", "Data scientist", (), ("data-scientist",), "lvogt"),
    Person("viktor", "Viktor Hale", "Model validator", (), ("validator",)),
    Person("sofia", "Sofia Marino", "Security engineer", ("security",), ("security",)),
    Person(
        "rashid",
        "Rashid Haddad",
        "Risk and compliance",
        ("risk",),
        ("risk",),
        portal=("edit_policies", "manage_privacy"),
    ),
    Person("ines", "Inês Duarte", "Product owner", ("product-owner",), ("product-owner",)),
    Person(
        "audrey",
        "Audrey Lefèvre",
        "Auditor",
        ("auditor",),
        ("auditor",),
        portal=("view_whole_audit",),
    ),
    Person(
        "oskar", "Oskar Lind", "Platform engineer", ("operator", "project-admin"), ("operator",)
    ),
)


def create_admin() -> User:
    """Create the demo administrator."""
    return create_person(
        username="admin",
        full_name="Ada Nilsson",
        email=f"admin@{DOMAIN}",
        job_title="Administrator",
        password=PASSWORD,
        is_superuser=True,
        by=the_portal(),
    )


def create_people(admin: User) -> dict[str, User]:
    """Create the demo users and return them by username."""
    users = {"admin": admin}
    for demo_user in CAST:
        user = create_person(
            username=demo_user.username,
            full_name=demo_user.full_name,
            email=f"{demo_user.username}@{DOMAIN}",
            job_title=demo_user.job_title,
            password=PASSWORD,
            by=admin,
        )
        if demo_user.scm_login:
            add_identity(user, kind=IdentityKind.SCM_LOGIN, value=demo_user.scm_login, by=admin)
        if demo_user.portal:
            set_portal_permissions(user, permissions=demo_user.portal, by=admin)
        users[demo_user.username] = user
    return users


def give_roles(payments: Project, credit: Project, users: dict[str, User]) -> None:
    """Assign each user's roles in both projects."""
    roles = {role.slug: role for role in Role.objects.all()}
    for demo_user in CAST:
        for project, slugs in ((payments, demo_user.payments), (credit, demo_user.credit)):
            for slug in slugs:
                give_membership(
                    project, role=roles[slug], user=users[demo_user.username], by=users["admin"]
                )


def create_machine(project: Project, username: str, users: dict[str, User]) -> User:
    """Create the service account for a project's CI pipeline and return its user."""
    account = create_service_account(
        project,
        username=username,
        description="Builds, tests and requests releases",
        by=users["admin"],
    )
    role = Role.objects.get(slug="ci")
    give_membership(project, role=role, user=account.user, by=users["admin"])
    return account.user
