"""Find or create the account for a verified identity, and keep its email address current."""

import re

from django.db import transaction
from django.db.models import Q
from django.utils import timezone

from audit.recording.data_subjects import personal_name
from audit.recording.record import record
from catalog.access.affected_projects import reevaluate_authorship
from catalog.accounts.invitations import get_usable_invitation
from catalog.actions.accept_invitation import accept_invitation
from catalog.actions.add_identity import add_identity
from catalog.actions.create_user import insert_user
from catalog.actions.update_user import update_user
from catalog.audit_events import CatalogEvent
from catalog.db.locking import lock_row
from catalog.errors import AlreadyExists, DomainError, InvalidInput
from catalog.models import Identity, IdentityKind, User, get_system_user
from common.db.nesting import call_nested
from common.governance import Exemption, governed
from integrations.sso.actions.link_identity import insert_link
from integrations.sso.audit_events import SsoEvent
from integrations.sso.claims import Profile
from integrations.sso.errors import AccountNotLinked
from integrations.sso.hooks import DIRECTORY
from integrations.sso.models import ExternalIdentity, IdentityProvider
from integrations.sso.password_policy import get_break_glass_users

_HOW_TO_LINK = (
    "Sign in another way and link it under Linked accounts in your account menu, or ask an "
    "administrator to link the subject {subject}."
)


def find_link(provider: IdentityProvider, subject: str) -> ExternalIdentity | None:
    """Return the link. Another provider's links never match, even if it claims the same issuer."""
    links = ExternalIdentity.objects.usable().filter(provider=provider, subject=subject)
    return links.select_related("user").first()


@governed(Exemption.ACCOUNTS)
@transaction.atomic(durable=True)
def authenticate(provider: IdentityProvider, profile: Profile) -> User:
    """Return the linked account. A first sign-in links a provisioned account or creates one.

    Raises:
        AccountNotLinked: there is no such account, or it is deactivated.
    """
    link = find_link(provider, profile.subject) or _link_first_sign_in(provider, profile)
    person = lock_row(link.user)
    if not (person.is_active and person.is_person):
        raise AccountNotLinked("Your Gatehouse account is deactivated. Contact an administrator.")
    ExternalIdentity.objects.filter(pk=link.pk).update(last_used_at=timezone.now())
    record(SsoEvent.AUTHENTICATED, subject=person, by=person, provider=provider.slug)
    if person.password_is_given and not get_break_glass_users().filter(pk=person.pk).exists():
        _remove_temporary_password(person)
    return person


@governed(Exemption.ACCOUNTS)
@transaction.atomic(durable=True)
def accept_invitation_with_identity(
    provider: IdentityProvider, profile: Profile, digest: str
) -> list[str]:
    """Create and link an invited user's account, and return messages about its roles.

    The provider need not create accounts otherwise. An identity that has an account leaves the link unused.

    Raises:
        AccountNotLinked: the provider has not verified the invited address, or the user may have an account.
        NotFound: the link is not valid.
    """
    lock_row(provider)
    if find_link(provider, profile.subject) or _find_provisioned_user(provider, profile):
        return []
    email = get_usable_invitation(digest).email
    if profile.email.lower() != email:
        raise AccountNotLinked(
            f"The invitation is for {email}, but {provider.name} sent "
            f"{profile.email or 'no verified address'}. Open the link again and use the invited "
            "account, or ask for another invitation."
        )
    username = _choose_username(provider, profile)
    person, messages = call_nested(
        lambda: accept_invitation(
            digest,
            username=email[:150] if "@" in username else username,
            full_name=profile.full_name[:150],
            password=None,
            is_verified=True,
        )
    )
    insert_link(provider, person, profile.subject, how="new account", by=get_system_user())
    return messages


def _find_provisioned_user(provider: IdentityProvider, profile: Profile) -> User | None:
    claims = {**profile.claims, "preferred_username": profile.username, "email": profile.email}
    return DIRECTORY.load().find_provisioned_user(provider, profile.subject, claims)


def _link_first_sign_in(provider: IdentityProvider, profile: Profile) -> ExternalIdentity:
    lock_row(provider)  # orders two simultaneous first sign-ins
    if link := find_link(provider, profile.subject):
        return link
    person = _find_provisioned_user(provider, profile)
    how = "provisioned by SCIM" if person else "new account"
    person = person or _create_account(provider, profile)
    return insert_link(provider, person, profile.subject, how=how, by=get_system_user())


def _create_account(provider: IdentityProvider, profile: Profile) -> User:
    advice = _HOW_TO_LINK.format(subject=profile.subject)
    if not provider.create_accounts:
        raise AccountNotLinked(f"No account is linked to your {provider.name} identity. {advice}")
    if provider.admits_anyone and not provider.allow_public_sign_up:
        raise AccountNotLinked(
            f"Anyone can have an account at {provider.issuer}, so Gatehouse creates accounts only if "
            f"{provider.name} has a required claim, such as hd for Google. {advice}"
        )
    if not profile.email:
        raise AccountNotLinked(
            f"{provider.name} sent no verified email address, which a new account needs. {advice}"
        )
    username = _choose_username(provider, profile)
    person = User(username=username, full_name=profile.full_name[:150], email=profile.email)
    try:
        insert_user(person, None, get_system_user())
    except (InvalidInput, AlreadyExists) as error:
        raise AccountNotLinked(f"Cannot create your account. {error.message} {advice}") from error
    reevaluate_authorship(person)
    return person


def _choose_username(provider: IdentityProvider, profile: Profile) -> str:
    username = re.sub(r"[^\w.@+-]", "-", profile.username or profile.email)[:150]
    if _may_have_account(provider, profile, username):
        raise AccountNotLinked(
            "An account with your email address, username or name already exists, and one person "
            f"cannot have two. Your {provider.name} identity is not linked to it. "
            + _HOW_TO_LINK.format(subject=profile.subject)
        )
    return username


def _may_have_account(provider: IdentityProvider, profile: Profile, username: str) -> bool:
    """A second account would count as a second approver, so any sign of an existing one is enough."""
    names = Q(value__iexact=profile.email) | Q(value__iexact=username)
    same = (
        Q(email__iexact=profile.email)
        | Q(username__iexact=username)
        | Q(username__iexact=profile.email)
    )
    if profile.full_name:
        # A namesake whom this provider knows by another subject is a different person.
        namesakes = ExternalIdentity.objects.usable().filter(provider=provider).values("user")
        same |= Q(full_name__iexact=profile.full_name, is_active=True) & ~Q(pk__in=namesakes)
    # Two queries, because a subquery among the alternatives would prevent the use of indexes.
    return User.objects.filter(same).exists() or Identity.objects.filter(names).exists()


def _remove_temporary_password(person: User) -> None:
    """An administrator knows it, and the user would have to enter it before doing anything else."""
    person.set_unusable_password()
    person.password_is_given = False
    person.save(update_fields=["password", "password_is_given"])
    record(
        CatalogEvent.PERSON_CHANGED,
        subject=person,
        by=get_system_user(),
        private={"person": personal_name(person)},
        what="password",
    )


def sync_email(provider: IdentityProvider, person: User, email: str) -> bool:
    """Link a new email address, and return whether the account now has it.

    Former addresses stay linked, so that earlier commits are still attributed to the user. The account's own
    address changes only if no other provider could disagree.
    """
    known = person.identities.filter(kind=IdentityKind.EMAIL, value__iexact=email)
    if not email or email.casefold() == person.verified_email.casefold() or known.exists():
        return True
    system_user = get_system_user()
    try:
        if email.casefold() == person.email.casefold() or (
            ExternalIdentity.objects.usable()
            .filter(user=person)
            .exclude(provider=provider)
            .exists()
        ):
            add_identity(person, kind=IdentityKind.EMAIL, value=email, by=system_user)
        else:
            update_user(person, email=email, by=system_user)
    except InvalidInput, AlreadyExists:
        with transaction.atomic(durable=True):
            record(
                SsoEvent.EMAIL_REJECTED,
                subject=person,
                by=system_user,
                outcome="failure",
                private={"person": personal_name(person)},
                provider=provider.slug,
            )
        return False
    return True


@transaction.atomic(durable=True)
def record_failure(provider: IdentityProvider, error: DomainError) -> None:
    """Record the error code. The message may name a person who has no account to erase it with."""
    record(
        SsoEvent.SIGN_IN_FAILED,
        subject=provider,
        by=get_system_user(),
        outcome="failure",
        reason=error.code,
    )
