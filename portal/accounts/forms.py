"""The django-allauth forms, with sentence-case labels and no placeholders."""

from typing import Any

from allauth.account.forms import ChangePasswordForm, LoginForm
from django.forms import Form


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


class PasswordChangeForm(ChangePasswordForm):  # type: ignore[misc]  # allauth has no types
    """Change the signed-in user's password."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        _set_labels(
            self,
            oldpassword="Current password",
            password1="New password",
            password2="Confirm new password",
        )
