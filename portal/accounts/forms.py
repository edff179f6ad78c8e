"""The django-allauth forms, with sentence-case labels and no placeholders."""

from typing import Any

from allauth.account.forms import ChangePasswordForm, LoginForm, ReauthenticateForm
from allauth.mfa.base import forms as code_forms
from allauth.mfa.totp.forms import ActivateTOTPForm
from allauth.mfa.webauthn import forms as passkey_forms
from django import forms
from django.contrib.auth.forms import SetPasswordForm
from django.forms import Form

from catalog.actions.add_factor import MAX_PASSKEY_NAME_LENGTH
from catalog.actions.record_sign_in import record_failed_sign_in
from catalog.models import User
from integrations.sso.password_policy import may_use_password


def _set_labels(form: Form, **labels: str) -> None:
    for name, label in labels.items():
        form.fields[name].label = label
    for field in form.fields.values():
        field.widget.attrs.pop("placeholder", None)


class SignInForm(LoginForm):  # type: ignore[misc]  # allauth has no types
    """Sign in with a username or email address."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        _set_labels(self, login="Username or email", remember="Remember me")
        self.fields["password"].help_text = ""  # The page has its own reset link.


class PasswordChangeForm(ChangePasswordForm):  # type: ignore[misc]  # allauth has no types
    """Change the signed-in user's password."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        _set_labels(
            self,
            oldpassword="Current password",
            password1="New password",
            password2="Repeat new password",
        )
        self.fields["oldpassword"].help_text = ""


class PasswordReauthenticationForm(ReauthenticateForm):  # type: ignore[misc]  # allauth has no types
    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        _set_labels(self)
        self.fields["password"].help_text = ""


class ResetRequestForm(Form):
    email = forms.EmailField(
        label="Email address", max_length=254, widget=forms.EmailInput({"autocomplete": "email"})
    )


class NewPasswordForm(SetPasswordForm):  # type: ignore[type-arg]  # generic only in the stubs
    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        _set_labels(self, new_password1="New password", new_password2="Repeat new password")
        self.fields["new_password2"].help_text = ""


class AcceptInvitationForm(Form):
    """The profile and password of an invited user."""

    full_name = forms.CharField(
        label="Full name", max_length=150, widget=forms.TextInput({"autocomplete": "name"})
    )
    username = forms.CharField(
        max_length=150,
        help_text="Cannot be changed later.",
        widget=forms.TextInput({"autocomplete": "username", "autocapitalize": "none"}),
    )
    password = forms.CharField(
        strip=False,
        help_text="At least 12 characters.",
        widget=forms.PasswordInput({"autocomplete": "new-password"}),
    )
    password_again = forms.CharField(
        label="Repeat password",
        strip=False,
        widget=forms.PasswordInput({"autocomplete": "new-password"}),
    )

    def clean(self) -> None:
        if self.cleaned_data.pop("password_again", None) != self.cleaned_data.get("password"):
            self.add_error("password_again", "The passwords do not match.")


class SecondFactorForm(Form):
    """Record a wrong code or passkey as a failed sign-in."""

    user: User

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        _set_labels(self)
        if "code" in self.fields:
            self.fields["code"].help_text = "From your authenticator app, or a recovery code."

    def clean(self) -> dict[str, Any] | None:
        if self.errors:
            record_failed_sign_in(self.user.username)
        return super().clean()


class CodeSignInForm(SecondFactorForm, code_forms.AuthenticateForm):  # type: ignore[misc]  # allauth has no types
    """The second step of signing in."""


class CodeReauthenticationForm(SecondFactorForm, code_forms.ReauthenticateForm):  # type: ignore[misc]  # allauth has no types
    """Re-authenticate with a code."""


class PasskeySecondFactorForm(SecondFactorForm, passkey_forms.AuthenticateWebAuthnForm):  # type: ignore[misc]  # allauth has no types
    """The second step of signing in."""


class PasskeyReauthenticationForm(SecondFactorForm, passkey_forms.ReauthenticateWebAuthnForm):  # type: ignore[misc]  # allauth has no types
    """Re-authenticate with a passkey."""


class PasskeySignInForm(passkey_forms.LoginWebAuthnForm):  # type: ignore[misc]  # allauth has no types
    """Sign in with only a passkey, unless that would bypass the user's identity provider."""

    def clean_credential(self) -> Any:
        passkey = super().clean_credential()
        if not (passkey.user.has_usable_password() and may_use_password(passkey.user)):
            record_failed_sign_in(passkey.user.username)
            raise forms.ValidationError("Your account must sign in through single sign-on.")
        return passkey


class AddPasskeyForm(passkey_forms.AddWebAuthnForm):  # type: ignore[misc]  # allauth has no types
    passwordless = None  # The authenticator decides whether it can store a discoverable key.
    name = forms.CharField(
        required=False,
        max_length=MAX_PASSKEY_NAME_LENGTH,
        help_text="To tell your passkeys apart, such as: Work laptop",
    )


class AddAuthenticatorAppForm(ActivateTOTPForm):  # type: ignore[misc]  # allauth has no types
    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        _set_labels(self, code="Code")
