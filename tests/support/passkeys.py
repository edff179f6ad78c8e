"""Passkeys in Chromium, through its virtual authenticator.

WebAuthn needs a host name. Open the site as ``localhost``, which must also be the host of ``PUBLIC_URL``.
"""

from playwright.sync_api import Page, expect

from tests.factories import PASSWORD


class VirtualAuthenticator:
    """A platform authenticator for one page. It confirms every request at once."""

    def __init__(self, page: Page) -> None:
        self._devtools = page.context.new_cdp_session(page)
        self._devtools.send("WebAuthn.enable")
        options = {
            "protocol": "ctap2",
            "transport": "internal",
            "hasResidentKey": True,
            "hasUserVerification": True,
            "isUserVerified": True,
        }
        self._id = self._devtools.send("WebAuthn.addVirtualAuthenticator", {"options": options})

    def set_user_verified(self, *, is_verified: bool) -> None:
        """Make the PIN or biometric check succeed or fail."""
        self._devtools.send("WebAuthn.setUserVerified", {**self._id, "isUserVerified": is_verified})


def register_passkey(page: Page, *, password: str = PASSWORD, base_url: str = "") -> None:
    """Add the signed-in user's first passkey. The page needs a ``VirtualAuthenticator``."""
    page.goto(f"{base_url}/accounts/security/passkeys/add/")
    if "/reauthenticate/" in page.url:
        page.get_by_label("Password").fill(password)
        page.get_by_role("button", name="Continue").click()
    page.get_by_role("button", name="Add passkey").click()
    expect(page.get_by_text("Added the passkey.")).to_be_visible(timeout=30_000)


def use_passkey(page: Page) -> None:
    """Continue on the sign-in, second factor or re-authentication page."""
    page.wait_for_url("**/accounts/**")
    page.get_by_role("button", name="Use a passkey").click()
