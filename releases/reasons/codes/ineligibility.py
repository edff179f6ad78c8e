"""The codes of the reasons why a user cannot approve."""

from typing import Final

from releases.reasons.reason import Actor, Effect, ReasonCode

_ANOTHER: Final = (Actor.APPROVER, "Another user with the required role must approve it.")


class Ineligibility(ReasonCode):
    """A user has the required role, but cannot approve this request."""

    REQUESTER = (
        "requester",
        "They requested the change, or caused the automatic request.",
        *_ANOTHER,
    )
    RELEASE_CREATOR = "release_creator", "They created the release.", *_ANOTHER
    AUTHOR = (
        "author",
        "They wrote a commit, worked on a pull request, trained or vouched for a model, or declared authors.",
        *_ANOTHER,
    )
    REGISTRAR = "registrar", "They registered a version, or requested its training.", *_ANOTHER
    UPLOADER = "uploader", "They manually uploaded evidence that a gate reads.", *_ANOTHER
    CREDENTIAL_ISSUER = (
        "credential_issuer",
        "They issued an unconfirmed credential that was used for the change.",
        *_ANOTHER,
    )
    BLOCK_LIFTER = "block_lifter", "They lifted a block on content that they worked on.", *_ANOTHER
    DELEGATE = "delegate", "They are a delegate of someone involved.", *_ANOTHER
    PRINCIPAL = (
        "principal",
        "Their delegate requested the change or created the release.",
        *_ANOTHER,
    )
    COUNTED_ONCE = (
        "counted_once",
        "They and a user who has approved count as one person, because of a delegation.",
        *_ANOTHER,
    )

    @property
    def effect(self) -> Effect:
        return Effect.INELIGIBLE
