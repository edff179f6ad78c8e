"""Audit events for OIDC trusts."""

from audit.recording.event_types import EventName


class CiIdentityEvent(EventName):
    """Changes to OIDC trusts, and sign-ins that use them."""

    TRUST_CREATED = (
        "ci_identity.trusted",
        "{actor} allowed CI jobs of {object} to authenticate as {account}.",
    )
    TRUST_REVOKED = (
        "ci_identity.trust_ended",
        "{actor} revoked the OIDC trust of {account} for {object}.",
    )
    SIGNED_IN = (
        "ci_identity.signed_in",
        "A CI job of {object} signed in as {account}: {job}.",
    )
