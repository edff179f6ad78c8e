"""URLs of the releases app's pages."""

from django.urls import URLPattern, URLResolver, path, register_converter

from releases.views import (
    artifacts,
    baselines,
    calendar,
    calendar_feeds,
    card_editing,
    card_list,
    cards,
    change_requests,
    deploy_model,
    evidence_kinds,
    new_policy,
    periods,
    plots,
    policies,
    policy_editor,
    policy_list,
    policy_rollout,
    quarantines,
    registries,
    releases,
    replays,
    signers,
    validations,
    waivers,
)
from releases.views.converters import ReleaseVersionConverter

register_converter(ReleaseVersionConverter, "release_version")

app_name = "releases"

PROJECT_PATH = "projects/<slug:slug>/"
POLICY_PATH = "policies/<slug:name>/"
POLICY_VERSION_PATH = f"{POLICY_PATH}versions/<int:number>/"
MODEL_CARD_PATH = "artifact-versions/<int:pk>/card/"
RELEASE_PATH = f"{PROJECT_PATH}releases/<release_version:version>/"

release_patterns: list[URLPattern | URLResolver] = [
    path(f"{PROJECT_PATH}releases/", releases.ReleasesPage.as_view(), name="releases"),
    path(f"{PROJECT_PATH}new-release/", releases.NewRelease.as_view(), name="new-release"),
    path(RELEASE_PATH, releases.ReleasePage.as_view(), name="release"),
    path(f"{RELEASE_PATH}bar/", quarantines.QuarantineReleasePage.as_view(), name="bar-release"),
    path(
        f"{RELEASE_PATH}evidence/",
        artifacts.AddEvidenceToRelease.as_view(),
        name="add-evidence-to-release",
    ),
]

artifact_patterns: list[URLPattern | URLResolver] = [
    path(f"{PROJECT_PATH}artifacts/", artifacts.ArtifactsPage.as_view(), name="artifacts"),
    path(
        "artifact-versions/<int:pk>/",
        artifacts.ArtifactVersionPage.as_view(),
        name="artifact-version",
    ),
    path(
        "artifact-versions/<int:pk>/bar/",
        quarantines.QuarantineVersionPage.as_view(),
        name="bar-version",
    ),
    path(
        "artifact-versions/<int:pk>/authors/",
        artifacts.AddAuthors.as_view(),
        name="add-authors",
    ),
    path(
        "artifact-versions/<int:pk>/authors/confirm/",
        artifacts.ConfirmAuthor.as_view(),
        name="confirm-author",
    ),
    path(
        "artifact-versions/<int:pk>/evidence/",
        artifacts.AddEvidenceToVersion.as_view(),
        name="add-evidence",
    ),
    path(
        "artifact-versions/<int:pk>/reports/",
        artifacts.AddMixedReportsToVersion.as_view(),
        name="add-reports",
    ),
    path(
        f"{RELEASE_PATH}reports/",
        artifacts.AddMixedReportsToRelease.as_view(),
        name="add-reports-to-release",
    ),
    path(
        "artifact-versions/<int:pk>/attachments/",
        registries.ImportAttachments.as_view(),
        name="import-attachments",
    ),
    path(f"{PROJECT_PATH}oci-registries/", registries.RegistriesPage.as_view(), name="registries"),
    path(
        f"{PROJECT_PATH}oci-registries/<int:pk>/remove/",
        registries.RemoveRegistry.as_view(),
        name="remove-registry",
    ),
    path(f"{PROJECT_PATH}trusted-signers/", signers.SignersPage.as_view(), name="signers"),
    path(
        f"{PROJECT_PATH}trusted-signers/add/",
        signers.AddTrustedSigner.as_view(),
        name="trust-signer",
    ),
    path(
        f"{PROJECT_PATH}trusted-signers/<int:pk>/remove/",
        signers.RemoveTrustedSigner.as_view(),
        name="stop-trusting",
    ),
    path("evidence/<int:pk>/raw/", artifacts.DownloadEvidence.as_view(), name="evidence-raw"),
    path(
        "model-inventory/<int:pk>/validate/",
        validations.RecordValidation.as_view(),
        name="validate",
    ),
    path(
        "model-inventory/<int:pk>/raise-finding/",
        validations.RaiseFinding.as_view(),
        name="raise-finding",
    ),
    path(
        "findings/<int:pk>/resolve/",
        validations.ResolveValidatorFinding.as_view(),
        name="resolve-finding",
    ),
    path(
        "conditions/<int:pk>/close/", validations.CloseCondition.as_view(), name="close-condition"
    ),
    path(
        "validation-documents/<int:pk>/",
        validations.DownloadValidationDocument.as_view(),
        name="validation-document",
    ),
]

change_request_patterns: list[URLPattern | URLResolver] = [
    path(
        f"{PROJECT_PATH}change-requests/",
        change_requests.ChangeRequestsPage.as_view(),
        name="change-requests",
    ),
    path(
        f"{PROJECT_PATH}change-requests/new/",
        change_requests.NewChangeRequest.as_view(),
        name="new-change-request",
    ),
    path(
        "model-versions/<int:pk>/deploy/",
        deploy_model.DeployModelVersion.as_view(),
        name="deploy-model",
    ),
]

waiver_patterns: list[URLPattern | URLResolver] = [
    path("waivers/", waivers.WaiversPage.as_view(), name="waivers"),
    path("waivers/<int:pk>/", waivers.WaiverPage.as_view(), name="waiver"),
    path("waivers/<int:pk>/confirm/", waivers.ConfirmWaiver.as_view(), name="confirm-waiver"),
    path("waivers/<int:pk>/end/", waivers.RevokeWaiver.as_view(), name="end-waiver"),
]

policy_patterns: list[URLPattern | URLResolver] = [
    path("evidence-kinds/", evidence_kinds.EvidenceKindsPage.as_view(), name="kinds"),
    path("evidence-kinds/-/new/", evidence_kinds.EditEvidenceKind.as_view(), name="new-kind"),
    path(
        "evidence-kinds/<slug:name>/", evidence_kinds.EditEvidenceKind.as_view(), name="edit-kind"
    ),
    path(
        f"{PROJECT_PATH}environments/<slug:name>/policy/",
        policies.ChoosePolicy.as_view(),
        name="choose-policy",
    ),
    path("baseline-policies/", baselines.BaselinesPage.as_view(), name="baselines"),
    path("baseline-policies/-/edit/", baselines.EditBaseline.as_view(), name="baseline-edit"),
    path(
        "baseline-policies/<slug:name>/remove/",
        baselines.RemoveBaseline.as_view(),
        name="baseline-remove",
    ),
    path("policies/", policy_list.PoliciesPage.as_view(), name="policies"),
    path("policies/-/new/", new_policy.NewPolicyPage.as_view(), name="new-policy"),
    path(POLICY_PATH, policies.PolicyPage.as_view(), name="policy"),
    path(f"{POLICY_PATH}edit/", policy_editor.EditPolicyPage.as_view(), name="edit-policy"),
    path(f"{POLICY_PATH}compare/", policies.ComparePolicyPage.as_view(), name="compare-policy"),
    path(POLICY_VERSION_PATH, policies.PolicyVersionPage.as_view(), name="policy-version"),
    path(f"{POLICY_VERSION_PATH}replay/", replays.PolicyReplayPage.as_view(), name="replay-policy"),
    path(f"{POLICY_VERSION_PATH}publish/", policies.PublishPolicy.as_view(), name="publish-policy"),
    path(
        f"{POLICY_VERSION_PATH}activate/", policies.ActivatePolicy.as_view(), name="activate-policy"
    ),
    path(
        f"{POLICY_VERSION_PATH}replace/",
        policy_rollout.ReplaceOlderVersions.as_view(),
        name="replace-policy",
    ),
]

card_patterns: list[URLPattern | URLResolver] = [
    path("model-plots/<int:pk>/", plots.PlotImage.as_view(), name="model-plot"),
    path("model-cards/", card_list.ModelCardsPage.as_view(), name="cards"),
    path(MODEL_CARD_PATH, cards.ModelCardPage.as_view(), name="card"),
    path(f"{MODEL_CARD_PATH}edit/", card_editing.EditModelCard.as_view(), name="edit-card"),
    path(f"{MODEL_CARD_PATH}import/", card_editing.ImportModelCard.as_view(), name="import-card"),
    path(f"{MODEL_CARD_PATH}review/", cards.ReviewModelCard.as_view(), name="review-card"),
    path(f"{MODEL_CARD_PATH}compare/", cards.CompareModelCard.as_view(), name="compare-card"),
    path(
        f"{MODEL_CARD_PATH}export.cdx.json",
        cards.ExportModelCard.as_view(),
        {"form": "cdx"},
        name="card-cdx",
    ),
    path(
        f"{MODEL_CARD_PATH}export.md",
        cards.ExportModelCard.as_view(),
        {"form": "md"},
        name="card-md",
    ),
]

calendar_patterns: list[URLPattern | URLResolver] = [
    path("calendar/", calendar.CalendarPage.as_view(), name="calendar"),
    path("calendar/new-freeze/", periods.NewFreezePage.as_view(), name="new-freeze"),
    path("calendar/new-window/", periods.NewChangeWindowPage.as_view(), name="new-window"),
    path("calendar/import/", calendar_feeds.ImportFreezes.as_view(), name="import-freezes"),
    path("calendar/address/", calendar_feeds.CalendarFeedPage.as_view(), name="calendar-address"),
    path(
        "calendar/address/new/",
        calendar_feeds.CreateCalendarFeed.as_view(),
        name="make-calendar-address",
    ),
    path(
        "calendar/address/revoke/",
        calendar_feeds.RevokeCalendarFeed.as_view(),
        name="revoke-calendar-address",
    ),
    path("calendar/<int:pk>/", periods.CalendarPeriodPage.as_view(), name="period"),
    path("calendar/<int:pk>/edit/", periods.EditCalendarPeriodPage.as_view(), name="change-period"),
    path("calendar/<int:pk>/lift/", periods.RemoveCalendarPeriod.as_view(), name="lift-period"),
    path("calendar/<str:secret>.ics", calendar_feeds.serve_calendar_feed, name="calendar-file"),
]

urlpatterns: list[URLPattern | URLResolver] = [
    *calendar_patterns,
    *release_patterns,
    *artifact_patterns,
    *card_patterns,
    *change_request_patterns,
    *waiver_patterns,
    *policy_patterns,
]
