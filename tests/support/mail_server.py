"""Send a test's email to an SMTP server instead of Django's outbox."""


def use_mail_server(settings, **options):
    """Return the backend's options. Changes to them apply to the next message."""
    settings.MAIL_SERVER = server = settings.MAIL_SERVER | options
    settings.MAILERS = {
        "default": {"BACKEND": "common.mail.backend.EmailBackend", "OPTIONS": server}
    }
    return server
