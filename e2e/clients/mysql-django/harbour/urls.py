"""The admin site, with the application's models."""

# Django is not installed where types are checked.
# mypy: disable-error-code="import-not-found"

from django.contrib import admin
from django.urls import path

from .models import Port, Ship

admin.site.register(Port)
admin.site.register(
    Ship,
    list_display=("name", "crew", "price"),
    list_filter=("is_afloat", "port"),
    search_fields=("name", "port__name"),
    date_hierarchy="launched",
)
urlpatterns = [path("admin/", admin.site.urls)]
