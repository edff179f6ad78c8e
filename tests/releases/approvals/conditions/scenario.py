"""A team with a risk officer, a database owner and a platform engineer."""

import json

from releases.policy_presets import get_policy_presets
from tests.releases.team import Team

SMALL_TEAM = get_policy_presets()["small-team"]["document"]
[ENGINEERING] = SMALL_TEAM["approvals"]


def rule(role, **when) -> dict:
    return {"name": role, "roles": [role], "required": 1} | ({"when": when} if when else {})


DATABASE = rule("operator", paths=["migrations/**"]) | {"name": "database", "title": "Database"}


def get_rules(request) -> list[str]:
    return [row["name"] for row in request.rules]


class MixedTeam(Team):
    def __init__(self, preset="small-team", size=3, **changes) -> None:
        roles = [
            ("rita", "risk"),
            ("otto", "operator"),
            ("sam", "security"),
            ("mei", "data-scientist"),
        ]
        super().__init__(size, preset, roles=roles, **changes)

    def change(self, *paths, **fields):
        return self.build("ben", **{"changed_paths": list(paths), "other_commits": []} | fields)

    def train(self, accuracy=0.9, trainer="mei", **fields):
        source = {
            "commit": "",
            "authors": [{"email": f"{trainer}@example.com"}],
            "authors_since": "",
        }
        version = self.build(
            artifact="churn",
            kind="model",
            report=None,
            uri=f"s3://models/{next(self.numbers)}",
            **source | fields,
        )
        self.upload(version, json.dumps({"accuracy": accuracy}).encode(), kind="metrics")
        return version

    def deploy(self, *versions):
        return self.ship(self.request(*versions))
