"""Identity providers, the identities linked to accounts, and who may still use a password."""

from typing import Any, Final

from django.conf import settings
from django.db import models
from django.urls import reverse

_PUBLIC_ISSUERS: Final = {
    "https://accounts.google.com",
    "https://appleid.apple.com",
    "https://gitlab.com",
    "https://login.microsoftonline.com/9188040d-6c67-4c5b-b112-36a304b66dad/v2.0",  # personal accounts
    "https://login.salesforce.com",
    "https://slack.com",
}


class ProviderKind(models.TextChoices):
    """The sign-in protocol."""

    OIDC = "oidc", "OpenID Connect"
    SAML = "saml", "SAML"


class IdentityProvider(models.Model):
    """A system that users sign in with. Never deleted, because links and mappings reference it."""

    slug = models.SlugField(max_length=50, unique=True)
    name = models.CharField(max_length=100)
    kind = models.CharField(max_length=10, choices=ProviderKind)
    issuer = models.CharField(max_length=500)
    """The OIDC issuer URL or the SAML entity ID."""
    client_id = models.CharField(max_length=255, blank=True)
    encrypted_client_secret = models.TextField(blank=True)
    scopes = models.CharField(max_length=500, blank=True)
    """Space-separated scopes to request. If empty, ``openid profile email``."""
    metadata_url = models.CharField(max_length=1000, blank=True)
    metadata_xml = models.TextField(blank=True, max_length=200_000)
    subject_claim = models.CharField(max_length=255, blank=True)
    """The claim that never changes for a person. If empty, ``sub`` or the SAML NameID."""
    username_claim = models.CharField(max_length=255, blank=True)
    email_claim = models.CharField(max_length=255, blank=True)
    name_claim = models.CharField(max_length=255, blank=True)
    groups_claim = models.CharField(max_length=255, blank=True, default="groups")
    """A claim name, or a dotted path such as ``realm_access.roles``."""
    create_accounts = models.BooleanField(default=False)
    """Whether the first sign-in of an unknown person creates an account."""
    required_claims = models.JSONField(default=dict, db_default={}, blank=True)
    """The accepted values by claim name. A user needs one value of each claim."""
    # These exceptions are off for new providers. The database default keeps them for providers that
    # an earlier version created, whose users could otherwise be locked out.
    allow_email_subject = models.BooleanField(default=False, db_default=True)
    """SAML: accept the provider's default NameID, even if it is an address that can be reassigned."""
    allow_unconfirmed_first_factor = models.BooleanField(default=False, db_default=True)
    """OIDC: let users add their first second factor although the response has no ``auth_time``."""
    allow_public_sign_up = models.BooleanField(default=False, db_default=True)
    """OIDC: create accounts for a public issuer's users without any required claim."""
    enabled = models.BooleanField(default=True)
    from_settings = models.BooleanField(default=False, editable=False)
    """Whether ``SSO_PROVIDERS`` defines it, which makes it read-only in the UI and API."""
    created_at = models.DateTimeField(auto_now_add=True)

    class Meta:
        ordering = ["name", "id"]
        constraints = [
            models.CheckConstraint(
                condition=models.Q(kind__in=ProviderKind.values),
                name="identity_provider_kind_is_known",
            ),
        ]

    def __str__(self) -> str:
        return self.name

    def get_absolute_url(self) -> str:
        """Return the URL of the provider's settings page."""
        return reverse("sso:provider", args=[self.slug])

    @property
    def callback_url(self) -> str:
        """The OIDC redirect URI, or the SAML assertion consumer service URL."""
        return self._get_public_url("sso:acs" if self.kind == ProviderKind.SAML else "sso:callback")

    @property
    def service_provider_id(self) -> str:
        """Gatehouse's SAML entity ID, which is also the URL of its metadata."""
        return self._get_public_url("sso:metadata")

    def _get_public_url(self, route: str) -> str:
        return f"{settings.PUBLIC_URL.rstrip('/')}{reverse(route, args=[self.slug])}"

    @property
    def has_public_issuer(self) -> bool:
        """Whether anyone can get an account at the issuer, so that it identifies no organization."""
        return self.issuer.rstrip("/") in _PUBLIC_ISSUERS

    @property
    def admits_anyone(self) -> bool:
        """Whether people outside the organization pass the provider's checks."""
        return self.has_public_issuer and not self.required_claims

    def is_in_use(self) -> bool:
        """Return whether a link, a group mapping or any other row references the provider."""
        relations = self._meta.get_fields(include_hidden=True)
        return any(
            relation.field.model._default_manager.filter(**{relation.field.name: self}).exists()
            for relation in relations
            if isinstance(relation, models.ForeignObjectRel)
        )

    @property
    def audit_stream(self) -> str:
        return f"identity-provider/{self.slug}"

    @property
    def audit_object(self) -> dict[str, Any]:
        """The identity of this provider in an audit event."""
        return {"type": "identity-provider", "id": self.slug, "label": self.name}

    @property
    def audit_project(self) -> None:
        """A provider belongs to no project."""
        return


class ExternalIdentityQuerySet(models.QuerySet["ExternalIdentity"]):
    """Queries for linked identities."""

    def usable(self) -> ExternalIdentityQuerySet:
        """Return the links that can be used to sign in."""
        return self.filter(provider__enabled=True, issuer=models.F("provider__issuer"))


class ExternalIdentity(models.Model):
    """Lets the person whom a provider knows as ``subject`` sign in to an account."""

    provider = models.ForeignKey(IdentityProvider, models.PROTECT, related_name="identities")
    issuer = models.CharField(max_length=500)
    """The provider's issuer when the link was made. The link works only while they are equal."""
    subject = models.CharField(max_length=255)
    user = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, related_name="external_identities"
    )
    created_at = models.DateTimeField(auto_now_add=True)
    last_used_at = models.DateTimeField(null=True, blank=True)

    objects = ExternalIdentityQuerySet.as_manager()

    class Meta:
        ordering = ["-id"]
        verbose_name_plural = "external identities"
        constraints = [
            models.UniqueConstraint(fields=["issuer", "subject"], name="one_account_per_subject"),
            models.UniqueConstraint(fields=["issuer", "user"], name="one_subject_per_account"),
        ]

    def __str__(self) -> str:
        return f"external identity {self.pk}"


class PasswordPolicy(models.Model):
    """Who may sign in with a password. Without a row, everyone may."""

    id = models.PositiveSmallIntegerField(primary_key=True, default=1)
    break_glass_only = models.BooleanField(default=False)
    break_glass_users = models.ManyToManyField(settings.AUTH_USER_MODEL, related_name="+")

    class Meta:
        verbose_name_plural = "password policies"
        constraints = [
            models.CheckConstraint(condition=models.Q(id=1), name="one_password_policy"),
        ]

    def __str__(self) -> str:
        return "password sign-in"

    @property
    def audit_stream(self) -> str:
        return "password-policy/1"

    @property
    def audit_object(self) -> dict[str, Any]:
        """The identity of the policy in an audit event."""
        return {"type": "password-policy", "id": self.pk, "label": str(self)}

    @property
    def audit_project(self) -> None:
        """The policy belongs to no project."""
        return
