"""Settings for running Gatehouse locally over HTTP with embedded PostgreSQL and Valkey."""

import os

from django.core.exceptions import ImproperlyConfigured

from devkit.launcher.environment import get_current_layout, read_env_file
from devkit.launcher.layout import format_command

# Management commands read the URLs of the running services from this file.
for _name, _value in read_env_file(get_current_layout().environment).items():
    os.environ.setdefault(_name, _value)
if "SECRET_KEY" not in os.environ and "SECRET_KEY_FILE" not in os.environ:
    raise ImproperlyConfigured(
        f"The local services have not been set up. Start them with:  {format_command('run')}"
    )

from portal.settings.base import *  # noqa: E402 -- reads the variables set above
from portal.settings.env import env_int, env_list, env_str  # noqa: E402 -- likewise

INSTALLED_APPS = [*INSTALLED_APPS, "devkit"]
# The sandbox cluster and demo receivers listen on loopback.
OUTGOING_ALLOWED_HOSTS = ["127.0.0.1", "localhost", *env_list("OUTGOING_ALLOWED_HOSTS")]
# Notifications appear on the mailbox page. With a mail server, email to real addresses is sent.
MESSAGES_STAY_IN = "devkit.mailbox.keeping.keep"
MAILBOX_ADDRESS_SUFFIX = "@demo.example" if env_str("EMAIL_HOST", default="") else ""
MAILBOX_ROOT = str(get_current_layout().home / "mailbox")
MAILBOX_URL = "/mailbox/"
GITOPS_LOCAL_ROOT = str(get_current_layout().home / "repositories")
ROOT_URLCONF = "devkit.urls"
# A real cluster may need a minute to pull an image; the sandbox cluster decides in a second.
CARRY_OUT_PATIENCE_SECONDS = env_int("CARRY_OUT_PATIENCE_SECONDS", default=8)
CARRY_OUT_STEADY_SECONDS = env_int("CARRY_OUT_STEADY_SECONDS", default=1)
