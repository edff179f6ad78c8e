"""API routes for release trains, under /api/v1/."""

from django.urls import path

from deployments.trains.api import templates, trains

urlpatterns = [
    path("release-trains/", trains.TrainViewSet.as_route("list", "create")),
    path("release-trains/<int:pk>/", trains.TrainViewSet.as_route("retrieve")),
    path("release-trains/<int:pk>/approve/", trains.TrainViewSet.as_route("approve")),
    path("release-trains/<int:pk>/pause/", trains.TrainViewSet.as_route("pause")),
    path("release-trains/<int:pk>/resume/", trains.TrainViewSet.as_route("resume")),
    path("release-trains/<int:pk>/reschedule/", trains.TrainViewSet.as_route("reschedule")),
    path("release-trains/<int:pk>/cancel/", trains.TrainViewSet.as_route("cancel")),
    path("release-trains/<int:pk>/rollback/", trains.TrainViewSet.as_route("rollback")),
    path("release-trains/<int:pk>/skip/", trains.TrainViewSet.as_route("skip")),
    path("release-trains/<int:pk>/retry/", trains.TrainViewSet.as_route("retry")),
    path("release-trains/<int:pk>/start/", trains.TrainViewSet.as_route("start")),
    path(
        "release-trains/<int:pk>/save-template/", templates.TrainTemplateViewSet.as_route("create")
    ),
    path("release-train-templates/", templates.TrainTemplateViewSet.as_route("list")),
    path(
        "release-train-templates/<int:pk>/",
        templates.TrainTemplateViewSet.as_route("retrieve", "destroy"),
    ),
    path(
        "release-train-templates/<int:pk>/start/", templates.TrainTemplateViewSet.as_route("start")
    ),
]
