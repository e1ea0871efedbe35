"""Installs a Django project, uses its admin site and its ORM, reloads its data and changes its schema."""

import io
import json
import os
import sys
import tempfile
import unittest
from decimal import Decimal
from pathlib import Path
from typing import Any

import django
from django.apps import apps
from django.conf import settings
from django.core.management import call_command
from django.db import IntegrityError, connection, migrations, models, transaction
from django.db.migrations.loader import MigrationLoader
from django.db.models import Avg, Count, Exists, F, OuterRef, Sum, Window
from django.db.models.functions import Rank, TruncYear, Upper
from django.test import Client

CONTRIB = ("admin", "auth", "contenttypes", "sessions", "messages", "sites", "flatpages", "redirects")
CONTEXT = (
    "django.template.context_processors.request",
    "django.contrib.auth.context_processors.auth",
    "django.contrib.messages.context_processors.messages",
)
SCRATCH = tempfile.TemporaryDirectory()
sys.path.append(SCRATCH.name)
settings.configure(
    SECRET_KEY="not a secret",
    ALLOWED_HOSTS=["testserver"],
    ROOT_URLCONF="harbour.urls",
    STATIC_URL="/static/",
    SITE_ID=1,
    TIME_ZONE="UTC",
    DEFAULT_AUTO_FIELD="django.db.models.BigAutoField",
    PASSWORD_HASHERS=["django.contrib.auth.hashers.MD5PasswordHasher"],
    INSTALLED_APPS=[*(f"django.contrib.{name}" for name in CONTRIB), "harbour"],
    MIGRATION_MODULES={"harbour": "harbour_migrations"},
    MIDDLEWARE=[
        "django.contrib.sessions.middleware.SessionMiddleware",
        "django.contrib.auth.middleware.AuthenticationMiddleware",
        "django.contrib.messages.middleware.MessageMiddleware",
    ],
    TEMPLATES=[
        {
            "BACKEND": "django.template.backends.django.DjangoTemplates",
            "APP_DIRS": True,
            "OPTIONS": {"context_processors": CONTEXT},
        }
    ],
    DATABASES={
        "default": {
            "ENGINE": "django.db.backends.mysql",
            "NAME": "tidegate",
            "USER": "app",
            "PASSWORD": "secret",
            "HOST": "127.0.0.1",
            "PORT": os.environ["TIDEGATE_MYSQL_PORT"],
        }
    },
)
Path(SCRATCH.name, "harbour_migrations").mkdir()
Path(SCRATCH.name, "harbour_migrations", "__init__.py").touch()
django.setup()
Port, Ship, User = (apps.get_model(name) for name in ("harbour.Port", "harbour.Ship", "auth.User"))
browser = Client()


def manage(*arguments: str) -> str:
    output = io.StringIO()
    call_command(*arguments, stdout=output)
    return output.getvalue()


def names(ships: Any) -> list[str]:
    return sorted(ships.values_list("name", flat=True))


class Steps(unittest.TestCase):
    """They run in the order of their names, and each builds on those before it."""

    def page(self, path: str) -> str:
        response = browser.get(f"/admin/{path}")
        self.assertEqual(response.status_code, 200, path)
        return str(response.content.decode())

    def submit(self, path: str, **fields: object) -> None:
        self.assertEqual(browser.post(f"/admin/{path}", fields).status_code, 302, path)

    def test_01_install(self) -> None:
        manage("makemigrations", "harbour")
        manage("migrate")
        self.assertIn("no issues", manage("check", "--database", "default"))
        self.assertNotIn("[ ]", manage("showmigrations"))

    def test_02_log_in(self) -> None:
        User.objects.create_superuser("admin", password="Long-enough-1")
        self.submit("login/", username="admin", password="Long-enough-1")
        for path in ("", "auth/user/", "auth/user/1/change/", "auth/group/add/", "sites/site/", "redirects/redirect/"):
            self.page(path)

    def test_03_write_in_the_admin_site(self) -> None:
        self.submit("harbour/port/add/", name="Kiel")
        self.submit("harbour/port/add/", name="Århus 🌊")
        ship = {"port": 1, "calls_at": [2], "price": "19.99", "papers": '{"flag": "de"}', "is_afloat": "on"}
        self.submit("harbour/ship/add/", name="Gorch's", crew=3, **ship)
        self.submit("harbour/ship/1/change/", name="Gorch's", crew=80, **ship)
        self.submit("flatpages/flatpage/add/", url="/about/", title="About", sites=[1])
        self.submit("auth/group/add/", name="pilots", permissions=[1, 2])
        self.assertIn("Changed Crew", self.page("harbour/ship/1/history/"))

    def test_04_write_with_the_orm(self) -> None:
        Ship.objects.bulk_create(Ship(name=f"Tug {n}", port_id=2, crew=n, price=n + Decimal("0.10")) for n in (1, 2, 3))
        self.assertEqual(Ship.objects.filter(port_id=2).update(price=F("price") * 2), 3)
        self.assertFalse(Ship.objects.update_or_create(name="Tug 1", defaults={"notes": "100% _ok_"})[1])
        Port.objects.filter(pk=1).update(flagship=1)
        with transaction.atomic():
            ship = Ship.objects.select_for_update().get(name="Tug 3")
            with self.assertRaises(IntegrityError), transaction.atomic():
                Port.objects.create(name="Oslo")
                Port.objects.create(name="KIEL")
            ship.is_afloat = False
            ship.save()
        self.assertEqual((Port.objects.count(), names(Ship.objects.filter(is_afloat=False))), (2, ["Tug 3"]))

    def test_05_constraints_hold(self) -> None:
        for wrong in ({"price": 0}, {"name": "Tug 2"}, {"port_id": 99}):
            with self.assertRaises(IntegrityError, msg=wrong):
                Ship.objects.filter(name="Tug 1").update(**wrong)

    def test_06_search(self) -> None:
        self.assertIn("3 results", self.page("harbour/ship/?q=tug"))
        self.assertIn("1 result", self.page("harbour/ship/?is_afloat__exact=0&o=-2"))
        for lookup, found in (
            ({"name__regex": "^Tug [12]"}, ["Tug 1", "Tug 2"]),
            ({"name__regex": "^tug"}, []),
            ({"name__iregex": "^gorch"}, ["Gorch's"]),
            ({"name__contains": "tug"}, []),
            ({"notes__icontains": "0% _OK"}, ["Tug 1"]),
            ({"papers__flag": "de"}, ["Gorch's"]),
            ({"papers__has_key": "flag"}, ["Gorch's"]),
            ({"calls_at__name__endswith": "🌊"}, ["Gorch's"]),
            ({"price__range": (4, 7), "launched__year__gt": 2000}, ["Tug 2", "Tug 3"]),
        ):
            self.assertEqual(names(Ship.objects.filter(**lookup)), found, lookup)

    def test_07_report(self) -> None:
        totals = Ship.objects.aggregate(Sum("price"), Avg("crew"))
        self.assertEqual(totals, {"price__sum": Decimal("32.59"), "crew__avg": 21.5})
        ports = Port.objects.annotate(n=Count("ships")).filter(Exists(Ship.objects.filter(port=OuterRef("pk"), crew=80)))
        self.assertEqual(list(ports.values_list(Upper("name"), "n")), [("KIEL", 1)])
        ranked = Ship.objects.annotate(rank=Window(Rank(), order_by="-crew")).order_by("name")
        self.assertEqual([ship.rank for ship in ranked], [1, 4, 3, 2])
        years = Ship.objects.values(year=TruncYear("launched")).annotate(n=Count("id"))
        self.assertEqual(sum(year["n"] for year in years), 4)
        self.assertIn("harbour_ship", Ship.objects.filter(name="Tug 1").explain())

    def test_08_dump_flush_and_load(self) -> None:
        fixture, dump = Path(SCRATCH.name, "data.json"), manage("dumpdata", "harbour")
        fixture.write_text(dump)
        manage("flush", "--no-input")
        self.assertEqual(Ship.objects.count(), 0)
        # A port names its flagship before that is loaded. The write makes the transaction begin with checks.
        with transaction.atomic():
            User.objects.create_superuser("admin", password="Long-enough-1")
            self.assertIn("Installed 6 object(s)", manage("loaddata", str(fixture)))
            with self.assertRaises(IntegrityError), transaction.atomic():
                Ship.objects.update(port_id=99)
        # Django cuts times to milliseconds, and prints no fraction once that is zero.
        self.assertEqual(manage("dumpdata", "harbour"), dump.replace(".000Z", "Z"))
        fixture.write_text(json.dumps([{"model": "harbour.port", "pk": 9, "fields": {"name": "x", "flagship": 99}}]))
        with self.assertRaises(IntegrityError):
            manage("loaddata", str(fixture))
        self.assertEqual(Port.objects.count(), 2)

    def test_09_change_the_schema_and_back(self) -> None:
        migration = migrations.Migration("changes", "harbour")
        migration.operations = [
            migrations.AddField("ship", "masts", models.PositiveSmallIntegerField(default=2)),
            migrations.RenameField("ship", "crew", "hands"),
            migrations.AlterField("ship", "hands", models.BigIntegerField(null=True)),
            migrations.AlterField("ship", "name", models.CharField(max_length=80)),
            migrations.RemoveConstraint("ship", "price_is_positive"),
            migrations.AddIndex("ship", models.Index(fields=["price", "-launched"], name="by_price")),
            migrations.RemoveField("port", "flagship"),
            migrations.RenameModel("Ship", "Vessel"),
        ]
        state = MigrationLoader(connection).project_state()
        with connection.schema_editor() as editor:
            vessels = migration.apply(state.clone(), editor).apps.get_model("harbour.Vessel").objects
        self.assertEqual(vessels.filter(masts=2, hands=80).update(hands=-1, price=0), 1)
        self.assertIn("masts = models.PositiveSmallIntegerField()", manage("inspectdb", "harbour_vessel"))
        vessels.filter(hands=-1).update(hands=80, price=1)
        with connection.schema_editor() as editor:
            migration.unapply(state, editor)
        self.test_05_constraints_hold()

    def test_10_delete_and_uninstall(self) -> None:
        self.submit("login/", username="admin", password="Long-enough-1")
        self.submit("harbour/port/2/delete/", post="yes")
        self.assertEqual(names(Ship.objects), ["Gorch's"])
        manage("migrate", "harbour", "zero")
        self.assertNotIn("harbour_ship", connection.introspection.table_names())


if __name__ == "__main__":
    unittest.main()
