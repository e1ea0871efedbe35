"""Reads and writes whose results do not depend on the order in which rows are found."""

import re
from dataclasses import dataclass, replace

from .conditions import Conditions, Source
from .tables import Value

JOINED = [1, 1, 1, 2, 2, 2, 3, 3, 4]


@dataclass(frozen=True)
class Case:
    sql: str
    values: list[Value] | dict[str, Value] | None = None
    is_ordered: bool = False
    # Any of the values that compare as equal can stand for a group or an extreme.
    is_folded: bool = False
    # This query reads the table after a write.
    check: str = ""


class Statement(Conditions):
    """Writes one statement."""

    def case(self) -> Case:
        kinds = [self.read, self.page, self.best, self.summary, self.write, self.lookups, self.totals]
        case = self.random.choices(kinds, [10, 4, 4, 4, 4, 3, 3 if self.is_mysql else 1])[0]()
        # The names of these columns have the number of their table, and need no qualifier unless it occurs twice.
        if self.chance(0.3) and len(named := re.findall(r"\b[tm]\d\b", case.sql)) == len(set(named)):
            case = replace(case, sql=re.sub(r"\bs\d+\.(?=[abc]\d)", "", case.sql))
        used = [self.values[int(it) - 1] for it in re.findall("\0(\\d+)\0", case.sql)]
        if self.chance(0.5):
            return replace(case, sql=re.sub("\0\\d+\0", "?", case.sql), values=used)
        names = {f"p{it}": self.values[int(it) - 1] for it in re.findall("\0(\\d+)\0", case.sql)}
        return replace(case, sql=re.sub("\0(\\d+)\0", r":p\1", case.sql), values=names)

    def named(self, source: Source, keyword: str = "") -> str:
        text = f"{source.table.name} {keyword}{source.alias}"
        if not source.table.indexes or self.chance(0.85 if self.is_mysql else 0.94):
            return text
        index = self.pick(*source.table.indexes)
        if self.is_mysql:
            return f"{text} {self.pick('USE', 'FORCE', 'IGNORE')} INDEX ({index})"
        return f"{text} {self.pick(f'INDEXED BY {index}', f'INDEXED BY {index}', 'NOT INDEXED')}"

    def derived(self, source: Source, common: list[str]) -> str:
        """Returns a table or a query with its columns, which may be added to the WITH clause `common`."""
        if self.chance(0.7 if self.is_mysql else 0.85):
            return self.named(source)
        inner = replace(source, alias=self.source().alias)
        limit = self.pick("", "", f" ORDER BY {inner.alias}.id LIMIT 40")
        query = f"(SELECT {'DISTINCT ' * self.chance(0.2)}* FROM {self.named(inner)} WHERE {self.search(inner, 1)}{limit})"
        if self.chance(0.6):
            return f"{query} {source.alias}"
        common.append(f"w{source.alias} AS {query}")
        return f"w{source.alias} {source.alias}"

    def joined(self, is_wide: bool = False) -> tuple[list[Source], str, str]:
        """Returns the sources of a query, its beginning up to SELECT, and its FROM and WHERE."""
        sources = [self.source() for _ in range(self.random.choice([1, 1, 2, 2, 2, 3] if self.is_mysql else JOINED))]
        common: list[str] = []
        text, terms = self.derived(sources[0], common), [self.search(self.random.choice(sources))]
        if is_wide:
            terms = [f"{sources[0].alias}.id % 7 <> 1"]
        for at, source in enumerate(sources[1:], 1):
            join = self.pick("JOIN", "JOIN", "LEFT JOIN", "LEFT JOIN", "CROSS JOIN")
            text += f" {join} {self.derived(source, common)}"
            link = self.link(source, self.random.choice(sources[:at]))
            if join == "LEFT JOIN" and self.chance(0.2):
                link = f"({link} OR {self.link(source, self.random.choice(sources[:at]))})"
            if at == 1 and self.chance(0.15):
                text += f" USING ({self.pick('id', 'org, id', 'k', 'org, k')})"
            elif join != "LEFT JOIN" and self.chance(0.25):
                terms.append(link)
            else:
                more = f" AND {self.search(self.random.choice(sources[: at + 1]), 1)}" if self.chance(0.35) else ""
                text += f" ON {link}{more}"
            if self.chance(0.25):
                terms.append(self.search(self.random.choice(sources), 1))
        if not self.is_mysql and self.chance(0.06):
            array = self.constant('[1, 2, 2, "3", "ab", "AB", null]')
            text += f" JOIN json_each({array}) j ON {self.any_column(sources[0])} = j.value"
            terms.append(self.pick("j.key < 6", "j.key >= 0"))
        start = f"WITH {', '.join(common)} SELECT" if common else "SELECT"
        return sources, start, f"FROM {text} WHERE {' AND '.join(terms)}"

    def limit(self) -> str:
        offset = f" OFFSET {self.constant(self.random.choice([0, 3, 30]))}" if self.chance(0.3) else ""
        return f"LIMIT {self.constant(self.random.choice([1, 5, 20, 60]))}{offset}"

    def read(self) -> Case:
        sources, start, rest = self.joined()
        results = [f"{it.alias}.id" for it in sources] + [self.any_column(self.random.choice(sources))]
        if self.chance(0.15):
            inner = self.source()
            total = self.pick("count(*)", f"max({inner.alias}.id)")
            results.append(f"(SELECT {total} {self.correlated(inner, sources[-1])}) AS total")
        if not sources[1:] and sources[0].table.has_rowid and re.match(r"FROM t\d(?!.*json_each)", rest):
            results.append(f"{self.pick('rowid', '_rowid_', f'{sources[0].alias}.rowid')} AS place")
        joined = [it for it in sources[1:] if it.table.has_rowid and re.search(rf"JOIN t\d+ {it.alias}\b", rest)]
        if joined and self.chance(0.5):
            results.append(f"{joined[-1].alias}.rowid AS place")
        listed = self.pick(", ".join(results), ", ".join(results), f"{sources[-1].alias}.*", "*")
        if ") j ON" in rest:
            return Case(f"{start} {', '.join(results)}, j.key {rest}")
        if self.chance(0.6):
            return Case(f"{start} {listed} {rest}")
        first = self.random.choice(sources)
        order = [f"{first.alias}.{it}" for it in self.random.choice(first.table.keys)] + results[: len(sources)]
        direction = self.pick("", " DESC")
        order = [it + (direction if self.chance(0.9) else " DESC") for it in order]
        return Case(f"{start} {listed} {rest} ORDER BY {', '.join(order)} {self.limit()}", is_ordered=True)

    def page(self) -> Case:
        source, other = self.source(), self.source()
        condition, order = self.keyset(source)
        join = f" LEFT JOIN {self.named(other)} ON {other.alias}.id = {source.alias}.org" if self.chance(0.25) else ""
        listed = self.pick("*", f"{source.alias}.id")
        query = f"SELECT {listed} FROM {self.named(source)}{join} WHERE {condition} ORDER BY {order} {self.limit()}"
        return Case(query, is_ordered=True)

    def best(self) -> Case:
        """Returns a page of many rows, in an order that an index seldom gives."""
        sources, start, rest = self.joined(is_wide=self.chance(0.7))
        if ") j ON" in rest:
            return self.best()
        columns = [self.any_column(self.random.choice(sources)) for _ in range(self.random.randint(1, 2))]
        forms = ["{}", "{}", "length({})", "coalesce({}, 3)", "nullif({}, 1)"]
        forms += [] if self.is_mysql else ["{} COLLATE NOCASE", "{} COLLATE RTRIM", "+{}", "{} || ''", "CAST({} AS TEXT)"]
        keys = [self.pick(*forms).format(it) for it in columns]
        ids = [f"{it.alias}.id" for it in sources]
        listed = self.pick("*", f"{sources[-1].alias}.*", f"{keys[0]} AS sorted, {', '.join(ids)}")
        if " AS sorted" in listed:
            keys[0] = self.pick("sorted", "1", keys[0])
        directions = ["", " DESC"] + ([] if self.is_mysql else [" NULLS LAST", " DESC NULLS FIRST"])
        order = ", ".join(it + self.pick(*directions) for it in keys + ids)
        return Case(f"{start} {listed} {rest} ORDER BY {order} {self.limit()}", is_ordered=True)

    def lookups(self) -> Case:
        """Returns a query with LEFT JOINs, mostly by whole keys, of which it reads only some."""
        sources = [self.source() for _ in range(self.random.randint(2, 4))]
        first, joins, ties = sources[0], "", ""
        for at, source in enumerate(sources[1:], 1):
            other = self.random.choice(sources[:at])
            by_id = f"{source.alias}.id = {self.pick(f'{other.alias}.id + 1', self.any_column(other))}"
            link = self.pick(by_id, by_id, f"{by_id} AND {self.search(source, 1)}")
            if self.chance(0.25):
                link, ties = self.link(source, other), f"{ties}, {source.alias}.id"
            joins += f" LEFT JOIN {self.named(source)} ON {link}"
        some, column = self.random.choice(sources), self.any_column(self.random.choice([first, *sources]))
        test = self.pick("", "", f" AND {some.alias}.id IS NULL", f" AND coalesce({some.alias}.id, 1) % 2 = 1")
        rest = f"FROM {self.named(first)}{joins} WHERE {first.alias}.id % 7 <> 1{test}"
        if self.chance(0.5):
            return Case(f"SELECT {self.pick('count(*)', f'count({column})', column, f'{some.alias}.*')} {rest}")
        order = f"length({column}), {first.alias}.id % 11, {first.alias}.id{ties}"
        return Case(f"SELECT {self.pick('*', f'{some.alias}.*')} {rest} ORDER BY {order} {self.limit()}", is_ordered=True)

    def summary(self) -> Case:
        sources, start, rest = self.joined()
        source = self.random.choice(sources)
        column = f"{source.alias}.{self.pick(*self.random.choice(source.table.keys))}"
        extreme = f"{self.pick('min', 'max')}({column})"
        query = self.pick(
            f"{self.pick(extreme, f'coalesce({extreme}, 0)', f'{extreme} IS NULL')} AS extreme {rest}",
            f"count(*) AS n, sum({source.alias}.id) AS total {rest}",
            f"{column}, count(*) AS n, min({sources[0].alias}.id) AS least {rest} GROUP BY {column}",
            f"DISTINCT {column} {rest}",
        )
        return Case(f"{start} {query}", is_folded=True)

    def totals(self) -> Case:
        """Joins a table to its own groups, which have no index."""
        outer = self.source()
        inner, name = replace(outer, alias=self.source().alias), self.pick(*outer.table.columns[3:])
        column, grouped = f"{outer.alias}.{name}", f"{inner.alias}.{name}"
        groups = f"SELECT {grouped} AS name, count(*) AS n FROM {self.named(inner)} GROUP BY {grouped}"
        join = f"{self.pick('JOIN', 'LEFT JOIN')} ({groups}) g ON g.name = {column}"
        return Case(f"SELECT {outer.alias}.id, g.n FROM {self.named(outer)} {join} WHERE {self.search(outer)}")

    def write(self) -> Case:
        target, other = self.source(), self.source()
        table, condition = target.table, self.search(target)
        named = f"{table.name} AS {target.alias}" if self.is_mysql else self.named(target, "AS ")
        column = self.pick(*table.columns[4:])
        value = self.constant(self.random.choice(table.rows)[table.columns.index(column)])
        change = self.pick(f"{column} = {value}", *(f"{it} = {target.alias}.{it} + 1" for it in ("org", "flag")))
        returning = " RETURNING id, flag" if not self.is_mysql and self.chance(0.3) else ""
        link = f"{self.link(target, other)} AND {self.search(other, 1)}" + f" AND {condition}" * self.chance(0.5)
        copied = ", ".join([f"{target.alias}.id + 5000", *(f"{target.alias}.{it}" for it in table.columns[1:])])
        joined = f"UPDATE {named} SET {change} FROM {self.named(other)} WHERE {link}"
        if self.is_mysql:
            joined = f"UPDATE {named} JOIN {self.named(other)} ON {link} SET {target.alias}.{change}"
        statement = self.pick(
            f"UPDATE {named} SET {change} WHERE {condition}",
            f"DELETE FROM {named} WHERE {condition}",
            f"INSERT INTO {table.name} SELECT {copied} FROM {named} WHERE {condition}",
            joined,
        )
        quoted = [f"quote({it})" for it in table.columns]
        row = f"CONCAT_WS(',', {', '.join(quoted)})" if self.is_mysql else " || ',' || ".join(quoted)
        return Case(statement + returning, check=f"SELECT {row} FROM {table.name}")
