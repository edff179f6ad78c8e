"""Page routes for manual fixes."""

from django.urls import path

from deployments.manual_fixes import views

_PATH = "projects/<slug:slug>/environments/<slug:name>/manual-fixes/"

app_name = "manual_fixes"
urlpatterns = [
    path(f"{_PATH}new/", views.RecordManualFixPage.as_view(), name="new"),
    path(f"{_PATH}<int:pk>/", views.ManualFixPage.as_view(), name="detail"),
]
