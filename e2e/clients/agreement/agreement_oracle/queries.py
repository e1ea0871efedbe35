"""Generates queries whose rows SQL determines, and says how far it determines their order."""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace

from .dice import Dice, branch
from .expressions import COMPARISONS, PARAMETER, Expressions
from .faults import faulty_expression
from .schemas import TWIN, Expression, Kind, Schema, Table, is_column
from .scopes import Scope, Source

# This is the weight of a site that has only one fault.
RARE = 0.1


@dataclass
class Query:
    """A SELECT, or a compound whose further members are in `tail`."""

    results: dict[str, Expression]
    source: str
    where: str = ""
    group: str = ""
    having: str = ""
    tail: str = ""
    order: str = ""
    limit: str = ""
    is_distinct: bool = False
    is_grouped: bool = False
    has_windows: bool = False
    # The values of the results at these places come in a determined order.
    ordered: Sequence[int] = ()
    # The limit may cut through rows that are equal in `ordered`, which leaves their other values open.
    is_cut: bool = False
    # SQL leaves the case of texts open, because one of several equal texts stands for all.
    is_folded: bool = False
    # No two rows are equal in all of these results.
    key: list[str] = field(default_factory=list)

    def __str__(self) -> str:
        results = ", ".join(f"{value} AS {name}" if name else value.sql for name, value in self.results.items())
        clauses = {"FROM": self.source, "WHERE": self.where, "GROUP BY": self.group, "HAVING": self.having}
        head, end = (
            "".join(f" {name} {sql}" for name, sql in it.items() if sql)
            for it in (clauses, {"ORDER BY": self.order, "LIMIT": self.limit})
        )
        return f"SELECT {'DISTINCT ' * self.is_distinct}{results}{head}{self.tail}{end}"


class Queries(Expressions):
    def __init__(self, schema: Schema, dice: Dice, favourite: Table) -> None:
        super().__init__(schema, dice)
        self.tables = [favourite, *schema.tables]
        self.views: dict[str, str] = {}
        self.common_tables: dict[str, tuple[str, Query]] = {}
        # A WITH table can be read more than once.
        self.may_share = True

    @branch
    def source(self, scope: Scope, slot: int) -> Source:
        alias = f"{'abcde'[scope.level]}{slot}"
        share = self.share("derived", 0.12, 0.65) / 5**scope.level if scope.level < 2 else 0
        if self.common_tables and self.may_share and self.dice.chance(0.3):
            name = self.dice.pick(list(self.common_tables))
            return derived(alias, name, self.common_tables[name][1])
        if not self.dice.chance(share):
            table = self.dice.pick(self.tables)
            return Source.of(table, alias, f"{table}{TWIN} AS {alias}", self.is_mysql)
        form = self.dice.form(subquery=6, common=2, view=1, series=0.3, constants=0.4)
        if form in ("series", "constants"):
            return Source(alias, f"({self.numbers(form)}) AS {alias}", (Expression(f"{alias}.k", Kind.INTEGER),))
        # A view cannot read the statement's WITH tables.
        outside = self.common_tables
        self.common_tables = {} if form == "view" else outside
        # A subquery in FROM may read the queries that enclose its own, but not its neighbours.
        outer = scope.outer if form == "subquery" and self.dice.chance(0.3 * bool(scope.outer)) else ()
        query = self.query(replace(scope.inner(is_correlated=False), outer=outer))
        if form == "view":
            sql = f"v{len(self.views)}{TWIN}"
            self.views[sql] = PARAMETER.sub(r"\1", self.with_common_tables(str(query)))
        elif form == "common":
            sql = f"w{len(outside)}"
            names = f"({', '.join(query.results)})" * self.dice.chance(0.2)
            if self.dice.is_faulty("WITH", RARE):
                self.fault, names = "names of a WITH table", f"({', '.join(query.results)}, surplus)"
            hint = self.dice.pick(("", "", "MATERIALIZED ", "NOT MATERIALIZED ")) * (not self.is_mysql)
            outside[sql] = f"{sql}{names} AS {hint}({query})", query
        else:
            sql = f"({query})"
        self.common_tables = outside
        return derived(alias, sql, query)

    def numbers(self, form: str) -> str:
        if form == "series":
            return "WITH RECURSIVE up(k) AS (SELECT 0 UNION ALL SELECT k + 1 FROM up WHERE k < 4) SELECT k FROM up"
        values = self.dice.some(lambda _: self.dice.pick(("1", "2", "3", "NULL")), 0.7, 0.5, 0.3)
        return " UNION ALL SELECT ".join(["SELECT 2 AS k", *values])

    def with_common_tables(self, sql: str) -> str:
        return f"WITH {', '.join(it for it, _ in self.common_tables.values())} {sql}" if self.common_tables else sql

    def link(self, scope: Scope, left: Source, right: Source) -> tuple[str, bool]:
        """Returns a condition that joins two sources, and whether it finds one row of the right one at most."""
        references = [
            (key[0], Expression(f"{child}.{column.name}", column.kind), parent is right)
            for child, parent in ((left, right), (right, left))
            if child.table and parent.table
            for column in child.table.columns
            for key in parent.keys[:1]
            if column.parent == parent.table.name and len(key) == 1 and key[0].kind == column.kind
        ]
        keys = [it[0] for it in right.keys if len(it) == 1]
        # The keys of a table differ without regard to case.
        keys += [it for it in right.indexed for key in keys if it.sql in (f"lower({key})", f"upper({key})")]
        lookups = [
            (key, it, True)
            for key in self.weighted(keys)
            for it in left.columns
            if it.kind == key.kind and is_column(it.sql)
        ]
        form = self.dice.form(reference=8 * bool(references), lookup=7 * bool(lookups), equality=4, condition=0.7)
        if form == "condition":
            return self.condition(scope.over(left, right), 1), False
        if form == "equality":
            is_led = bool(right.leading) and self.dice.chance(0.6)
            value = self.dice.pick(self.weighted(right.leading)) if is_led else self.term(scope.over(right))
            self.searched.add(value.sql)
            return f"{value} = {self.value(scope.over(left), value.kind, 1)}", False
        key, value, is_lookup = self.dice.pick(references if form == "reference" else lookups)
        self.searched.add(key.sql)
        return (f"{value} = {key}" if self.dice.chance(0.4) else f"{key} = {value}"), is_lookup

    def joined(self, scope: Scope, first: Source | None = None) -> tuple[str, Scope]:
        """Returns a FROM clause, and the scope of its rows."""
        sources = [first or self.source(scope, 0)]
        scope = scope.at("ON")

        def join(slot: int) -> str:
            left, right = self.dice.pick(sources), self.source(scope, slot + 1)
            if first is None and self.dice.chance(0.04):
                nested = self.source(scope, slot + 5)
                outer, inner = (self.dice.pick(("LEFT JOIN", "JOIN")) for _ in range(2))
                pair = f"({right.sql} {inner} {nested.sql} ON {self.link(scope, right, nested)[0]})"
                sources.extend(it if it.table else replace(it, keys=()) for it in (right, nested))
                return f" {outer} {pair} ON {self.link(scope, left, self.dice.pick((right, nested)))[0]}"
            is_free = first is None
            kind = self.dice.form(INNER=5, LEFT=6, RIGHT=1.2 * is_free, FULL=is_free and not self.is_mysql, CROSS=0.3)
            names = [
                {(it.name, it.kind) for it in one.table.columns if it.kind != Kind.JSON} if one.table else set()
                for one in (left, right)
            ]
            shared = sorted(name for name, _ in names[0] & names[1]) if len(sources) == 1 else []
            if self.dice.is_faulty("USING", RARE):
                self.fault, test = "unknown column in USING", " USING (absent)"
            elif kind == "CROSS":
                test = ""
            elif self.dice.chance(0.08 * bool(shared)):
                test = f" USING ({self.dice.pick(shared)})"
            else:
                link, is_lookup = self.link(scope, left, right)
                more = f" AND {self.condition(scope.local().over(left, right), 1)}" if self.dice.chance(0.25) else ""
                test = f" ON {link}{more}"
                if is_lookup and kind in ("INNER", "LEFT"):
                    right = replace(right, determined_by=left.alias)
            if kind == "FULL":
                # A subquery's key can be NULL on either side, and then it no longer tells the rows apart.
                sources[:] = [it if it.table else replace(it, keys=()) for it in sources]
            sources.append(right)
            return f" {kind} JOIN {right.sql}{test}".replace(" INNER", "", kind == "INNER")

        shares = (0.9, 0.5, 0.1) if self.theme == "joins" else (0.5, 0.1)
        joins = self.dice.some(join, *(it / 2.5**scope.level for it in shares))
        return sources[0].sql + "".join(joins), scope.over(*sources)

    def determined(self, rows: Scope, aliases: set[str]) -> Scope:
        """Returns the scope of the given sources, and of those that are joined to them by a key."""
        aliases = set(aliases)
        for source in rows.sources:
            if source.determined_by in aliases:
                aliases.add(source.alias)
        return replace(rows.over(*(it for it in rows.sources if it.alias in aliases)), sources=rows.sources)

    @branch
    def grouped(self, rows: Scope) -> tuple[list[str], Scope]:
        """Returns the terms of GROUP BY, and the scope of the groups."""
        keyed = [it for it in rows.sources if it.keys]
        keyed += [it for it in keyed for other in rows.sources if other.determined_by == it.alias] * 3
        by_key = self.dice.some(lambda _: self.dice.pick(keyed), 0.65, 0.08) if keyed else []
        terms = [it.sql for source in by_key for it in self.dice.pick(source.keys)]
        values = self.dice.some(lambda _: self.term(rows.at("GROUP BY")), *((0.15,) if by_key else (0.8, 0.25)))
        terms += [it.sql for it in values]
        # The key of a subquery can be NULL, and then it does not tell its row from the one that an outer join adds.
        groups = self.determined(rows, {it.alias for it in by_key if it.table or len(rows.sources) == 1})
        settled = tuple(self.settled(it) for it in values)
        return terms, replace(
            groups, values=groups.values + settled, indexed=groups.indexed + settled, identity=tuple(terms), rows=rows
        )

    def restriction(self, rows: Scope) -> list[str]:
        conditions = []
        if rows.outer and self.dice.chance(0.85):
            outer = self.dice.pick(rows.outer)
            operator = self.dice.pick(COMPARISONS) if self.dice.chance(0.25) else "="
            conditions.append(f"{self.value(rows.local(), outer.kind, 0)} {operator} {outer}")
        leading = self.weighted(it for source in rows.sources for it in source.leading)
        if leading and self.dice.chance(0.35 / (1 + rows.level)):
            # The plan can follow an index, and most rows remain.
            term = self.dice.pick(leading)
            self.searched.add(term.sql)
            bounds = {Kind.TEXT: (">= 'a'", "< 'z'", "BETWEEN '0' AND 'p'"), Kind.MOMENT: ("> '2024-01-01 00:00:00'",)}
            conditions.append(
                f"{term} {self.dice.pick(bounds.get(term.kind, ('>= 0', '< 9', 'IN (0, 1, 2, 3, 4, 5)')))}"
            )
        if self.dice.chance(0.25 if conditions else 0.5):
            conditions.append(self.condition(rows))
        return conditions

    @branch
    def select(self, scope: Scope, kinds: Sequence[Kind] = (), is_total: bool = False) -> tuple[Query, Scope]:
        """Returns a SELECT without an order, and the scope of its results. A total has exactly one row."""
        source, rows = self.joined(scope)
        links = []
        if self.dice.chance(0.07):
            left, right = self.dice.pick(rows.sources), self.source(scope, 9)
            link, is_lookup = self.link(scope.at("WHERE"), left, right)
            links.append(link)
            source += f", {right.sql}"
            rows = rows.over(*rows.sources, replace(right, determined_by=left.alias * is_lookup))
        query = Query({}, source, " AND ".join(links + self.restriction(rows.at("WHERE"))))
        terms: list[str] = []
        query.is_grouped = is_total or self.dice.chance(0.85 / (1 + scope.level) if self.theme == "groups" else 0.25)
        extreme, is_keyed = "", len(rows.identity) == 1 and rows.sources[0].table is not None
        if query.is_grouped and not self.is_mysql and is_keyed and self.dice.chance(0.2 * (not kinds)):
            # Beside its only aggregate, which is min or max of a key, SQLite takes columns from the row that has it.
            terms = self.dice.some(lambda _: self.term(rows.at("GROUP BY")).sql, 0.8)
            extreme = f"{self.dice.pick(('max', 'min'))}({rows.identity[0]})"
            rows = replace(rows, identity=())
        elif is_total:
            rows = replace(rows.over(), sources=rows.sources, rows=rows)
        elif query.is_grouped:
            terms, rows = self.grouped(rows)
        query.has_windows = not (is_total or extreme) and self.dice.chance(self.share("windows", 0.1, 0.8))
        rows = rows.at("results", query.has_windows)
        # No source has a column of these names, which would take precedence in GROUP BY.
        prefix = "xyzpq"[scope.level]
        while any(f".{prefix}" in it.sql for source in rows.sources if not source.table for it in source.columns):
            prefix += prefix[0]
        if kinds:
            query.results = {f"{prefix}{at}": Expression(self.value(rows, it), it) for at, it in enumerate(kinds)}
        else:
            results = self.dice.some(
                lambda at: (f"{prefix}{at}", self.any_value(rows)), 0.9, 0.7, 0.4, 0.15, at_least_one=True
            )
            query.results = dict(results)
        if extreme:
            query.results[f"{prefix}9"] = next(
                Expression(extreme, it.kind) for it in rows.values if f"({it})" in extreme
            )
        elif query.is_grouped and not terms:
            name, value = next(iter(query.results.items()))
            query.results[name] = Expression(self.aggregate(rows, value.kind), value.kind)
        if query.is_grouped and not is_total and self.dice.chance(0.5):
            query.having = self.condition(self.filtered(query, rows))
        query.group = ", ".join(self.reference(query, it) for it in terms)
        query.is_distinct = self.dice.chance(0.4 if self.theme == "sets" else 0.08)
        if self.dice.is_faulty("SELECT", 0.6):
            self.spoil(query)
        return query, rows

    def filtered(self, query: Query, groups: Scope) -> Scope:
        """Returns the scope of HAVING, which may also name a result."""
        groups = groups.at("HAVING")
        if query.has_windows or not self.dice.chance(0.2):
            return groups
        names = tuple(Expression(name, it.kind) for name, it in query.results.items())
        return replace(groups, values=names, indexed=(), conditions=(), has_subqueries=False)

    def reference(self, query: Query, term: str) -> str:
        """Returns the term, or the name or the number of a result that has it."""
        names = [
            it
            for at, (name, value) in enumerate(query.results.items())
            if value.sql == term
            for it in (name, str(at + 1))
        ]
        return self.dice.pick(names) if names and self.dice.chance(0.4) else term

    def spoil(self, query: Query) -> None:
        self.fault = self.dice.form(
            surplus_result=3, group_number=1, grouped_aggregate=1, having=not self.is_mysql, index=not self.is_mysql
        )
        match self.fault:
            case "surplus_result":
                query.results["surplus"] = Expression("1", Kind.INTEGER)
            case "group_number":
                query.group = self.dice.pick(("0", str(len(query.results) + 1)))
            case "grouped_aggregate":
                name = next(iter(query.results))
                query.results[name], query.group = Expression("count(*)", Kind.INTEGER), self.dice.pick(("1", name))
            case "having":
                query.having, query.group = "1", ""
            case "index":
                query.source += f" JOIN {self.tables[0]}{TWIN} INDEXED BY absent"

    @branch
    def query(self, scope: Scope, kinds: Sequence[Kind] = (), limit: str = "") -> Query:
        """Only the outermost query, which is at level 0, may leave the case of its texts or its last rows open."""
        query, rows = self.select(scope, kinds)
        is_outermost = scope.level == 0
        kinds = [it.kind for it in query.results.values()]
        members = self.dice.some(
            lambda _: self.select(scope, kinds)[0], self.share("sets", 0.06, 0.45), self.share("sets", 0.01, 0.1)
        )
        if not limit and self.dice.chance(0.8 if self.theme == "limits" else 0.15):
            limit = self.dice.pick(("«1»", "«2»", "«3»", "«5»", "«10»", "«0»")) + " OFFSET «1»" * self.dice.chance(0.25)
        query.limit = limit
        is_ordered = bool(limit) or self.dice.chance(0.55 if is_outermost else 0.12)
        by_results = bool(members) or query.is_distinct
        by_identity = bool(rows.identity) and not by_results and self.dice.chance(0.6)
        if by_results or (is_ordered and not by_identity):
            query.is_folded = is_outermost and self.schema.has_capitals
            for member in query, *members:
                # A compound may sort by a finer collation than that by which DISTINCT has chosen one of equal texts.
                if not is_outermost or (members and is_ordered and member.is_distinct):
                    member.results = {name: self.settled(it) for name, it in member.results.items()}
        for member in members:
            query.tail += f" {self.dice.pick(('UNION ALL', 'UNION', 'UNION ALL', 'EXCEPT', 'INTERSECT'))} {member}"
        if is_ordered:
            self.sort(query, rows.at("ORDER BY", query.has_windows), by_results, by_identity)
        named = {it.sql: name for name, it in query.results.items()}
        if (
            not members
            and all(it in named for it in rows.identity)
            and not any(map(self.is_open, query.results.values()))
        ):
            query.key = [named[it] for it in rows.identity]
        if self.dice.is_faulty("ORDER BY"):
            self.fault, term = faulty_expression(self.dice, rows.at("ORDER BY"), self.schema)
            query.order = self.dice.pick((term, f"{query.order}, {term}".removeprefix(", "))) + self.direction()
        if self.dice.is_faulty("query", 0.5):
            self.fault = self.dice.form(order_number=2, order_name=1, limit=1)
            if self.fault == "limit":
                query.limit = self.dice.pick(("absent", "count(*)", "1 OFFSET absent", "(1, 2)"))
            else:
                term = "absent" if self.fault == "order_name" else self.dice.pick(("0", str(len(kinds) + 1)))
                query.order = f"{query.order}, {term}".removeprefix(", ")
        return query

    def sort(self, query: Query, rows: Scope, by_results: bool, by_identity: bool) -> None:
        places = list(range(len(query.results)))
        names, values = list(query.results), list(query.results.values())

        def result(at: int) -> str:
            is_term = not query.tail and is_term_of(values[at].sql)
            return self.dice.pick([names[at], str(at + 1), *[values[at].sql] * (2 * is_term)]) + self.direction()

        def term(_: int) -> str:
            return self.reference(query, self.collated(self.term(rows))) + self.direction()

        terms = [] if by_results else self.dice.some(term, 0.7, 0.2)
        query.ordered = places
        if by_identity:
            direction = " DESC" * self.dice.chance(0.3)
            terms += [it + direction for it in rows.identity]
        elif rows.level == 0 and self.dice.chance(0.6):
            query.ordered = self.dice.some(lambda _: self.dice.pick(places), 0.3, 0.2, at_least_one=True)
            terms, query.is_cut = [result(it) for it in query.ordered], bool(query.limit)
        else:
            terms += [result(it) for it in places]
        query.order = ", ".join(terms)

    @branch
    def scalar_subquery(self, scope: Scope, kind: Kind) -> str:
        inner = scope.inner(self.dice.chance(0.75))
        if self.dice.chance(0.08):
            # This subquery has no FROM.
            bare = replace(inner, values=inner.outer, outer=(), has_subqueries=False)
            return f"(SELECT {self.value(bare, kind, 1)})"
        if self.dice.chance(0.45):
            return f"({self.query(inner, [kind], limit='1')})"
        return f"({self.select(inner, [kind], is_total=True)[0]})"

    @branch
    def subquery_test(self, scope: Scope) -> str:
        negation = "NOT " * self.dice.chance(0.35)
        form = self.dice.form(member=5, exists=4, pair=1, quantified=self.is_mysql)
        inner = scope.inner(self.dice.chance(0.85 if form == "exists" else 0.3))
        if form == "exists":
            query = self.query(inner, [Kind.INTEGER])
            # SQLite ignores DISTINCT here, also where OFFSET counts the rows.
            query.is_distinct &= "OFFSET" not in query.limit
            return f"{negation}EXISTS ({query})"
        values = [self.any_value(scope, 1) for _ in range(2 if form == "pair" else 1)]
        left = f"({values[0]}, {values[1]})" if form == "pair" else values[0].sql
        operator = self.dice.pick(("> ALL", "<= ANY", "= ANY", "<> ALL")) if form == "quantified" else f"{negation}IN"
        return f"{left} {operator} ({self.listing(inner, [it.kind for it in values])})"

    def listing(self, scope: Scope, kinds: Sequence[Kind]) -> str:
        """MySQL allows no LIMIT directly in the subquery of IN."""
        query = self.query(scope, kinds)
        return str(replace(query, limit="") if self.is_mysql and not self.fault else query)


def derived(alias: str, sql: str, query: Query) -> Source:
    columns = {name: Expression(f"{alias}.{name}", it.kind) for name, it in query.results.items()}
    keys = (tuple(columns[it] for it in query.key),) if query.key else ()
    return Source(alias, f"{sql} AS {alias}", tuple(columns.values()), keys=keys)


def is_term_of(sql: str) -> bool:
    """Says whether ORDER BY reads the text as an expression, and not as the number of a result."""
    return any(character.isalpha() for character in sql)
