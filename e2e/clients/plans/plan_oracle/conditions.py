"""Conditions that follow the indexes of a table, with values near those of its rows."""

from dataclasses import dataclass
from random import Random

from .tables import COLLATIONS, Row, Table, Value, literal, variant


@dataclass
class Source:
    table: Table
    alias: str
    # Most conditions on the source hold for this row, so that they seldom exclude each other.
    row: Row


class Conditions:
    """Writes the conditions of one statement. A parameter stands in them as its number between two NULs."""

    def __init__(self, random: Random, tables: list[Table], is_mysql: bool) -> None:
        self.random, self.tables, self.is_mysql = random, tables, is_mysql
        self.bound_share = 0 if is_mysql else random.choice([0, 0.5, 1])
        self.values: list[Value] = []
        self.aliases = 0

    def chance(self, share: float) -> bool:
        return self.random.random() < share

    def pick(self, *texts: str) -> str:
        return self.random.choice(texts)

    def source(self) -> Source:
        self.aliases += 1
        table = self.random.choice(self.tables)
        return Source(table, f"s{self.aliases}", self.random.choice(table.rows))

    def any_column(self, source: Source) -> str:
        return f"{source.alias}.{self.random.choice(source.table.columns)}"

    def constant(self, value: Value) -> str:
        if not self.chance(self.bound_share):
            return literal(value)
        self.values.append(value)
        return f"\0{len(self.values)}\0"

    def value(self, source: Source, column: str, row: Row, may_cast: bool = True, may_collate: bool = True) -> str:
        value = row[source.table.columns.index(column)]
        text = self.constant(None if self.chance(0.02) else variant(self.random, value) if self.chance(0.15) else value)
        if self.is_mysql or self.chance(0.96):
            return text
        cast = f"CAST({text} AS {self.pick('TEXT', 'INTEGER', 'REAL')})" if may_cast else text
        collated = f"{text} COLLATE {self.pick(*COLLATIONS)}" if may_collate else text
        return self.pick(collated, cast, f"(SELECT {text})")

    def search(self, source: Source, depth: int = 0) -> str:
        """Confines the first columns of an index, mostly so that some row is found."""
        key, row = self.random.choice(source.table.keys), source.row
        length = self.random.randint(1, len(key))
        terms = []
        for at, column in enumerate(key[:length]):
            if at + 1 < length and self.chance(0.7):
                terms.append(f"{source.alias}.{column} = {self.value(source, column, row)}")
            else:
                terms.append(self.term(source, key[at:], row, depth))
        if self.chance(0.25):
            terms.append(self.term(source, self.random.sample(source.table.columns, 2), row, depth))
        self.random.shuffle(terms)
        return " AND ".join(terms)

    def term(self, source: Source, key: list[str], row: Row, depth: int) -> str:
        name, key = f"{source.alias}.{key[0]}", key[: self.random.choice([1, 1, 2, 3])]
        names = [f"{source.alias}.{it}" for it in key]
        rows = [row, *self.random.choices(source.table.rows, k=self.random.randint(0, 4)), row]
        kinds = ["equal", "range", "list", "list", "list", "alternatives", "pattern", "null"]
        match self.pick(*kinds, *(["subquery", "subquery", "or", "correlated"] if depth < 1 else [])):
            case "equal":
                sign = self.pick("=", "=", "<=>" if self.is_mysql else "IS")
                sides = [name, self.value(source, key[0], row)]
                if self.chance(0.3):
                    sides = [f"({', '.join(names)})", f"({', '.join(self.value(source, it, row) for it in key)})"]
                return f" {sign} ".join(self.random.sample(sides, 2))
            case "range":
                low, high = (self.value(source, key[0], it) for it in rows[:2])
                sign = self.pick("<", "<=", ">", ">=")
                return self.pick(f"{name} BETWEEN {low} AND {high}", f"{name} {sign} {low}", f"{low} {sign} {name}")
            case "list":
                rows += self.random.choices(source.table.rows, k=36 * self.chance(0.15))
                is_values = not self.is_mysql and self.chance(0.5 if key[1:] else 0.1)
                # Rows form a compound, whose affinity and collation SQLite leaves open: 3.40 and 3.53 differ in them.
                is_plain = not is_values and not key[1:]
                members = [", ".join(self.value(source, c, it, may_cast=False, may_collate=is_plain) for c in key) for it in rows]
                listed = ", ".join(f"({it})" if is_values or key[1:] else it for it in members)
                left = f"({', '.join(names)})" if key[1:] else name
                return f"{left} {'NOT ' * self.chance(0.04)}IN ({'VALUES ' * is_values}{listed})"
            case "alternatives":
                arms = [" AND ".join(f"{source.alias}.{c} = {self.value(source, c, it)}" for c in key) for it in rows]
                for at in range(len(arms) * self.chance(0.4)):
                    listed = ", ".join(self.value(source, key[-1], it) for it in rows[at : at + 3])
                    equal = [f"{source.alias}.{c} = {self.value(source, c, rows[at])}" for c in key[:-1]]
                    arms[at] = self.pick(arms[at], " AND ".join([*equal, f"{names[-1]} IN ({listed})"]))
                return f"({' OR '.join(arms)})"
            case "pattern":
                return self.pattern(name, row[source.table.columns.index(key[0])])
            case "null":
                return self.pick(f"{name} IS NULL", f"{name} IS NOT NULL", f"lower({name}) = 'ab'")
            case "subquery":
                return self.subquery(source, key)
            case "or":
                return f"({self.search(source, 1)} OR {self.search(source, 1)})"
            case _:
                return f"{'NOT ' * self.chance(0.3)}EXISTS (SELECT 1 {self.correlated(self.source(), source)})"

    def pattern(self, name: str, value: Value) -> str:
        text = value.decode() if isinstance(value, bytes) else str(value)
        prefix = text[: self.random.randint(0, 4)]
        if not self.is_mysql and self.chance(0.4):
            return f"{name} GLOB {self.constant(prefix + self.pick('*', '*', '?*', '[0-5]*', ''))}"
        prefix, escape = self.pick(prefix, prefix.swapcase()), self.pick("", "", " ESCAPE '!'")
        prefix = prefix.replace("_", "!_").replace("%", "!%") if escape else prefix
        return f"{name} LIKE {self.constant(prefix + self.pick('%', '%', '_%', '%1', ''))}{escape}"

    def subquery(self, source: Source, key: list[str]) -> str:
        left, inner = ", ".join(f"{source.alias}.{it}" for it in key), self.source()
        if not self.is_mysql and not key[1:] and self.chance(0.25):
            array = self.pick('[1, 2, 2, "2", 3.0, null]', '["ab", "AB", "ab ", "z1", 0, "0"]')
            return f"{left} IN (SELECT value FROM json_each({self.constant(array)}))"
        results = [f"{inner.alias}.{it}" if it in inner.table.columns else self.any_column(inner) for it in key]
        results = ["+" * self.chance(0.1) + it for it in results]
        found = f"SELECT {', '.join(results)} FROM {inner.table.name} {inner.alias} WHERE {self.search(inner, 1)}"
        return f"({left}) IN ({found})" if key[1:] else f"{left} IN ({found})"

    def link(self, source: Source, other: Source) -> str:
        """Joins the first columns of an index to another source, or confines them."""
        terms, key = [], self.random.choice(source.table.keys)
        for column in key[: max(self.random.randint(1, 3), 1 + sum(it in ("org", "flag") for it in key))]:
            if column in ("org", "flag") and self.chance(0.5):
                terms.append(self.term(source, [column], source.row, 1))
                continue
            is_shared = column in other.table.columns and self.chance(0.8)
            sides = [f"{source.alias}.{column}", f"{other.alias}.{column}" if is_shared else self.any_column(other)]
            sign = " IS " if not self.is_mysql and self.chance(0.07) else " = "
            between = f"{sides[0]} BETWEEN {sides[1]} AND {sides[1]}"
            terms.append(between if self.chance(0.07) else sign.join(self.random.sample(sides, 2)))
        return " AND ".join(terms)

    def correlated(self, inner: Source, outer: Source) -> str:
        more = f" AND {self.search(inner, 1)}" if self.chance(0.5) else ""
        return f"FROM {inner.table.name} {inner.alias} WHERE {self.link(inner, outer)}{more}"

    def keyset(self, source: Source) -> tuple[str, str]:
        """Returns the condition and the total order of the page behind some row."""
        key, row = self.random.choice(source.table.keys), source.row
        key = key if "id" in key else [*key, "id"]
        fixed = self.random.randint(0, len(key) - 1) if self.chance(0.3) else 0
        names, values = [f"{source.alias}.{it}" for it in key], [self.value(source, it, row) for it in key]
        terms = [f"{name} = {value}" for name, value in zip(names[:fixed], values, strict=False)]
        names, values = names[fixed:], values[fixed:]
        sign, direction = self.random.choice([(">", ""), (">", ""), ("<", " DESC"), ("<", " DESC"), ("<", "")])
        equal = [f"{name} = {value}" for name, value in zip(names, values, strict=True)]
        beyond = [f"{name} {sign} {value}" for name, value in zip(names, values, strict=True)]
        flat = " OR ".join(" AND ".join([*equal[:at], it]) for at, it in enumerate(beyond))
        nested = beyond[-1]
        for at in reversed(range(len(names) - 1)):
            nested = f"{beyond[at]} OR {equal[at]} AND ({nested})"
        rows = f"({', '.join(names)}) {sign}{self.pick('', '=')} ({', '.join(values)})"
        terms.append(self.pick(rows, rows, f"({flat})", f"({nested})"))
        if self.chance(0.3):
            terms.append(self.term(source, [self.pick(*source.table.columns)], row, 1))
        return " AND ".join(terms), ", ".join(it + direction for it in names)
