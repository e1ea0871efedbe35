"""Spatial columns keep their values and definitions."""

from moving import Compared

POINT = "0101000000" + "00" * 16
SHAPES = {
    "point": "POINT(1 2)",
    "linestring": "LINESTRING(0 0,1 1)",
    "polygon": "POLYGON((0 0,0 1,1 1,0 0))",
    "multipoint": "MULTIPOINT(0 0,1 1)",
    "multilinestring": "MULTILINESTRING((0 0,1 1))",
    "multipolygon": "MULTIPOLYGON(((0 0,0 1,1 1,0 0)))",
    "geometrycollection": "GEOMETRYCOLLECTION(POINT(1 2),LINESTRING(0 0,1 1))",
}


class Geometry(Compared):
    def test_each_type_keeps_its_bytes(self) -> None:
        for kind, shape in SHAPES.items():
            [(value,)] = self.theirs.run(f"SELECT HEX(ST_GeomFromText('{shape}'))")
            self.same(
                f"CREATE TABLE a_{kind} (a {kind} NOT NULL, b GEOMETRY, SPATIAL KEY (a))",
                f"INSERT INTO a_{kind} VALUES (0x{value}, NULL), (0x{value}, UNHEX('{value}'))",
                f"INSERT INTO a_{kind} VALUES ('x', NULL)",
                f"SHOW COLUMNS FROM a_{kind}",
                f"SELECT * FROM a_{kind}",
            )
            self.assertEqual(self.ours.cursor.description[0][1], 255)
            self.refused(f"UPDATE a_{kind} SET b = LEFT(a, LENGTH(a) - 1)", 1416)

    def test_type_and_srid_are_kept_and_enforced(self) -> None:
        self.ours.script(
            "CREATE TABLE places (p POINT SRID 4326 NOT NULL, g GEOMETRY)",
            "CREATE SPATIAL INDEX near ON places (p)",
            f"INSERT INTO places VALUES (0xE6100000{POINT}, 0x00000000{POINT})",
            "ALTER TABLE places FORCE",
        )
        [(_, shown)] = self.ours.run("SHOW CREATE TABLE places")
        self.assertIn("`p` point NOT NULL /*!80003 SRID 4326 */", shown)
        self.assertIn("SPATIAL KEY `near` (`p`)", shown)
        self.refused("UPDATE places SET p = g", 3643)
        self.refused("ALTER TABLE places MODIFY g POLYGON", 1416)
        self.refused("ALTER TABLE places ADD SPATIAL KEY (g)", 1252)
        self.refused("SELECT ST_X(p) FROM places")
