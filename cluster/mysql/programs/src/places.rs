//! Finds the places in a statement at which a name is an operand. Only there does MySQL look for a variable.

use tidegate_mysql_wire::tokens::{Kind, Token};

/// An operand follows these reserved words.
const BEFORE_OPERAND: &str = "SELECT DISTINCT DISTINCTROW ALL HIGH_PRIORITY STRAIGHT_JOIN SQL_CALC_FOUND_ROWS \
    SQL_NO_CACHE SQL_CACHE SQL_SMALL_RESULT SQL_BIG_RESULT SQL_BUFFER_RESULT WHERE HAVING ON BY LIMIT AND OR XOR NOT \
    LIKE REGEXP RLIKE BETWEEN IN DIV MOD CASE WHEN THEN ELSE BINARY INTERVAL LEADING TRAILING BOTH FROM FOR";
/// These can stand where an operand is expected. A variable of such a name is written in quotes.
const RESERVED: &str =
    "NULL TRUE FALSE DEFAULT ORDER PARTITION RANGE UPDATE DELETE INSERT REPLACE WITH";
/// The first argument of these functions is a keyword.
const WITH_UNIT: &str = "EXTRACT TIMESTAMPADD TIMESTAMPDIFF GET_FORMAT";

/// What a token can be.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Place {
    Other,
    Operand,
    /// It is an operand of LIMIT, which takes no expression.
    Limit,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Clause {
    Values,
    /// It has the names of tables, columns, indexes or types.
    Names,
    /// It has a value up to the next comma, and then names: ON, and CONVERT.
    ValueThenNames,
    /// The left side of an assignment.
    Column,
    /// Its right side.
    Assigned,
    Limit,
}

/// Returns the place of each token of an expression, or of a statement about rows.
pub(crate) fn of(tokens: &[Token<'_>]) -> Vec<Place> {
    let (mut clause, mut is_query, mut outer) = (Clause::Values, false, Vec::new());
    let (mut expects, mut is_upsert, mut places) = (true, false, Vec::new());
    for (at, token) in tokens.iter().enumerate() {
        let follows = |back: usize, any: &str| at >= back && tokens[at - back].is(any);
        let next = tokens.get(at + 1);
        let precedes = |any: &str| next.is_some_and(|it| it.is(any));
        let is_prefix = next.is_some_and(|it| {
            it.kind == Kind::String && (it.at == token.end() || token.is("DATE TIME TIMESTAMP"))
        });
        let is_keyword = token.is(BEFORE_OPERAND)
            || (!expects && token.is("OFFSET ESCAPE"))
            || (at == 0 && token.is("DO"));
        let is_other = is_keyword || is_prefix || precedes("(") || token.is(RESERVED);
        places.push(match clause {
            _ if is_other || !expects || !token.is_name() => Place::Other,
            Clause::Names | Clause::Column => Place::Other,
            Clause::Limit => Place::Limit,
            _ => Place::Operand,
        });
        expects = is_keyword || (token.kind == Kind::Mark && !token.is(") . ?"));
        if token.is("(") {
            outer.push((clause, std::mem::take(&mut is_query)));
            expects = !follows(1, WITH_UNIT);
            let has_names = follows(1, "DEFAULT MATCH USING")
                || (is_upsert && follows(1, "VALUES VALUE"))
                || follows(2, "AS");
            clause = match clause {
                _ if follows(1, "CONVERT JSON_TABLE") => Clause::ValueThenNames,
                _ if has_names => Clause::Names,
                Clause::Names => Clause::Names,
                _ => Clause::Values,
            };
        } else if token.is(")") {
            (clause, is_query) = outer.pop().unwrap_or((clause, is_query));
        } else {
            is_query |= token.is("SELECT DELETE");
            is_upsert |= token.is("UPDATE") && follows(1, "KEY");
            clause = match clause {
                _ if token.is("UPDATE") && follows(1, "KEY") => Clause::Column,
                _ if token.is("INSERT REPLACE") && !precedes("(") => Clause::Names,
                _ if token.is("UPDATE DELETE JOIN WITH") || (is_query && token.is("FROM")) => {
                    Clause::Names
                }
                _ if token.is("SELECT WHERE HAVING BY RETURNING") => Clause::Values,
                _ if token.is("LIMIT") => Clause::Limit,
                _ if token.is("SET") && outer.is_empty() => Clause::Column,
                Clause::Names if token.is("ON") => Clause::ValueThenNames,
                Clause::Names
                    if token.is("VALUES VALUE") && precedes("( ROW") && !follows(1, "INTO") =>
                {
                    Clause::Values
                }
                Clause::ValueThenNames if token.is(", STRAIGHT_JOIN") => Clause::Names,
                Clause::Column if token.is("= :=") => Clause::Assigned,
                Clause::Assigned if token.is(",") => Clause::Column,
                same => same,
            };
        }
    }
    places
}
