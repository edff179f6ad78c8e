"""What a browser submits for a form that the user has not changed."""


def get_form_values(form, **changes) -> dict:
    values = {}
    for field in form:
        value = changes.pop(field.name, field.value())
        if value is None and field.widget_type == "select":
            value = next(iter(field.field.widget.choices))[0]
        if value is not None and (value is not False or field.widget_type != "checkbox"):
            values[field.html_name] = value
    assert not changes, f"The form has no fields {list(changes)}"
    return values
