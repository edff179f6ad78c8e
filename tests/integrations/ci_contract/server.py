"""Gatehouse on loopback within the test's transaction, so that tests can use cached fixtures."""

from http.server import BaseHTTPRequestHandler, HTTPServer
from threading import Thread

from django.db import connections
from django.test import Client

from integrations.ci_gates.models import GateConnection
from integrations.ci_gates.notifier_job import JOB
from integrations.ci_identity import keys
from integrations.github_app import client as github_client


class Gatehouse:
    """Serves one request at a time on the database connection of the test, which waits meanwhile.

    While ``is_restarting``, the process caches are discarded before each request and notifier pass.
    """

    def __init__(self):
        self.is_restarting = False
        self.database = connections["default"]
        gatehouse, client = self, Client()

        class Handler(BaseHTTPRequestHandler):
            def respond(self):
                connections["default"] = gatehouse.database
                gatehouse._restart_if_due()
                body = self.rfile.read(int(self.headers.get("content-length") or 0))
                response = client.generic(
                    self.command,
                    self.path,
                    body,
                    self.headers.get("content-type", ""),
                    headers={k: v for k, v in self.headers.items() if "Content-" not in k},
                )
                self.send_response(response.status_code)
                for name, value in response.items():
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(response.getvalue())

            do_GET = do_POST = respond  # noqa: N815 -- http.server's names

            def log_message(self, *args):
                pass

        self.database.inc_thread_sharing()
        self.server = HTTPServer(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server.server_port}"
        Thread(target=self.server.serve_forever, args=(0.01,), daemon=True).start()

    def run_notifier(self):
        """Make one pass, as if the polling interval had elapsed."""
        self._restart_if_due()
        GateConnection.objects.update(looked_at=None, not_before=None, test_requested_at=None)
        for pk in JOB.get_due_ids():
            JOB.run(pk, worker="test")

    def stop(self):
        self.server.shutdown()
        self.server.server_close()
        self.database.dec_thread_sharing()
        discard_process_caches()

    def _restart_if_due(self):
        if self.is_restarting:
            discard_process_caches()


def discard_process_caches():
    keys._key_cache.clear()
    github_client._tokens.clear()
