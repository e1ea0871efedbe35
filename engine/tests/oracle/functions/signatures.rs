//! The functions to call, and the kinds of their arguments.
//!
//! A form has a letter of `arguments::of_kind` for each argument. A function that SQLite has too must be named here.

use std::collections::BTreeMap;

use super::chains::{Chain, Given};
use super::pair::Pair;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    Scalar,
    Aggregate,
    Window,
    Table,
}

pub struct Function {
    /// For an operator, its SQL with `{}` for each operand.
    pub name: String,
    pub role: Role,
    pub is_compared: bool,
    forms: Vec<String>,
}

#[rustfmt::skip]
const SCALARS: &[(&str, &str)] = &[
    ("abs sign ceil ceiling floor trunc sqrt exp ln log10 log2 degrees radians", "n"),
    ("acos acosh asin asinh atan atanh cos cosh sin sinh tan tanh", "n"),
    ("atan2 mod pow power", "nn"), ("log", "n nn"), ("pi", ""), ("round", "n ni ni ni"),
    ("hex length octet_length quote typeof subtype likely unlikely unistr_quote", "a"), ("likelihood", "aq"),
    ("lower upper soundex unicode", "t"), ("unistr", "u"), ("unhex", "h hh"), ("char", " c cc"), ("zeroblob", "i"),
    ("coalesce max min concat_ws", "aa aaa"), ("concat", "a aa aaa"), ("ifnull nullif", "aa"), ("if iif", "aa aaa aaaa aaaaa"),
    ("instr", "ws"), ("replace", "wss"), ("trim ltrim rtrim", "w ws"), ("substr substring", "ti tii"),
    ("like", "lw lws"), ("glob", "gw"), ("printf format", "fa fn ft fia fiia f "),
    ("date time datetime julianday unixepoch", "d dm dmm dmmm"), ("strftime", "Fd Fdm Fdmm"), ("timediff", "dd"),
    ("json jsonb json_error_position", "j"), ("json_valid", "j ji"), ("json_pretty", "j js"), ("json_quote", "v"),
    ("json_array jsonb_array", " v vv"), ("json_object jsonb_object", " tv tvtv"), ("json_patch jsonb_patch", "jj"),
    ("json_array_length json_type", "j jp"), ("json_extract jsonb_extract json_remove jsonb_remove", "jp jpp"),
    ("json_insert jsonb_insert json_replace jsonb_replace json_set jsonb_set", "jpv jpvpv"),
];

#[rustfmt::skip]
const AGGREGATES: &[(&str, &str)] = &[
    ("avg sum total median stddev mysql_sum mysql_double_sum mysql_double_avg", "n"), ("count max min mode", "a"), ("group_concat", "a as"), ("string_agg", "as"),
    ("percentile percentile_cont percentile_disc", "nq"),
    ("json_group_array jsonb_group_array", "v"), ("json_group_object jsonb_group_object", "tv"),
];

#[rustfmt::skip]
const WINDOWS: &[(&str, &str)] = &[
    ("cume_dist dense_rank percent_rank rank row_number", ""), ("first_value last_value", "a"),
    ("lag lead", "a ai aia"), ("nth_value", "ai"), ("ntile", "i"),
];

#[rustfmt::skip]
const OPERATORS: &[(&str, &str)] = &[
    ("{} LIKE {}", "wl"), ("{} NOT LIKE {} ESCAPE {}", "wls"), ("{} GLOB {}", "wg"), ("{} -> {}", "jp"), ("{} ->> {}", "jp"),
    ("CAST({} AS INTEGER)", "n N"), ("CAST({} AS REAL)", "n N"), ("CAST({} AS NUMERIC)", "n N"), ("CAST({} AS TEXT)", "n"),
    ("CAST({} AS BLOB)", "a"), ("CAST({} AS DATE)", "d N"), ("CAST({} AS VARCHAR(2))", "a"), ("{} || {}", "aa"),
    ("{} + {}", "nn"), ("{} - {}", "nn"), ("{} * {}", "nn"), ("{} / {}", "nn"), ("{} % {}", "nn"), ("{} & {}", "nn"), ("{} | {}", "nn"),
    ("{} << {}", "ni"), ("{} >> {}", "ni"), ("- {}", "n"), ("~ {}", "n"), ("NOT {}", "n"), ("{} < {}", "nn aa"), ("{} IS {}", "nn"),
];

/// SQLite has these too, but the result depends on chance, on the build or on the session.
const UNCOMPARED: &str = "random randomblob changes total_changes last_insert_rowid load_extension sqlite_version \
    sqlite_source_id sqlite_compileoption_get sqlite_compileoption_used";

/// What the engine lists, what the manual lists, and the operators.
pub fn all(pair: &mut Pair) -> Vec<Function> {
    let list = "SELECT name, narg FROM pragma_function_list";
    let (mut ours, theirs) = (counts(pair.ours(list, &[])), counts(pair.theirs(list, &[])));
    let manual = tidegate_engine::statement_gate::reference();
    let section = manual
        .split("### ")
        .find(|text| text.starts_with("Functions"));
    let (called, tables) = section
        .and_then(|text| text.split_once("In FROM"))
        .expect("two lists");
    for name in called.split('`').skip(1).step_by(2) {
        ours.entry(name.to_owned()).or_insert(vec![-1]);
    }
    let mut all = Vec::new();
    for (name, counts) in &ours {
        let is_compared = theirs.contains_key(name) && !is_among(UNCOMPARED, name);
        let before = all.len();
        for (role, table) in [
            (Role::Scalar, SCALARS),
            (Role::Aggregate, AGGREGATES),
            (Role::Window, WINDOWS),
        ] {
            let known = table.iter().filter(|(names, _)| is_among(names, name));
            all.extend(known.map(|(_, forms)| Function::new(name, role, is_compared, forms)));
        }
        if all.len() == before {
            assert!(!is_compared, "{name} needs a signature");
            all.push(Function::new(name, Role::Scalar, false, &any_forms(counts)));
        }
    }
    all.extend(tables.split('`').skip(1).step_by(2).map(|name| match name {
        "json_each" | "json_tree" => Function::new(name, Role::Table, true, "j jp"),
        "generate_series" => Function::new(name, Role::Table, false, "i ii iii"),
        _ => Function::new(name, Role::Table, false, " x"),
    }));
    all.extend(
        OPERATORS
            .iter()
            .map(|(sql, forms)| Function::new(sql, Role::Scalar, true, forms)),
    );
    all
}

impl Function {
    fn new(name: &str, role: Role, is_compared: bool, forms: &str) -> Self {
        let (name, forms) = (
            name.to_owned(),
            forms.split(' ').map(str::to_owned).collect(),
        );
        Self {
            name,
            role,
            is_compared,
            forms,
        }
    }

    pub fn form(&self, chain: &mut Chain<'_>) -> &str {
        &self.forms[chain.below(self.forms.len())]
    }

    pub fn sql(&self, args: &[String]) -> String {
        if !self.name.contains("{}") {
            return format!("{}({})", self.name, args.join(", "));
        }
        let operands = args.iter().map(String::as_str).chain([""]);
        let parts = self
            .name
            .split("{}")
            .zip(operands)
            .flat_map(<[&str; 2]>::from);
        format!("({})", parts.collect::<String>())
    }
}

pub fn is_among(names: &str, name: &str) -> bool {
    names.split(' ').any(|known| known == name)
}

/// The numbers of arguments by name. A negative one stands for several.
fn counts(listed: super::chains::Outcome) -> BTreeMap<String, Vec<i64>> {
    let mut counts = BTreeMap::<_, Vec<_>>::new();
    for row in listed.expect("a list of functions") {
        let [Given::Text(name), Given::Integer(count)] = &row[..] else {
            panic!("{row:?}");
        };
        counts.entry(name.clone()).or_default().push(*count);
    }
    counts
}

fn any_forms(counts: &[i64]) -> String {
    let counts = counts
        .iter()
        .flat_map(|count| match usize::try_from(*count) {
            Ok(count) => vec![count],
            Err(_) => vec![0, 1, 1, 1, 2, 2, 2, 3, 3, 4, 5, 6, 7, 8],
        });
    let forms = counts.flat_map(|count| {
        ["xx", "xx", "xi", "II", "bI", "bb", "dI"]
            .map(|kinds| (kinds[..1].to_owned() + &kinds[1..].repeat(count))[..count].to_owned())
    });
    forms.collect::<Vec<_>>().join(" ")
}
