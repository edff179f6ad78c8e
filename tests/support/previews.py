"""Submit forms that show a preview first."""


def confirm(response, **options):
    """Confirm the preview. Any other response is returned unchanged."""
    if "preview" not in (response.context or ()):
        return response
    data = dict(response.context["fields"], confirmed=response.context["preview"].digest)
    return response.client.post(response.request["PATH_INFO"], data, **options)
