"""Models with the field types and constraints that applications commonly have."""

# Django is not installed where types are checked.
# mypy: disable-error-code="import-not-found,misc"

from django.db import models


class Port(models.Model):
    name = models.CharField(max_length=40, unique=True)
    flagship = models.ForeignKey("Ship", null=True, blank=True, on_delete=models.SET_NULL, related_name="+")


class Ship(models.Model):
    name = models.CharField(max_length=40, db_index=True)
    port = models.ForeignKey(Port, on_delete=models.CASCADE, related_name="ships")
    calls_at = models.ManyToManyField(Port, blank=True, related_name="visitors")
    crew = models.PositiveIntegerField(default=0)
    price = models.DecimalField(max_digits=10, decimal_places=2)
    launched = models.DateTimeField(auto_now_add=True)
    is_afloat = models.BooleanField(default=True)
    papers = models.JSONField(default=dict, blank=True)
    notes = models.TextField(blank=True)

    class Meta:
        constraints = (
            models.CheckConstraint(condition=models.Q(price__gt=0), name="price_is_positive"),
            models.UniqueConstraint(fields=("port", "name"), name="one_name_in_a_port"),
        )
