"""Alice administers Gatehouse, Bob manages releases, and Carol and Dan develop. Dan has the pager."""

import json
import re
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta

from tests.journeys.team import accept_invitation, create_first_account, read_emailed_link
from tests.support.wait import wait_for

PHONE = {"width": 390, "height": 844}


def from_now(**duration) -> str:
    return (datetime.now(UTC) + timedelta(**duration)).isoformat()


class People:
    """Everyone stays signed in on a phone, and has a personal token."""

    def __init__(self, reader) -> None:
        self.reader, self.page = reader, reader.page
        self.url = f"http://localhost:{reader.port}"
        self.cookies, self.tokens = {}, {}
        self.taps = 0
        self.page.set_viewport_size(PHONE)
        create_first_account(reader)
        self._keep_credentials("alice")

    def accept_invitations(self) -> None:
        for name in ("bob", "carol", "dan"):
            accept_invitation(self.reader, name, read_emailed_link(self.reader, name))
            self._keep_credentials(name)

    def _keep_credentials(self, name: str) -> None:
        self.cookies[name] = self.page.context.cookies()
        self.open(name, "/account/tokens/")
        scopes = [box.get_attribute("value") for box in self.page.locator("[name=scopes]").all()]
        csrf = next(row["value"] for row in self.cookies[name] if "csrf" in row["name"])
        response = self.page.request.post(
            f"{self.url}/api/v1/me/tokens/",
            data={"name": "Laptop", "scopes": scopes, "expires_at": from_now(days=7)},
            headers={"X-CSRFToken": csrf},
        )
        assert response.ok, response.text()
        self.tokens[name] = response.json()["token"]

    def call(self, name: str, path: str, body: dict | None = None):
        response = self.page.request.fetch(
            f"{self.url}/api/v1/{path}",
            method="GET" if body is None else "POST",
            data=body,
            headers={"Authorization": f"Bearer {self.tokens[name]}"},
        )
        assert response.ok, response.text()
        return response.json() if response.body() else None

    def open(self, name: str, address: str) -> str:
        """Follow a link on that person's phone, and return the page's text."""
        self.page.goto("about:blank")
        self.page.context.clear_cookies()
        self.page.context.add_cookies(self.cookies[name])
        self.page.goto(self.url + address.removeprefix(self.url))
        self.taps += 1
        assert self.page.evaluate("document.documentElement.scrollWidth") <= PHONE["width"]
        return self.page.inner_text("main")

    def tap(self, label: str, **fields: str) -> None:
        """Fill in the fields of the button's form, and select the button."""
        dialog = self.page.locator("dialog[open]")
        scope = dialog if dialog.count() else self.page.locator("main")
        name = re.compile(rf"^\s*{label}\b(?! and unpin)")
        button = scope.get_by_role("button", name=name).or_(scope.get_by_role("link", name=name))
        for field, value in fields.items():
            button.first.locator("xpath=ancestor::form").locator(f"[name={field}]").fill(value)
        button.first.click()
        self.page.locator("form.htmx-request").wait_for(state="detached")
        self.taps += 1

    def check(self, label: str) -> None:
        self.page.get_by_role("checkbox", name=label).check()
        self.taps += 1

    @contextmanager
    def within_three_taps(self):
        self.taps = 0
        yield
        assert self.taps <= 3

    def read_mail(self, name: str, request: str, subject: str) -> dict:
        """Wait for the message about the request whose title matches the pattern."""

        def find():
            paths = self.reader.layout.home.glob("mailbox/*.json")
            mails = [json.loads(path.read_text()) for path in paths]
            return [
                message
                for mail in mails
                if mail["place"] == f"{name}@example.com"
                for message in mail["messages"]
                if re.search(rf"{request}\b", str(message)) and re.search(subject, message["title"])
            ]

        return wait_for(find, every=0.5)[0]

    def approve_settings(self) -> None:
        for change in reversed(self.call("bob", "config-changes/")["results"]):
            if change["state"] == "pending":
                self.call("bob", f"config-changes/{change['id']}/approve/", {"comment": "Agreed"})
