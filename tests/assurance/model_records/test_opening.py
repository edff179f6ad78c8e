"""The PDF of a model, or of a request that changes one, opens with the model."""

import pytest
from django.utils import timezone

from assurance.packs.model_record.opening import load_opening_models
from assurance.packs.model_record.opening_layout import ReportOpening
from assurance.packs.scope import PackScope
from audit.verify import gatehouse_verify as verifier
from models_registry.models import ModelPlot
from tests.assurance.packs.pack_builder import (
    assert_released_verifier_accepts,
    extract_pack,
    read_pack_zip,
    run_verifier,
)
from tests.models_registry.metrics.scenario import ModelTeam, comparison_gate
from tests.support.plots import build_png, store_plot


@pytest.mark.django_db(transaction=True)
def test_pack_has_the_scores_and_plots_of_the_decision(anna, pack_builder, tmp_path, settings):
    settings.MODELS_SYNC_SECONDS = 0
    team = ModelTeam(anna, comparison_gate())
    for shade, accuracy in enumerate((0.9, 0.92)):
        version = team.train(accuracy)
        reviewed = store_plot(version, shade=shade)
        request = team.ship(team.submit(version))
    store_plot(version, shade=2)
    ModelPlot.objects.filter(pk=store_plot(version, "lost 🙂.png").pk).update(sha256="0" * 64)
    team.evaluate(version, 0.99)
    team.poll()
    scope = {"change_requests": (request.number,)}

    [model] = load_opening_models(PackScope(**scope), None, timezone.now())
    [row] = model.summary.panel.headline
    assert (row.champion, row.challenger) == ("0.9", "0.92")
    assert not load_opening_models(PackScope(project="other", **scope), None, timezone.now())
    for fields in (scope, {"model": "credit"}):
        pack = pack_builder.pack(team.admin, project="orders", **fields)
        folder = extract_pack(read_pack_zip(pack), tmp_path / f"pack-{pack.pk}")
        assert (folder / "plots" / reviewed.file_name).read_bytes() == build_png(1)
        assert b"Confusion matrix of credit 2" in (folder / "report.pdf").read_bytes()
        assert reviewed.sha256 in (folder / f"samples/{request.label}/events.jsonl").read_text()
        assert pack.omitted_attachments == {"missing": 1}
        assert run_verifier(folder, "--log-key", pack_builder.vkey)[0] == verifier.VERIFIED
        assert_released_verifier_accepts(folder)


def test_opening_after_a_rollback_names_each_dataset_and_no_champion(db, anna, settings):
    settings.MODELS_SYNC_SECONDS = 0
    team = ModelTeam(anna, comparison_gate())
    first = team.ship(team.submit(team.train(0.9)))
    team.ship(team.submit(team.train(0.95, ("march", "33333333"))))
    rollback = team.ship(team.roll_back(first, by=team.ben))
    [model] = load_opening_models(
        PackScope(change_requests=(rollback.number,)), None, timezone.now()
    )
    opening = ReportOpening(archive=None)
    opening.add_model(model)
    _, facts, scores = opening.blocks
    facts = dict(facts["facts"])
    assert (facts["Previous"], facts["Current owner"]) == ("credit 2", "Unassigned")
    assert facts["Approved by"] == ", ".join(
        f"{row.approvals.get().person.display_name} in {row.label}" for row in (first, rollback)
    )
    assert facts["Current risk tier"]
    assert scores["rows"][0][1:3] == ["0.95 on march (33333333)", "0.9 on holdout (11111111)"]
    assert "hampion" not in str(opening.blocks)
