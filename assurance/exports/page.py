"""The download view for the filtered audit log."""

from http import HTTPStatus

from django.contrib.auth.decorators import login_required
from django.http import Http404, HttpRequest, HttpResponse, StreamingHttpResponse
from django.http.response import HttpResponseBase
from django.views.decorators.http import require_POST

from assurance.exports.filtered_log import export_filtered_events
from assurance.exports.formats import EXPORT_FORMATS
from assurance.log.forms import EventFilter
from catalog.access.audit_log_readers import get_audit_scope


@require_POST
@login_required
def export(request: HttpRequest) -> HttpResponseBase:
    """``/audit/export/?<filter>``: stream the matching events. The export is audited."""
    reach = get_audit_scope(request.user)
    file_format = EXPORT_FORMATS.get(request.POST.get("format", ""))
    if not (reach.is_global or reach.projects):
        raise Http404
    form = EventFilter(reach, request.GET)
    if file_format is None or not form.is_valid():
        message = "Invalid filter or format. Start the export from the audit log page."
        return HttpResponse(
            message,
            content_type="text/plain; charset=utf-8",
            status=HTTPStatus.UNPROCESSABLE_ENTITY,
        )
    download = export_filtered_events(form.cleaned_data, reach, file_format, by=request.user)
    return StreamingHttpResponse(
        iter(download),
        content_type=file_format.content_type,
        headers={
            "Content-Disposition": f'attachment; filename="{download.file_name}"',
            "Cache-Control": "no-store",
            "X-Accel-Buffering": "no",
        },
    )
