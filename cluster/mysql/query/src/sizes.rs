//! Row counts, sizes and the next id in SHOW TABLE STATUS and `information_schema.TABLES`.
//!
//! As in MySQL, they are estimates that cost little however large a table is. A small table is counted. A larger one is
//! taken to fill its range of row ids as densely as its first rows do.

use parking_lot::Mutex;
use tidegate_mysql_schema::catalogue::Listing;
use tidegate_mysql_schema::catalogue::processes::ProcessList;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::Table;
use tidegate_mysql_schema::engine_text::ddl;
use tidegate_mysql_schema::types::{Answers, Parameter, Plan, Step};
use tidegate_sql::names;
use tidegate_sql::value::Value;

use super::Translator;
use super::scope::{Field, row_id};

const COUNTED_ROWS_MAX: usize = 2_000;
/// Rows whose lengths are averaged.
const SAMPLED_ROWS: usize = 10;
/// Tables that one step measures. Each takes three of the 1,000 table reads that the statement gate allows.
const STEP_TABLES: usize = 50;
/// `Kept` of this and more stands for the result of such a step, until the plan has it.
const FIRST_MEASURE: usize = usize::MAX / 2;
/// Further columns do not count.
const COLUMNS_MAX: usize = 40;
/// InnoDB's page, of which an empty table has one.
const PAGE_BYTES: usize = 16_384;

/// The query that measures tables begins with this text, and that of a next id with the second.
const MEASURE: &str = "SELECT json_array(";
const NEXT_ID: &str = "SELECT s.seq + 1 FROM sqlite_sequence AS s";

/// The columns of `information_schema.TABLES` that only the engine knows.
pub(super) const MEASURED: [&str; 4] = [
    "TABLE_ROWS",
    "AVG_ROW_LENGTH",
    "DATA_LENGTH",
    "AUTO_INCREMENT",
];

/// Queries that each give a JSON array, with the number of rows and their length for some tables.
#[derive(Debug, Default)]
pub struct Measures(Mutex<Vec<String>>);

impl Measures {
    /// The plan, beginning with the queries if it needs them.
    pub fn before(&self, mut plan: Plan) -> Plan {
        let queries = std::mem::take(&mut *self.0.lock());
        let steps = match &mut plan {
            Plan::Run(steps) if !queries.is_empty() => steps,
            _ => return plan,
        };
        let parameters = steps.iter_mut().flat_map(|step| &mut step.parameters);
        for parameter in parameters.filter(|it| !ProcessList::is_asked_by(it)) {
            if let Parameter::Kept(at) = parameter {
                *at = at.checked_sub(FIRST_MEASURE).unwrap_or(*at + queries.len());
            }
        }
        let step = |sql| Step {
            answers: Answers::Keep,
            is_ddl: false,
            ..ddl(sql)
        };
        steps.splice(..0, queries.into_iter().map(step));
        plan
    }

    /// What stands for the result of a query.
    fn add(&self, sql: String) -> Parameter {
        let mut queries = self.0.lock();
        let known = queries.iter().position(|known| *known == sql);
        let at = known.unwrap_or(queries.len());
        queries.extend(known.is_none().then_some(sql));
        Parameter::Kept(FIRST_MEASURE + at)
    }
}

impl Translator<'_> {
    /// The SELECT of such a listing, with the numbers in the place of its zeros.
    pub(super) fn listed_with_sizes(&mut self, mut listing: Listing) -> (String, Vec<Field>) {
        let is_name = |(name, _): &(String, _)| matches!(name.as_str(), "Name" | "TABLE_NAME");
        let at = listing.columns.iter().position(is_name).unwrap_or_default();
        let (definitions, mut tables) = (self.context.definitions, Vec::new());
        listing.columns.push(("mysql_place".into(), Class::Integer));
        for row in &mut listing.rows {
            let table = row[at].as_text().and_then(|name| definitions.lasting(name));
            row.push(table.map_or(Value::Null, |_| Value::Integer(tables.len() as i64)));
            tables.extend(table);
        }
        let (sql, mut fields) = self.listed(&listing);
        fields.pop();
        let [rows, length] = self.measured(&tables);
        let has_sequences = tables.iter().any(|table| table.auto_increment().is_some());
        let name = names::quote(&fields[at].name);
        let items = fields.iter().map(|Field { name: column, .. }| {
            let measured = match column.to_ascii_uppercase().as_str() {
                "ROWS" | "TABLE_ROWS" => rows.clone(),
                "AVG_ROW_LENGTH" => length.clone(),
                "DATA_LENGTH" => format!("({rows} * {length} / {PAGE_BYTES} + 1) * {PAGE_BYTES}"),
                "AUTO_INCREMENT" if has_sequences => {
                    format!("({NEXT_ID} WHERE s.name = \"_\".{name})")
                }
                _ => return names::quote(column),
            };
            format!("coalesce({measured}, {0}) AS {0}", names::quote(column))
        });
        let items = Vec::from_iter(items).join(", ");
        (format!("SELECT {items} FROM ({sql}) AS \"_\""), fields)
    }

    /// The number of rows and their length, for the table at `mysql_place`.
    fn measured(&mut self, tables: &[&Table]) -> [String; 2] {
        let Some(lookups) = self.statement.lookups.filter(|_| !tables.is_empty()) else {
            return ["NULL"; 2].map(String::from);
        };
        let cases = String::from_iter(tables.chunks(STEP_TABLES).enumerate().map(
            |(number, some)| {
                let both = some
                    .iter()
                    .map(|table| format!("({}), ({})", rows_of(table), row_length_of(table)));
                let sql = format!("{MEASURE}{})", Vec::from_iter(both).join(", "));
                self.note_work(sql.len());
                format!(
                    " WHEN {number} THEN {}",
                    self.bind(lookups.measures.add(sql))
                )
            },
        ));
        [0, 1].map(|at| {
            format!(
                "json_extract(CASE mysql_place / {STEP_TABLES}{cases} END, \
                 '$[' || (mysql_place % {STEP_TABLES} * 2 + {at}) || ']')"
            )
        })
    }
}

/// Returns true for the SQL of a step that measures tables, or reads their next ids.
pub fn reads_sizes(sql: &str) -> bool {
    sql.starts_with(MEASURE) || sql.contains(NEXT_ID)
}

/// A query for the number of its rows.
pub fn rows_of(table: &Table) -> String {
    let (name, id) = (names::quote(&table.name), row_id(table));
    format!(
        "SELECT CASE WHEN count(*) < {COUNTED_ROWS_MAX} THEN count(*) ELSE CAST(min(1e12, count(*) * \
         (max(last) * 1.0 - min(id) + 1) / (max(id) * 1.0 - min(id) + 1)) AS INTEGER) END \
         FROM (SELECT {id} AS id FROM {name} ORDER BY 1 LIMIT {COUNTED_ROWS_MAX}), \
         (SELECT {id} AS last FROM {name} ORDER BY 1 DESC LIMIT 1)"
    )
}

fn row_length_of(table: &Table) -> String {
    let columns = table.columns.iter().take(COLUMNS_MAX);
    let lengths =
        columns.map(|column| format!("coalesce(octet_length({}), 0)", names::quote(&column.name)));
    format!(
        "SELECT CAST(coalesce(avg(n), 0) AS INTEGER) FROM (SELECT {} AS n FROM {} LIMIT {SAMPLED_ROWS})",
        Vec::from_iter(lengths).join(" + "),
        names::quote(&table.name)
    )
}
