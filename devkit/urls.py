"""The Gatehouse URLs plus the demo mailbox."""

from django.urls import path

from devkit.mailbox.views import MailboxPage
from portal.urls import handler500 as handler500
from portal.urls import urlpatterns as gatehouse_urlpatterns

urlpatterns = [path("mailbox/", MailboxPage.as_view(), name="mailbox"), *gatehouse_urlpatterns]
