"""A seed generates a table whose indexes compete with each other, as those of applications do."""

from dataclasses import replace
from random import Random

from .tables import Column, ForeignKey, Index, Key, Protocol, Spread, Table, Type

SCHEMA = "generated"
# Each name has a spread, and the types from which a seed chooses.
COLUMNS = {
    "org": (Spread.TENANT, (Type.NUMBER, Type.NUMBER, Type.TEXT)),
    "lang": (Spread.TENANT, (Type.NUMBER, Type.TEXT)),
    "visible": (Spread.FLAG, (Type.NUMBER,)),
    "state": (Spread.FLAG, (Type.NUMBER, Type.TEXT)),
    "id": (Spread.SERIAL, (Type.NUMBER,)),
    "created": (Spread.SERIAL, (Type.NUMBER, Type.MOMENT)),
    "slug": (Spread.UNIQUE, (Type.TEXT,)),
    "thread": (Spread.GROUPED, (Type.NUMBER,)),
    "author": (Spread.GROUPED, (Type.NUMBER, Type.TEXT)),
}
PRIMARY_KEYS = ("id", "id", "id", "slug", "org id", "org id", "org slug", "thread id", "org lang slug", "org thread id")
UNIQUE_KEYS = ("slug", "org slug", "lang slug", "slug lang", "author slug", "org thread created")
PLAIN_KEYS = (
    *("org", "lang", "visible", "state", "created", "thread", "author", "slug"),
    *("org created", "org thread", "org author", "org lang", "org state created", "lang author"),
    *("thread created", "thread visible", "author created", "visible created", "state author", "state visible thread"),
)
COLLATIONS = {
    Protocol.HRANA: ("BINARY", "BINARY", "NOCASE"),
    Protocol.MYSQL: ("utf8mb4_general_ci", "utf8mb4_unicode_ci", "utf8mb4_bin"),
}


def generated_table(protocol: Protocol, seed: int) -> Table:
    random = Random(f"{protocol} {seed}")
    primary = Index(Key.PRIMARY, tuple(random.choice(PRIMARY_KEYS).split()))
    indexes = {primary.columns: primary}
    wanted = [
        (random.choice((Key.CONSTRAINT, Key.UNIQUE)), it) for it in random.sample(UNIQUE_KEYS, random.randint(0, 1))
    ]
    wanted += [(Key.PLAIN, it) for it in random.sample(PLAIN_KEYS, random.randint(1, 4))]
    for key, words in wanted:
        names = tuple(words.split())
        suffixes = ("",) * (len(names) - 1) + (" DESC" if key == Key.PLAIN and random.random() < 0.15 else "",)
        indexes.setdefault(names, Index(key, names, suffixes))
    columns = [_column(protocol, name, random) for name in COLUMNS if any(name in it for it in indexes)]
    columns = [replace(it, is_nullable=False) if it.name in primary.columns else it for it in columns]
    if protocol == Protocol.MYSQL and primary.columns == ("id",):
        columns = [replace(it, is_automatic=it.name == "id") for it in columns]
    has_rowid = protocol == Protocol.MYSQL or random.random() < 0.7
    name = f"seed {seed}"
    table = Table(protocol, SCHEMA, name, tuple(columns), 2, tuple(indexes.values()), has_rowid=has_rowid)
    return replace(table, foreign_keys=_foreign_keys(table, random))


def _column(protocol: Protocol, name: str, random: Random) -> Column:
    spread, types = COLUMNS[name]
    column = Column(name, "INTEGER", random.choice(types), spread, is_nullable=random.random() < 0.3)
    if column.type == Type.MOMENT:
        return replace(column, declaration="DATETIME")
    if column.type == Type.NUMBER:
        return replace(column, declaration=random.choice(("INTEGER", "INTEGER", "BIGINT")))
    collation = random.choice(COLLATIONS[protocol])
    declaration = "VARCHAR(40)" if collation == "BINARY" else f"VARCHAR(40) COLLATE {collation}"
    return replace(column, declaration=declaration, ignores_case=collation.endswith(("NOCASE", "_ci")))


def _foreign_keys(table: Table, random: Random) -> tuple[ForeignKey, ...]:
    """Returns at most one key. It consists of the first columns of an index, up to one that groups rows."""
    prefixes = [
        index.columns[: at + 1]
        for index in table.indexes
        for at, name in enumerate(index.columns)
        if table.column(name).spread == Spread.GROUPED
    ]
    if not prefixes:
        return ()
    names = random.choice(prefixes)
    actions = ["CASCADE", "CASCADE", "RESTRICT", "NO ACTION"]
    if all(table.column(it).is_nullable for it in names):
        actions += ["SET NULL"] * 3
    return (ForeignKey("parent1", names, random.choice(actions), random.choice(actions)),)
