"""A form with Django's CSRF check, and the hosts that a new project allows."""

import sys

from django.conf import settings
from django.core.management import execute_from_command_line
from django.http import HttpResponse, HttpResponseRedirect
from django.middleware.csrf import get_token
from django.urls import path


def form(request):
    if request.method == "POST":
        return HttpResponseRedirect(request.build_absolute_uri(f"/done/{request.POST['name']}"))
    return HttpResponse(
        f'<form method="post"><input type="hidden" name="csrfmiddlewaretoken" value="{get_token(request)}">'
        '<label>Name <input name="name"></label><button>Send</button>'
    )


def done(request, name):
    return HttpResponse(f"Hello, {name}", content_type="text/plain")


urlpatterns = [path("", form), path("done/<name>/", done)]

settings.configure(
    DEBUG=True,
    SECRET_KEY="test",
    ROOT_URLCONF=__name__,
    MIDDLEWARE=["django.middleware.common.CommonMiddleware", "django.middleware.csrf.CsrfViewMiddleware"],
)
execute_from_command_line(sys.argv)
