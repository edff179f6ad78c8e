"""Erase a user's personal data in this app: their name and the text they entered."""

from collections.abc import Iterable
from typing import Any

from django.db.models import Model, Q

from audit.privacy.erasers import ErasureResult
from audit.reading.descriptions import ERASED_PLACEHOLDER
from catalog.erasure import get_author_names, pseudonymize_commits
from catalog.models import Bar, User
from models_registry.models import Finding
from releases.gates.layout import LAYOUT_PARAM
from releases.models import (
    Approval,
    CardReview,
    CardRevision,
    ChangeRequest,
    Comment,
    Condition,
    GateResult,
    Lock,
    Override,
    Period,
    Review,
    Validation,
    Waiver,
    WaiverRequest,
)
from releases.records.erasure import erase_in_records
from releases.validation.findings import VALIDATOR_FINDING
from releases.workflow.reason_erasure import erase_in_reasons, get_mentioned_names, replace_name


def erase(person: User) -> ErasureResult:
    """Erase names and free text. Approvals and change requests remain, under the pseudonym."""
    requests = ChangeRequest.objects.filter(requested_by=person).exclude(reason=ERASED_PLACEHOLDER)
    approvals = Approval.objects.filter(person=person)
    comments = approvals.exclude(comment="").count()
    approvals.exclude(comment="").update(comment=ERASED_PLACEHOLDER)
    counts = {
        "reasons": requests.update(reason=ERASED_PLACEHOLDER),
        "comments": comments,
        "names under signatures": approvals.update(person_name=ERASED_PLACEHOLDER),
        "texts about model cards": _erase_in_model_cards(person),
        "reasons of bars": _erase_in_quarantines(person),
        "texts about waivers": _erase_in_waivers(person),
        "comments on requests": Comment.objects.filter(written_by=person)
        .exclude(text=ERASED_PLACEHOLDER)
        .update(text=ERASED_PLACEHOLDER),
        "notes of reviews": Review.objects.filter(reviewed_by=person)
        .exclude(notes__in=["", ERASED_PLACEHOLDER])
        .update(notes=ERASED_PLACEHOLDER),
        "reasons in the calendar": _erase_in_calendar(person),
        "texts about validations and conditions": _erase_in_validations(person),
        "mentions": _erase_in_rules(person)
        + _erase_in_values_sources(person)
        + _erase_in_gates(person)
        + erase_in_reasons(person)
        + erase_in_records(person)
        + _erase_in_unknown_authors(person),
    }
    return ErasureResult(counts)


def _erase_in_quarantines(person: User) -> int:
    """Erase the reasons for adding and removing quarantines. The quarantines remain."""
    added = Bar.objects.filter(barred_by=person).exclude(reason=ERASED_PLACEHOLDER)
    removed = Bar.objects.filter(lifted_by=person).exclude(why_lifted__in=["", ERASED_PLACEHOLDER])
    return added.update(reason=ERASED_PLACEHOLDER) + removed.update(why_lifted=ERASED_PLACEHOLDER)


def _erase_in_waivers(person: User) -> int:
    """Erase the reasons for requesting, granting, declining and revoking waivers."""
    granted = Waiver.objects.filter(waived_by=person).exclude(reason=ERASED_PLACEHOLDER)
    controls = Waiver.objects.filter(waived_by=person).exclude(
        compensating_control__in=["", ERASED_PLACEHOLDER]
    )
    ended = Waiver.objects.filter(ended_by=person).exclude(why_ended__in=["", ERASED_PLACEHOLDER])
    requested = WaiverRequest.objects.filter(requested_by=person).exclude(reason=ERASED_PLACEHOLDER)
    declined = WaiverRequest.objects.filter(decided_by=person).exclude(
        comment__in=["", ERASED_PLACEHOLDER]
    )
    return (
        requested.update(reason=ERASED_PLACEHOLDER)
        + declined.update(comment=ERASED_PLACEHOLDER)
        + controls.update(compensating_control=ERASED_PLACEHOLDER)
        + granted.update(reason=ERASED_PLACEHOLDER)
        + ended.update(why_ended=ERASED_PLACEHOLDER)
    )


def _erase_in_calendar(person: User) -> int:
    """Erase the reasons for freezes, change windows, locks and overrides. The records remain."""
    texts = (
        (Period, "created_by", "reason"),
        (Period, "lifted_by", "why_lifted"),
        (Lock, "locked_by", "reason"),
        (Override, "given_by", "reason"),
    )
    return _erase_texts(person, texts)


def _erase_in_validations(person: User) -> int:
    """Erase the texts of validations, conditions and findings. Open ones stay open."""
    texts = (
        (Validation, "validated_by", "summary"),
        (Condition, "set_by", "text"),
        (Condition, "closed_by", "comment"),
    )
    raised = Finding.objects.filter(kind=VALIDATOR_FINDING, facts__raised_by=person.pseudonym)
    descriptions = raised.exclude(sentence=ERASED_PLACEHOLDER).update(sentence=ERASED_PLACEHOLDER)
    return descriptions + _erase_texts(person, texts)


def _erase_texts(person: User, texts: Iterable[tuple[type[Model], str, str]]) -> int:
    return sum(
        model._default_manager.filter(**{by: person})
        .exclude(**{f"{text}__in": ["", ERASED_PLACEHOLDER]})
        .update(**{text: ERASED_PLACEHOLDER})
        for model, by, text in texts
    )


def _erase_in_model_cards(person: User) -> int:
    """Erase revision notes and review comments. Card content describes the model and remains."""
    notes = CardRevision.objects.filter(saved_by=person).exclude(note__in=["", ERASED_PLACEHOLDER])
    reviews = CardReview.objects.filter(reviewed_by=person)
    return (
        notes.update(note=ERASED_PLACEHOLDER)
        + reviews.exclude(comment__in=["", ERASED_PLACEHOLDER]).update(comment=ERASED_PLACEHOLDER)
        + reviews.exclude(reason__in=["", ERASED_PLACEHOLDER]).update(reason=ERASED_PLACEHOLDER)
    )


def _erase_in_values_sources(person: User) -> int:
    names, count = get_author_names(person), 0
    requests = ChangeRequest.objects.filter(values_source__isnull=False)
    for number, source in requests.values_list("number", "values_source").iterator():
        erased = source and source | {
            "commits": pseudonymize_commits(source["commits"], person, names)
        }
        if erased != source:
            count += requests.filter(pk=number).update(values_source=erased)
    return count


def _erase_in_rules(person: User) -> int:
    """Erase the user from the stored lists of eligible and actual approvers."""
    mentioned = 0
    condition = Q()
    for key in ("eligible", "signed_by", "excluded", "unreviewed_authors"):
        condition |= Q(rules__contains=[{key: [{"username": person.username}]}])
    for change_request in ChangeRequest.objects.filter(condition):
        rules = _pseudonymize(change_request.rules, person)
        ChangeRequest.objects.filter(pk=change_request.pk).update(rules=rules)
        mentioned += 1
    return mentioned


def _erase_in_unknown_authors(person: User) -> int:
    """Erase identities that were linked to the person after a request had recorded them as unknown."""
    names, count = get_author_names(person), 0
    requests = ChangeRequest.objects.filter(unknown_authors__contains=[{}])
    for number, authors in requests.values_list("number", "unknown_authors").iterator():
        erased = [
            {"login": person.pseudonym} if names & {*row.values()} else row for row in authors or ()
        ]
        if erased != authors:
            count += ChangeRequest.objects.filter(pk=number).update(unknown_authors=erased)
    return count


def _pseudonymize(document: Any, person: User) -> Any:
    if isinstance(document, dict):
        if document.get("username") == person.username:
            return document | {"username": person.pseudonym, "name": person.pseudonym}
        return {key: _pseudonymize(value, person) for key, value in document.items()}
    if isinstance(document, list):
        return [_pseudonymize(value, person) for value in document]
    return document


def _erase_in_gates(person: User) -> int:
    """Erase full names and emails in gate messages."""
    mentioned = 0
    for name in get_mentioned_names(person):
        for field in ("detail", "satisfied_by"):
            for result in GateResult.objects.filter(**{f"{field}__icontains": name}):
                text = replace_name(getattr(result, field), name, person)
                if text != getattr(result, field):
                    # The layout repeats the message, which pages show in its place.
                    params = result.params and result.params | {LAYOUT_PARAM: None}
                    mentioned += GateResult.objects.filter(pk=result.pk).update(
                        params=params, **{field: text}
                    )
        requests = ChangeRequest.objects.filter(report_only=True, would_block__icontains=name)
        for number, blockers in requests.values_list("number", "would_block"):
            for blocker in blockers:
                blocker["message"] = replace_name(blocker["message"], name, person)
            mentioned += ChangeRequest.objects.filter(pk=number).update(would_block=blockers)
    return mentioned
