"""What a signal asks for: the way back, or another training. Policy decides, and people sign."""

from catalog.errors import DomainError
from catalog.models import ArtifactKind, the_portal
from deployments.rolling_back import pin_of, roll_back
from deployments.running import runs_in
from integrations.signals.models import Reaction, Signal, SignalState
from models_registry.actions.request_retraining import request_retraining
from models_registry.models import RegisteredModel


def react(signal_id: int) -> None:
    """Ask for what the signal's source is set to ask for. A repeated call finds that asked for already."""
    along = Signal.objects.select_related("source", "environment__project")
    signal = along.filter(pk=signal_id, is_due=True, state=SignalState.OPEN).first()
    if signal is None or signal.environment is None:
        return
    try:
        said = _asked(signal)
    except DomainError as refusal:
        said = refusal.sentence
    Signal.objects.filter(pk=signal.pk).update(is_due=False, consequence=said)


def _asked(signal: Signal) -> str:
    environment, reason = signal.environment, f"{signal.source.name} says: {signal.title}"
    assert environment is not None  # noqa: S101 -- looked at before
    artifact = signal.labels.get("gatehouse_artifact", "")
    if signal.source.reaction == Reaction.ROLLBACK:
        pin = pin_of(environment)
        if pin is not None and runs_in(environment.pk).number == pin.change_request_id:
            return f"{pin.change_request.label} went back already: how far else, people decide."
        opened = roll_back(environment, reason=reason, artifact=artifact, by=the_portal())
        return f"{opened.label} asks for the way back."
    runs = runs_in(environment.pk).runs
    wanted = [each.artifact for each in runs if each.kind == ArtifactKind.MODEL]
    models = RegisteredModel.objects.filter(
        artifact__project=environment.project, artifact__name__in=wanted
    )
    named = models.filter(artifact__name=artifact)
    model = named.first() or (models.first() if models.count() == 1 else None)
    if model is None:
        return "Its labels name no one model that runs there: add gatehouse_artifact."
    request_retraining(model, reason=reason, for_monitor=True, by=the_portal())
    return f"{model.name} is to be trained again."
