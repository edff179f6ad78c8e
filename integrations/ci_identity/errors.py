"""Errors that reject a token exchange. All map to HTTP 403."""

from catalog.errors import NotPermitted


class InvalidIdentityToken(NotPermitted):
    """The identity token failed verification."""

    code = "identity_refused"


class IdentityNotTrusted(NotPermitted):
    """No OIDC trust matches the job. The token itself may be valid."""

    code = "identity_not_trusted"


class IdentityTokenReused(NotPermitted):
    """The identity token has already been exchanged."""

    code = "identity_used"
