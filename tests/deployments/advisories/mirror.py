"""A loopback mirror of OSV and KEV with hand-written records."""

import io
import json
import threading
import zipfile
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from deployments.advisories.actions import configure_feeds, request_sync
from deployments.advisories.lease import acquire_lease
from deployments.advisories.sync import synchronize
from tests import factories


def affected(ecosystem, name, *events, **fields):
    """Return an element of ``affected``. An event is written as ``"fixed 1.2"``."""
    ranges = [{"type": "ECOSYSTEM", "events": [dict([event.split()]) for event in events]}]
    return {
        "package": {"ecosystem": ecosystem, "name": name},
        "ranges": ranges if events else [],
        **fields,
    }


def record(identifier, ecosystem, name, /, *, introduced="0", fixed=None, severity=None, **fields):
    """Return a record about one package. ``severity`` is GitHub's rating."""
    events = [f"introduced {introduced}", *([f"fixed {fixed}"] if fixed else [])]
    return {
        "id": identifier,
        "modified": "2020-01-01T00:00:00Z",
        "affected": [affected(ecosystem, name, *events)],
        "database_specific": {"severity": severity},
        **fields,
    }


def build_archive(records, **files):
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, content in (
            {advisory["id"]: json.dumps(advisory) for advisory in records} | files
        ).items():
            archive.writestr(f"{name}.json", content)
    return buffer.getvalue()


def run_pending():
    """Do in this process what the sweep starts: match new reports and download due feeds."""
    if lease := acquire_lease():
        synchronize(lease)


class Mirror(ThreadingHTTPServer):
    """Every feed also has one unrelated record, so that it is never empty.

    Attributes:
        responses: by path, a body or a ``(status, headers, body)`` to send instead.
    """

    def __init__(self):
        super().__init__(("127.0.0.1", 0), _Handler)
        self.osv_url = f"http://127.0.0.1:{self.server_port}/"
        self.kev_url = f"{self.osv_url}kev.json"
        self.records, self.exploited, self.responses, self.requests = {}, (), {}, []

    def __enter__(self):
        threading.Thread(target=self.serve_forever, args=[0.01], daemon=True).start()
        return self

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def publish(self, *records):
        self.records |= {advisory["id"]: advisory for advisory in records}

    def withdraw(self, identifier):
        self.records[identifier] = {**self.records[identifier], "withdrawn": "2021-01-01T00:00:00Z"}

    def set_exploited(self, *cves):
        self.exploited = cves

    def enable(self):
        configure_feeds(
            enabled=True, osv_url=self.osv_url, kev_url=self.kev_url, by=factories.admin()
        )

    def sync(self, **options):
        self.enable()
        request_sync(**options, by=factories.admin())
        run_pending()

    def build_file(self, path):
        if path == "/kev.json":
            entries = [{"cveID": cve} for cve in ("CVE-1999-0001", *self.exploited)]
            return json.dumps({"count": len(entries), "vulnerabilities": entries}).encode()
        return build_archive(
            [record("OTHER-1", path.split("/")[1], "unrelated"), *self.records.values()]
        )


class _Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.requests.append(self.path)
        response = self.server.responses.get(self.path)
        if response is None:
            response = self.server.build_file(self.path)
        status, headers, body = response if isinstance(response, tuple) else (200, {}, response)
        self.send_response(status)
        for name, value in headers.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass
