"""An edit that needs no second person never lets fewer people approve any change."""

import random
from collections import Counter

import pytest

from releases.context.change import ChangeContext
from releases.policy.baselines.effective import EffectivePolicy
from releases.policy.document import Policy
from releases.policy_presets import get_policy_presets
from releases.rules.approvals.selection import select_approval_rules
from releases.rules.gates.stage import check_gates
from tests.catalog.protection.helpers import tightens
from tests.portal.pages.sample_project import FAILED
from tests.releases.approvals.conditions.scenario import (
    DATABASE,
    ENGINEERING,
    SMALL_TEAM,
    MixedTeam,
    rule,
)

STANDARD = {"standard": {"max_artifacts": 1}}
MODEL = rule("risk", kinds=["model"])
PRESET = get_policy_presets()["model-and-service"]["document"]["approvals"]
TERMS = [
    ("kinds", "model"),
    ("kinds", "image"),
    ("kinds", "configuration"),
    ("artifacts", "api"),
    ("paths", "migrations/**"),
    ("paths", "*.py"),
    ("gates", "tests"),
]


def policy(*rules):
    return SMALL_TEAM | {"approvals": list(rules)}


@pytest.mark.parametrize(
    ("stricter", "weaker"),
    [
        (policy(ENGINEERING, rule("risk")), policy(ENGINEERING, MODEL)),
        (policy(ENGINEERING, rule("risk", kinds=["model", "prompt"])), policy(ENGINEERING, MODEL)),
        (policy(ENGINEERING, DATABASE) | STANDARD, policy(ENGINEERING) | STANDARD),
        (policy(*PRESET, DATABASE), policy(*PRESET)),
    ],
)
def test_adding_or_narrowing_a_condition_weakens(stricter, weaker):
    assert (tightens(stricter, weaker), tightens(weaker, stricter)) == (True, False)


def test_covering_more_or_joining_the_standard_exemption_weakens():
    assert not tightens(policy(MODEL, ENGINEERING), policy(MODEL))
    assert not tightens(policy(rule("risk")) | STANDARD, policy(MODEL) | STANDARD)


def draw_rule(rng, role):
    when = {}
    for name, value in rng.sample(TERMS, rng.choice([0, 1, 1, 2, 4])):
        when.setdefault(name, []).append(value)
    return rule(role, **when) | {"required": rng.choice([1, 1, 2])}


def edit(rng, document):
    role = rng.choice(["risk", "operator", "developer"])
    kept = [row for row in document["approvals"] if row["name"] != role]
    return rng.choice(
        [
            *[document | {"approvals": [*kept, draw_rule(rng, role)]}] * 6,
            document | {"approvals": kept},
            document | STANDARD,
            document | {"emergency": {"approvals": rng.choice([[], [draw_rule(rng, role)]])}},
            {
                name: value
                for name, value in document.items()
                if name not in {"standard", "emergency"}
            },
        ]
    )


def count_seats(context, gates, document, baseline):
    baselines = {"company": Policy.from_document(baseline)} if baseline else {}
    context.effective = EffectivePolicy(Policy.from_document(document), baselines)
    selected, _ = select_approval_rules(context, context.policy, gates, ())
    return Counter(row.roles for row in selected.approvals for _ in range(row.required))


@pytest.mark.django_db
def test_tightening_edit_keeps_every_approval_of_every_change():
    team, rng = MixedTeam(), random.Random(6)
    image, model = team.change(), team.train()
    team.deploy(image, model)
    builds = [
        team.change(*paths, authors_since=image.commit)
        for paths in (["a.py"], ["migrations/1", "a.py"], ["README"])
    ]
    contents = [
        [image],
        [team.train()],
        [team.train(), builds[0]],
        [team.change(report=FAILED)],
        [team.change(changed_paths=None)],
        *([row] for row in builds),
    ]
    contexts = [
        ChangeContext(team.request(*row, kind=kind, reason="Now."))
        for row in contents
        for kind in ("promotion", "emergency")
    ]
    changes = [(context, check_gates(context).findings) for context in contexts]
    old, accepted = policy(), 0
    for _ in range(400):
        new, baseline = edit(rng, old), rng.choice([None, policy(MODEL, DATABASE) | STANDARD])
        if new != old and tightens(new, old, baseline):
            accepted += 1
            for change in changes:
                assert count_seats(*change, new, baseline) >= count_seats(*change, old, baseline), (
                    new,
                    old,
                )
        old = new
    assert accepted > 30
