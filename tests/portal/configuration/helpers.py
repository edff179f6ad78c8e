"""Call the configuration API with a sample file."""

from pathlib import Path

from audit.models import Event
from catalog.models import ConfigChange
from tests import factories
from tests.support.api_clients import create_api_client

SAMPLE = Path(__file__).with_name("sample.yaml").read_text(encoding="utf-8")


def edit(*replacements: tuple[str, str], text: str = SAMPLE) -> str:
    for old, new in replacements:
        assert old in text, old
        text = text.replace(old, new, 1)
    return text


def line_of(text: str, part: str) -> int:
    return text[: text.index(part)].count("\n") + 1


def count_writes() -> tuple[int, int]:
    return Event.objects.count(), ConfigChange.objects.count()


def summarize(result: dict) -> list[tuple[str, ...]]:
    return [(row["action"], row["type"], row["name"], row["status"]) for row in result["changes"]]


class Caller:
    """One user's calls. ``apply`` also checks that a plan predicts it and changes nothing."""

    def __init__(self, username: str):
        self.user = factories.admin() if username == "admin" else factories.person(username)
        self.client = create_api_client(self.user)

    def export(self, **query: str) -> str:
        response = self.client.get("/api/v1/config/", query)
        assert response.status_code == 200, response.content
        return response.json()["content"]

    def send(self, operation: str, text: str, *, status: int = 200, **options) -> dict:
        body = {"files": [{"name": "gatehouse.yaml", "content": text}], **options}
        response = self.client.post(f"/api/v1/config/{operation}/", body)
        assert response.status_code == status, response.content
        return response.json()

    def apply(self, text: str, **options) -> dict:
        before = count_writes()
        plan = self.send("plan", text, **options)
        assert count_writes() == before
        result = self.send("apply", text, **options)
        assert summarize(plan) == summarize(result)
        assert [row["diff"] for row in plan["changes"]] == [
            row["diff"] for row in result["changes"]
        ]
        return result

    def problems(self, text: str, *, status: int = 400, **options) -> list[dict]:
        before = count_writes()
        plan = self.send("plan", text, status=status, **options)
        assert self.send("apply", text, status=status, **options) == plan
        assert count_writes() == before
        return plan["problems"]
