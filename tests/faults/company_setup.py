"""The end-to-end test company, extended for fault injection."""

import hashlib
from dataclasses import dataclass, field
from typing import Any

import httpx
from django.contrib.auth import BACKEND_SESSION_KEY, HASH_SESSION_KEY, SESSION_KEY
from django.contrib.sessions.backends.db import SessionStore

from tests import factories
from tests.e2e.company import Company
from tests.support import plain_http
from tests.support.wait import wait_for


@dataclass
class FaultInjectingCompany(Company):
    """A company that can inject cluster faults and make requests with browser sessions."""

    sessions: dict[str, str] = field(default_factory=dict)

    def sign_in(self, name: str) -> None:
        user = factories.person(name)
        session = SessionStore()
        session[SESSION_KEY] = str(user.pk)
        session[BACKEND_SESSION_KEY] = "django.contrib.auth.backends.ModelBackend"
        session[HASH_SESSION_KEY] = user.get_session_auth_hash()
        session.save()
        self.sessions[name] = session.session_key

    def page(self, name: str, path: str, status: int = 200) -> httpx.Response:
        cookies = {"sessionid": self.sessions[name]}
        response = plain_http.get(f"{self.server}{path}", cookies=cookies, timeout=40)
        assert response.status_code == status, response.text[:2000]
        return response

    def awaiting(self, release: dict[str, Any], environment: str = "staging") -> int:
        """Submit a change request and return its number once it awaits approval."""
        number = self.submit(release, environment)["number"]
        self.wait_for_checks(number)
        return number

    @staticmethod
    def digests_of(version: str) -> set[str]:
        """Return the digests that `build` generates for the two images of a release."""
        return {
            f"sha256:{hashlib.sha256(f'{artifact}:{version}'.encode()).hexdigest()}"
            for artifact in ("payments-api", "payments-worker")
        }

    @staticmethod
    def until(condition, seconds: float = 45, every: float = 0.1):
        return wait_for(condition, seconds, every)

    # Cluster faults

    def fault(self, kind: str, **options) -> None:
        self._control("POST", "faults", {"kind": kind, **options})

    def clear_faults(self) -> None:
        self._control("DELETE", "faults")

    def pause_rollouts(self) -> None:
        """Pause the cluster's controllers so that rollouts make no progress."""
        self._control("PUT", "controller", {"paused": True})

    def resume_rollouts(self) -> None:
        self._control("PUT", "controller", {"paused": False})

    def _control(self, method: str, path: str, body: dict | None = None) -> None:
        url = f"{self.cluster}/sandbox/v1/{path}"
        plain_http.request(method, url, json=body, timeout=40).raise_for_status()
