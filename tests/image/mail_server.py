"""A mail server with STARTTLS and a password, which prints each message as a line of JSON."""

import json
import signal
import ssl
import sys
from email import message_from_bytes, policy
from pathlib import Path

from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult

HERE = Path(__file__).parent


class Handler:
    async def handle_DATA(self, server, session, envelope):  # noqa: N802 -- aiosmtpd's name
        message = message_from_bytes(envelope.content, policy=policy.default)
        text = message.get_body(("plain",)).get_content()
        fields = {"to": envelope.rcpt_tos[0], "subject": message["Subject"], "text": text}
        sys.stdout.write(json.dumps(fields) + "\n")
        return "250 OK"


def authenticate(server, session, envelope, mechanism, data):
    return AuthResult(success=data.password == (HERE / "password").read_bytes(), handled=False)


if __name__ == "__main__":
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    context.load_cert_chain(HERE / "server.crt", HERE / "server.key")
    Controller(
        Handler(), hostname="0.0.0.0", port=2587, tls_context=context,  # noqa: S104 -- in its container
        require_starttls=True, auth_required=True, authenticator=authenticate, ready_timeout=60,
    ).start()  # fmt: skip
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())  # PID 1 has no default handlers
    signal.pause()
