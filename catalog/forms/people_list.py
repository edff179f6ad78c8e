"""A form field for a pasted list of people."""

import re
from dataclasses import dataclass, field
from typing import Any, Final

from django import forms
from django.core.validators import EmailValidator

from catalog.accounts.lookup import find_users_by_emails, find_users_by_name
from catalog.forms.address_lines import find_addresses
from catalog.models import User
from common.pasted_lists import IgnoredText, Line, find_columns, read_lines

MAX_PEOPLE: Final = 100
_ADDRESS_HEADING: Final = re.compile(r"(?:work |primary |user )?(?:e ?)?mails?(?: ?add?ress?e?s?)?")
_NAME_HEADING: Final = re.compile(r"(?:user|full|display)? ?names?|users?|members?|people")
_NAME: Final = re.compile(r"[^,;\t|@<>`\"]+")
_MENTION_ID: Final = re.compile(r"<@\w+\|")


@dataclass
class PeopleList:
    """``labels`` has a ``User`` for each account and otherwise the address, with the text beside it."""

    labels: dict[User | str, str] = field(default_factory=dict)
    ignored: list[IgnoredText] = field(default_factory=list)


class PeopleField(forms.CharField):
    """Accepts addresses and usernames, or a list of names without any address."""

    def __init__(self, **options: Any) -> None:
        options.setdefault("widget", forms.Textarea({"rows": 3, "spellcheck": "false"}))
        super().__init__(max_length=20_000, strip=False, **options)

    def clean(self, value: Any) -> PeopleList:
        lines = list(read_lines(super().clean(value)))
        people = PeopleList(ignored=[line.ignore("Comment") for line in lines if line.is_comment])
        lines = [line for line in lines if not line.is_comment]
        addresses = _read_addresses(lines, people)
        if addresses:
            _read_usernames(lines, addresses, people)
        else:
            _read_names(lines, people)
        _check_count(len(people.labels))
        if self.required and not people.labels:
            raise forms.ValidationError("Enter at least one email address or username.")
        people.ignored.sort()
        return people


def _read_addresses(lines: list[Line], people: PeopleList) -> set[Line]:
    """Add the addresses, and return their lines. Below a heading, other address columns do not count."""
    labels: dict[str, str] = {}
    address_lines, heading, columns = set(), list[str](), list[int]()
    for line in lines:
        cells, addresses = line.cells, find_addresses(line.text)
        if not addresses:
            if not columns:
                heading, columns = cells, find_columns(cells, _ADDRESS_HEADING)
            continue
        address_lines.add(line)
        is_row = columns and len(cells) == len(heading)
        own = find_addresses(cells[columns[0]]) if is_row else addresses
        for address, label in addresses.items():
            if address in own:
                labels.setdefault(address, label)
            else:
                reason = f"Not in the column {heading[columns[0]]}"
                people.ignored.append(IgnoredText(line.number, address, reason))
    _check_count(len(labels))
    users = find_users_by_emails(labels)
    for address, label in labels.items():
        if address in users:
            _add_user(people, users[address], address, label)
        else:
            EmailValidator(f"{address.replace('%', '%%')} is not a valid email address.")(address)
            people.labels[address] = label
    return address_lines


def _read_usernames(lines: list[Line], address_lines: set[Line], people: PeopleList) -> None:
    """Add the lines that have only usernames. A full name may be the label of the next line."""
    names = {line: _split_names(line) for line in lines}
    users = User.objects.in_bulk(set().union(*names.values()), field_name="username")
    for line in lines:
        if line in address_lines:
            people.ignored += [
                IgnoredText(line.number, name, "Label. To add this user, use a separate line")
                for name in dict.fromkeys(map(str.strip, re.split(r"[,;\t]", line.text)))
                if name in users and users[name] not in people.labels
            ]
        elif users.keys() >= set(names[line]):
            for name in names[line]:
                _add_user(people, users[name], name)
        else:
            people.ignored.append(line.ignore("Not an address or username"))


def _read_names(lines: list[Line], people: PeopleList) -> None:
    names = {name: line for line in lines for name in _split_names(line)}
    _check_count(len(names))
    users = list(find_users_by_name(*names))
    for name, line in names.items():
        matches = [user for user in users if user.username == name] or [
            user for user in users if name.lower() in _get_names(user)
        ]
        if len(matches) == 1:
            _add_user(people, matches[0], name)
        elif name.endswith(":") or any(
            find_columns([name], title) for title in (_NAME_HEADING, _ADDRESS_HEADING)
        ):
            people.ignored.append(IgnoredText(line.number, name, "Heading"))
        else:
            problem = "Several users are" if matches else "No user is"
            raise forms.ValidationError(f"{problem} named {name}. Enter their email address.")


def _split_names(line: Line) -> list[str]:
    return list(filter(None, map(str.strip, _NAME.findall(_MENTION_ID.sub("@", line.text)))))


def _get_names(user: User) -> set[str]:
    names = (user.username, user.full_name, f"{user.first_name} {user.last_name}")
    return {name.lower() for name in names}


def _add_user(people: PeopleList, user: User, entry: str, label: str = "") -> None:
    if not (user.is_person and user.is_active):
        raise forms.ValidationError(f"{entry} is not an active personal account.")
    people.labels.setdefault(user, f"{label} <{entry}>" if label else entry)


def _check_count(count: int) -> None:
    if count > MAX_PEOPLE:
        raise forms.ValidationError(f"Enter at most {MAX_PEOPLE} people at a time.")
