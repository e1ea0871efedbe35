"""Generates values and conditions that have one right answer, and that often repeat an indexed expression."""

import re
from abc import ABC, abstractmethod
from collections.abc import Iterable
from dataclasses import replace

from .dice import Chooser, Dice, branch
from .faults import faulty_expression
from .schemas import MOMENTS, WORDS, Expression, Kind, Schema, Value, is_column, literal
from .scopes import Scope

# These marks enclose a literal that can be sent as a parameter.
PARAMETER = re.compile("«(.*?)»")
COMPARISONS = ("=", "<", ">", "<=", ">=", "<>")
KINDS = (Kind.INTEGER, Kind.TEXT, Kind.REAL)
FRAMES = (
    "UNBOUNDED PRECEDING",
    "BETWEEN CURRENT ROW AND UNBOUNDED FOLLOWING",
    "BETWEEN UNBOUNDED PRECEDING AND UNBOUNDED FOLLOWING",
)
BOUNDED_FRAMES = ("1 PRECEDING", "BETWEEN 1 PRECEDING AND 1 FOLLOWING", "BETWEEN 1 FOLLOWING AND 2 FOLLOWING")

# A template takes one operand for each letter, whose kind it names. `x` stands for the kind of the result.
INTEGER_FORMS = (
    "({i} + 1)",
    "({i} + {i})",
    "({i} - {i})",
    "({i} * 2)",
    "(- {i})",
    "abs({i})",
    "({i} % 3)",
    "length({t})",
)
TEXT_FORMS = ("lower({t})", "lower({t})", "substr({t}, 1, 1)", "substr({t}, 2)", "trim({t})")
REAL_FORMS = ("({r} + {r})", "({r} * 2)", "({r} - {i})", "abs({r})", "round({r})")
ANY_FORMS = ("coalesce({x}, {x})", "ifnull({x}, {x})", "nullif({x}, {x})")
SQLITE_FORMS = {
    Kind.INTEGER: (
        *INTEGER_FORMS,
        *("({i} / 2)", "({i} & 3)", "CAST({t} AS INTEGER)", "CAST({r} AS INTEGER)", "instr({t}, 'a')"),
        *("CAST(strftime('%Y', {m}) AS INTEGER)", "max({i}, {i})", "min({i}, {i})"),
    ),
    Kind.TEXT: (
        *TEXT_FORMS,
        *("({t} || {t})", "({t} || 'b')", "CAST({i} AS TEXT)", "replace({t}, 'a', 'b')", "date({m})", "typeof({i})"),
    ),
    Kind.REAL: (*REAL_FORMS, "CAST({i} AS REAL)"),
    Kind.MOMENT: ("datetime({m}, '+1 day')",),
}
MYSQL_FORMS = {
    Kind.INTEGER: (
        *INTEGER_FORMS,
        "({i} DIV 2)",
        "instr({t}, 'a')",
        "year({m})",
        "greatest({i}, {i})",
        "least({i}, {i})",
    ),
    Kind.TEXT: (*TEXT_FORMS, "concat({t}, {t})", "concat({t}, 'b')", "concat({t}, {i})", "replace({t}, 'a', 'b')"),
    Kind.REAL: REAL_FORMS[:-1],
    Kind.MOMENT: (),
}


class Expressions(Chooser, ABC):
    def __init__(self, schema: Schema, dice: Dice) -> None:
        self.schema, self.dice, self.is_mysql = schema, dice, schema.is_mysql
        # The description of the fault that makes the statement invalid, if it has one.
        self.fault = ""
        # Many rules apply only to plain statements, so most have few ornaments, and one theme that is frequent in them.
        self.ornament = 1.0
        self.theme = ""
        # The conditions have these terms, so the plan may search their indexes.
        self.searched: set[str] = set()

    def share(self, theme: str, usual: float, frequent: float) -> float:
        return frequent if theme == self.theme else usual * self.ornament

    @abstractmethod
    def scalar_subquery(self, scope: Scope, kind: Kind) -> str: ...

    @abstractmethod
    def subquery_test(self, scope: Scope) -> str: ...

    def is_open(self, value: Expression) -> bool:
        """Says whether the value may equal a different one, so that SQL leaves open which stands for both."""
        if not self.schema.has_capitals or value.kind != Kind.TEXT:
            return False
        return re.fullmatch(r"lower\([^()]*\)", value.sql) is None

    def settled(self, value: Expression) -> Expression:
        """Returns a value that is the same for all that are equal to the given one."""
        return Expression(f"lower({value})", value.kind) if self.is_open(value) else value

    def is_computed(self, term: Expression) -> bool:
        """Says whether an index on the term holds computed values. For MySQL it holds a text without its case."""
        return not is_column(term.sql) or (self.is_mysql and term.kind == Kind.TEXT)

    def weighted(self, terms: Iterable[Expression]) -> list[Expression]:
        return [it for term in terms for it in [term] * (5 if self.is_computed(term) else 1)]

    def any_kind(self, scope: Scope) -> Kind:
        return self.dice.pick([Kind.INTEGER, *(it.kind for it in (*scope.values, *scope.indexed))])

    def constant(self, kind: Kind) -> str:
        value: Value
        if kind == Kind.TEXT:
            value = self.dice.pick(WORDS)
            value = value.upper() if self.schema.has_capitals and self.dice.chance(0.25) else value
        elif kind == Kind.MOMENT:
            value = self.dice.pick(MOMENTS)
            if self.is_mysql:
                return f"CAST('{value}' AS DATETIME)"
        else:
            value = self.dice.pick((1, 0, 2, 3, 4, 5, 7, -1) if kind == Kind.INTEGER else (1.0, 0.5, 2.25, -0.25, 3.0))
        return f"«{literal(value)}»"

    def any_value(self, scope: Scope, depth: int = 2) -> Expression:
        searched = self.weighted([it for it in dict.fromkeys(scope.indexed) if it.sql in self.searched])
        if searched and self.dice.chance(0.6 if any(map(self.is_computed, searched)) else 0.2):
            return self.dice.pick(searched)
        kind = self.any_kind(scope)
        return Expression(self.value(scope, kind, depth), kind)

    @branch
    def term(self, scope: Scope, depth: int = 1) -> Expression:
        """Returns a value to sort or group by. It is no constant, which would be read as a column's number."""
        value = self.any_value(scope.local(), depth)
        if re.search(r"[@\w]\.[a-z]|count\(|OVER", value.sql):
            return value
        # The value may hold the planted fault. A negative constant is none, and only SQLite reads it as a number.
        if self.fault and not re.fullmatch(r"[(«]*-\d+[»)]*", value.sql):
            return value
        return scope.values[0] if scope.values else Expression("count(*)", Kind.INTEGER)

    @branch
    def value(self, scope: Scope, kind: Kind, depth: int = 2) -> str:
        if self.dice.is_faulty(scope.clause):
            self.fault, sql = faulty_expression(self.dice, scope, self.schema)
            return sql
        values, indexed, outer = (
            [it.sql for it in of if it.kind == kind] for of in (scope.values, scope.indexed, scope.outer)
        )
        computed = [it for it in indexed if not is_column(it)]
        is_deep = depth > 0
        match self.dice.form(
            column=5 * bool(values),
            constant=0.1 + 0.6 * self.ornament,
            indexed=4 * bool(indexed),
            computed=8 * bool(computed),
            outer=1.5 * bool(outer),
            null=0.05 * (scope.clause != "index"),
            function=3 * self.ornament * is_deep,
            choice=0.8 * self.ornament * is_deep,
            truth=1.2 * self.ornament * (is_deep and kind == Kind.INTEGER),
            aggregate=5 * (scope.rows is not None),
            window=6 * scope.has_windows,
            subquery=self.share("subqueries", 0.5, 2)
            * (is_deep and scope.has_subqueries and scope.level < 2)
            / 4**scope.level,
        ):
            case "column":
                return self.dice.pick(values)
            case "indexed":
                return self.dice.pick(indexed)
            case "computed":
                return self.dice.pick(computed)
            case "outer":
                return self.dice.pick(outer)
            case "null":
                return "NULL"
            case "function":
                return self.function(scope, kind, depth - 1)
            case "choice":
                otherwise = f" ELSE {self.value(scope, kind, 0)}" if self.dice.chance(0.7) else ""
                if self.dice.chance(0.25):
                    subject = self.any_value(scope, 0)
                    test = f"{subject} WHEN {self.value(scope, subject.kind, 0)}"
                else:
                    test = f"WHEN {self.condition(scope, depth - 1)}"
                return f"CASE {test} THEN {self.value(scope, kind, depth - 1)}{otherwise} END"
            case "truth":
                return f"({self.comparison(scope, depth - 1)})"
            case "aggregate":
                return self.aggregate(scope, kind)
            case "window":
                return self.window(scope, kind)
            case "subquery":
                return self.scalar_subquery(scope, kind)
        return self.constant(kind)

    def function(self, scope: Scope, kind: Kind, depth: int) -> str:
        forms = [*(MYSQL_FORMS if self.is_mysql else SQLITE_FORMS)[kind], *ANY_FORMS, ANY_FORMS[0]]
        if kind == Kind.TEXT and self.schema.has_capitals:
            forms.append("upper({t})")
        kinds = {"i": Kind.INTEGER, "t": Kind.TEXT, "r": Kind.REAL, "m": Kind.MOMENT, "x": kind}
        present = {kind, *(it.kind for it in scope.values)}
        usable = [form for form in forms if all(kinds[it] in present for it in re.findall("{(.)}", form))]
        return re.sub("{(.)}", lambda it: self.value(scope, kinds[it[1]], depth), self.dice.pick(usable))

    def collated(self, value: Expression) -> str:
        if value.kind != Kind.TEXT or value.sql == "NULL" or not self.dice.chance(0.08):
            return value.sql
        return f"{value} COLLATE {self.dice.pick(('utf8mb4_bin',) if self.is_mysql else ('NOCASE', 'BINARY'))}"

    @branch
    def condition(self, scope: Scope, depth: int = 2) -> str:
        if self.dice.is_faulty(scope.clause):
            self.fault, sql = faulty_expression(self.dice, scope, self.schema)
            return sql
        match self.dice.form(
            comparison=10,
            both=2.5 * (depth > 0),
            either=(0.5 + self.ornament) * (depth > 0),
            negation=self.ornament * (depth > 0),
            truth=0.3 * (depth > 0),
            partial=3 * bool(scope.conditions),
            subquery=self.share("subqueries", 2, 16) * (scope.has_subqueries and scope.level < 2) / 5**scope.level,
        ):
            case "both":
                return f"{self.condition(scope, depth - 1)} AND {self.condition(scope, depth - 1)}"
            case "either":
                return f"({self.condition(scope, depth - 1)} OR {self.condition(scope, depth - 1)})"
            case "negation":
                return f"NOT ({self.condition(scope, depth - 1)})"
            case "truth":
                test = self.dice.pick(("TRUE", "NOT TRUE", "FALSE", "NOT FALSE", "NULL"))
                return f"({self.condition(scope, depth - 1)}) IS {test}"
            case "partial":
                return f"({self.dice.pick(scope.conditions)})"
            case "subquery":
                return self.subquery_test(scope)
        return self.comparison(scope, min(depth, 1))

    def operand(self, scope: Scope, kind: Kind, depth: int) -> str:
        return self.value(scope, kind, depth) if self.dice.chance(0.35) else self.constant(kind)

    def comparison(self, scope: Scope, depth: int) -> str:
        value = self.any_value(scope, depth)
        if scope.clause in ("WHERE", "ON"):
            self.searched.add(value.sql)
        left, kind = self.collated(value), value.kind
        left = f"({left})" if self.dice.chance(0.04) else left
        negation = "NOT " * self.dice.chance(0.3)
        match self.dice.form(
            operator=10,
            null=2,
            same=1,
            between=1.5,
            listed=2,
            long_list=0.3 * (kind == Kind.INTEGER),
            like=2 * (kind == Kind.TEXT),
            number=0.4 * (kind == Kind.INTEGER),
            mixed=0.4 * (kind in (Kind.INTEGER, Kind.REAL)),
            page=0.6,
            converted=0.5 * (kind == Kind.INTEGER and any(it.table and value in it.columns for it in scope.sources)),
            pair=0.8 * (scope.clause != "index"),
        ):
            case "null":
                return f"{left} IS {negation}NULL"
            case "same":
                return f"{left} {'<=>' if self.is_mysql else f'IS {negation}'.strip()} {self.operand(scope, kind, 0)}"
            case "between":
                return f"{left} {negation}BETWEEN {self.operand(scope, kind, 0)} AND {self.operand(scope, kind, 0)}"
            case "listed":
                members = self.dice.some(lambda _: self.operand(scope, kind, 0), 0.9, 0.7, 0.4, at_least_one=True)
                return f"{left} {negation}IN ({', '.join(members + ['NULL'] * self.dice.chance(0.1))})"
            case "long_list":
                return f"{left} {negation}IN ({', '.join(map(str, range(1, 70, 2)))})"
            case "like":
                operator = "GLOB" if not self.is_mysql and self.dice.chance(0.2) else "LIKE"
                pattern = self.dice.pick(("a%", "%b%", "de", "A%", "_", "a_c", "%"))
                return f"{left} {negation}{operator} «'{pattern.replace('%', '*') if operator == 'GLOB' else pattern}'»"
            case "number":
                return f"{negation}{left}"
            case "mixed":
                other = Kind.REAL if kind == Kind.INTEGER else Kind.INTEGER
                return f"{left} {self.dice.pick(COMPARISONS)} {self.operand(scope, other, 0)}"
            case "converted":
                return f"{left} {self.dice.pick(COMPARISONS)} «'{self.dice.pick((1, 2, 3))}'»"
            case "page":
                bound, second, beyond = self.constant(kind), self.any_value(scope, 0), self.dice.pick("<>")
                return (
                    f"({left} {beyond} {bound} OR {left} = {bound} AND {second} {beyond} {self.constant(second.kind)})"
                )
            case "pair":
                second = self.any_value(scope, 0)
                pair = f"({self.operand(scope, kind, 0)}, {self.operand(scope, second.kind, 0)})"
                return f"({value}, {second}) {self.dice.pick(COMPARISONS)} {pair}"
        right = self.operand(scope, kind, depth)
        sides = [left, self.constant(kind) if right == left else right]
        return f" {self.dice.pick(('=', *COMPARISONS))} ".join(sides[::-1] if self.dice.chance(0.15) else sides)

    @branch
    def aggregate(self, scope: Scope, kind: Kind) -> str:
        assert scope.rows
        # An aggregate of outer values alone would belong to the outer query.
        rows = scope.rows.local().at("aggregate")
        suffix = f" FILTER (WHERE {self.condition(rows, 0)})" if self.dice.chance(0.1 * (not self.is_mysql)) else ""
        if kind == Kind.TEXT and self.dice.chance(0.15):
            text = self.settled(Expression(self.function(rows, kind, 0), kind))
            if rows.identity and self.dice.chance(0.5):
                name = "json_group_array" if self.dice.chance(0.3 * (not self.is_mysql)) else "group_concat"
                order = [self.term(rows).sql + self.direction(), *rows.identity]
                return f"lower({name}({text} ORDER BY {', '.join(order)}){suffix})"
            return f"group_concat({'DISTINCT ' * self.dice.chance(0.3)}{text} ORDER BY {text}){suffix}"
        return self.aggregate_call(rows, kind, suffix, "DISTINCT " * self.dice.chance(0.2))

    def aggregate_call(self, rows: Scope, kind: Kind, suffix: str, distinct: str = "") -> str:
        is_integer = kind == Kind.INTEGER
        match name := self.dice.form(
            rows=3 * is_integer,
            count=2 * is_integer,
            max=2,
            min=2,
            sum=3 * (is_integer or kind == Kind.REAL),
            avg=is_integer,
        ):
            case "rows":
                return f"count(*){suffix}"
            case "count":
                return f"count({distinct}{self.any_value(rows, 1)}){suffix}"
            case "avg":
                return self.whole(f"avg({distinct}{self.value(rows, kind, 1)}){suffix} * 4")
        call = f"{name}({distinct * (name == 'sum')}{self.value(rows, kind, 1)}){suffix}"
        return self.settled(Expression(call, kind)).sql

    def whole(self, quotient: str) -> str:
        """Drops the fraction, which would make a sum depend on the order of its terms."""
        return f"floor({quotient})" if self.is_mysql else f"CAST({quotient} AS INTEGER)"

    def direction(self) -> str:
        nulls = self.dice.pick((" NULLS LAST", " NULLS FIRST")) if self.dice.chance(0.12 * (not self.is_mysql)) else ""
        return " DESC" * self.dice.chance(0.35) + nulls

    @branch
    def window(self, scope: Scope, kind: Kind) -> str:
        """Only a window whose order is total has a function or a frame that tells peers apart."""
        inner = scope.local().at("window")
        partition = self.dice.some(lambda _: self.term(inner).sql, 0.5, 0.1)
        terms = self.dice.some(lambda _: self.term(inner), 0.75, 0.15)
        order = [it.sql + self.direction() for it in terms]
        is_total = bool(scope.identity) and self.dice.chance(0.6)
        order += scope.identity * is_total
        clauses = [f"{name} {', '.join(it)}" for name, it in (("PARTITION BY", partition), ("ORDER BY", order)) if it]
        is_integer = kind == Kind.INTEGER
        form = self.dice.form(
            aggregate=4,
            rank=3 * is_integer,
            number=3 * (is_integer and is_total),
            neighbour=3 * is_total,
            edge=2 * is_total,
        )
        if form in ("aggregate", "edge") and order and self.dice.chance(0.4):
            unit = self.dice.form(RANGE=2, ROWS=3 * is_total, GROUPS=not self.is_mysql)
            has_distances = unit != "RANGE" or (len(order) == len(terms) == 1 and terms[0].kind == Kind.INTEGER)
            clauses.append(f"{unit} {self.dice.pick(FRAMES + BOUNDED_FRAMES * has_distances)}")
            if self.dice.chance(0.15 * (not self.is_mysql)):
                clauses.append(f"EXCLUDE {self.dice.pick(('CURRENT ROW', 'GROUP', 'TIES'))}")
        over = f" OVER ({' '.join(clauses)})"
        if form == "aggregate" and self.dice.chance(0.1 * (not self.is_mysql)):
            over = f" FILTER (WHERE {self.condition(replace(inner, has_subqueries=False), 0)}){over}"
        inner = replace(inner, has_subqueries=False)
        match form:
            case "rank":
                name = self.dice.form(rank=3, dense_rank=3, percent_rank=1, cume_dist=1)
                return f"{name}(){over}" if name in ("rank", "dense_rank") else self.whole(f"{name}(){over} * 8")
            case "number":
                return self.dice.pick(("row_number()", "row_number()", "ntile(3)")) + over
            case "neighbour":
                call = self.dice.pick(("lag({})", "lead({})", "lag({}, 2)", "lead({}, 1, {})"))
                return re.sub("{}", lambda _: self.value(inner, kind, 1), call) + over
            case "edge":
                call = self.dice.pick(("first_value({})", "last_value({})", "nth_value({}, 2)"))
                return call.format(self.value(inner, kind, 1)) + over
        return self.aggregate_call(inner, kind, over)
