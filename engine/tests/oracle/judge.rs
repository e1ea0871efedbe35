//! Asks both the same and says what to make of it.

use tidegate_engine::Value;
use tidegate_engine::statement_gate::{self, Limits};

use crate::answer::{Answer, as_number, differ_in_ties, in_lower_case, is_same, is_same_as};
use crate::node::Node;
use crate::script::{Question, Script, Setup};
use crate::sqlite::Sqlite;
use crate::words::{self, is_ordered};

/// After so many setups the log of the node is long enough.
const SETUPS_MAX: usize = 2_000;

/// What a question showed.
#[derive(Debug, Clone)]
pub enum Verdict {
    Equal,
    /// One side has no answer to compare, for this reason.
    Skipped(&'static str),
    /// The answers differ, and this reason allows it.
    Open(&'static str),
    /// The statement gate does not run it, and says so.
    Refused(&'static str),
    Differs(Difference),
}

/// Another answer than SQLite's.
#[derive(Debug, Clone)]
pub struct Difference {
    /// `other rows`, or the error without the names in it.
    pub what: String,
    pub ours: String,
    pub theirs: String,
}

/// Both databases.
pub struct Judge {
    pub node: Node,
    sqlite: Sqlite,
    loaded: Option<Setup>,
    /// SQLite in other ways, made when first needed.
    others: Option<Vec<Sqlite>>,
    setups: usize,
    /// Our rows in the last comparison that differed.
    differing: Vec<Vec<Value>>,
}

impl Judge {
    pub fn new() -> Self {
        Self {
            node: Node::new(),
            sqlite: Sqlite::new(),
            loaded: None,
            others: None,
            setups: 0,
            differing: Vec::new(),
        }
    }

    /// Makes both databases again, unless they are as they should be. Where one of them alone takes a
    /// statement, that is the question and what to make of it.
    pub fn load(&mut self, setup: &Setup) -> Result<(), Box<(Script, Verdict)>> {
        if self.loaded.as_ref() == Some(setup) && !self.node.is_spent {
            return Ok(());
        }
        self.setups += 1;
        self.loaded = None;
        self.others = None;
        if self.node.is_spent || self.setups.is_multiple_of(SETUPS_MAX) || !self.node.clear() {
            self.node = Node::new();
            self.node.enforce_foreign_keys(false);
        }
        self.sqlite = Sqlite::new();
        let statements = setup.statements();
        let made = statements.len() - setup.after.len();
        for (at, statement) in statements.iter().enumerate() {
            let verdict = self.compare(statement);
            if matches!(verdict, Verdict::Differs(_) | Verdict::Refused(_)) {
                let done = at.saturating_sub(made);
                let script = Script {
                    setup: Setup {
                        tables: setup.tables.clone(),
                        after: setup.after[..done].to_vec(),
                    },
                    question: statement.clone(),
                };
                return Err(Box::new((script, verdict)));
            }
        }
        self.node.enforce_foreign_keys(true);
        self.sqlite.enforce_foreign_keys();
        self.loaded = Some(setup.clone());
        Ok(())
    }

    /// Asks what changes nothing.
    pub fn read(&mut self, question: &Question) -> Verdict {
        let verdict = self.compare(question);
        match (&verdict, self.loaded.clone()) {
            (Verdict::Differs(found), Some(setup)) if found.what == OTHER_ROWS => {
                match self.sqlites_own(&setup, question) {
                    Some(why) => Verdict::Open(why),
                    None if self.is_open(&setup, question) => {
                        Verdict::Open("hangs on the plan in SQLite too")
                    }
                    None => self.unless_by_index(verdict, &setup, question),
                }
            }
            _ => verdict,
        }
    }

    /// Asks a variant of a query that both have answered alike, perhaps by chance.
    pub fn read_variant(&mut self, variant: &Question, query: &Question) -> Verdict {
        let verdict = self.read(variant);
        if matches!(&verdict, Verdict::Differs(found) if found.what == OTHER_ROWS)
            && words::is_compound(&query.sql)
            && let (Answer::Rows(ours), Answer::Rows(theirs)) =
                (self.node.ask(variant), self.sqlite.ask(variant))
            && is_same_as(as_number, &ours, &theirs, is_ordered(&variant.sql))
        {
            return Verdict::Open("SQLite leaves the affinity of a nested compound open");
        }
        match (&verdict, self.loaded.clone()) {
            (Verdict::Differs(found), Some(setup))
                if found.what == OTHER_ROWS && self.has_several_answers(&setup, query) =>
            {
                Verdict::Open("the query within hangs on the plan")
            }
            _ => verdict,
        }
    }

    pub fn sqlite(&self) -> &Sqlite {
        &self.sqlite
    }

    /// Runs what changes something; the databases are then as after `setup` with it.
    pub fn write(&mut self, question: &Question) -> Verdict {
        let mut loaded = self.loaded.take();
        self.others = None;
        let before = self.sqlite.orphans();
        let mut verdict = self.compare(question);
        if matches!(&verdict, Verdict::Differs(found) if found.ours == "error: FOREIGN KEY constraint failed")
        {
            let after = self.sqlite.orphans();
            let count = |among: &[Vec<Value>], one| among.iter().filter(|row| *row == one).count();
            if after
                .iter()
                .any(|one| count(&after, one) > count(&before, one))
            {
                verdict = Verdict::Open(NEW_ORPHAN);
            }
        }
        if let Some(setup) = &mut loaded {
            verdict = self.unless_by_index(verdict, setup, question);
            setup.after.push(question.clone());
        }
        self.loaded = loaded;
        verdict
    }

    /// Prints what both say to each statement of a script.
    pub fn run(&mut self, script: &str) {
        let statements = statement_gate::split(script, &Limits::default()).expect("statements");
        for statement in statements {
            println!("{statement};");
            match self.compare(&Question::plain(statement)) {
                Verdict::Equal => println!("-- equal"),
                verdict => println!("-- {verdict:?}"),
            }
        }
    }

    /// All of it, from nothing. What the question is, its first word tells.
    pub fn judge(&mut self, script: &Script) -> Verdict {
        if let Err(found) = self.load(&script.setup) {
            return match found.0.question == script.question {
                true => found.1,
                false => Verdict::Skipped("the setup fails"),
            };
        }
        let verb = script
            .question
            .sql
            .get(..4)
            .unwrap_or_default()
            .to_ascii_uppercase();
        match verb.as_str() {
            "SELE" | "WITH" | "VALU" | "BEGI" => self.read(&script.question),
            _ => {
                let verdict = self.write(&script.question);
                self.loaded = None;
                verdict
            }
        }
    }

    fn compare(&mut self, question: &Question) -> Verdict {
        let (theirs, right_names) = self.sqlite.ask_named(question);
        if matches!(theirs, Answer::Late) {
            return Verdict::Skipped("SQLite takes too long");
        }
        let (ours, names) = self.node.ask_named(question);
        let differs = |what: &str| {
            Verdict::Differs(Difference {
                what: what.to_owned(),
                ours: ours.told(),
                theirs: theirs.told(),
            })
        };
        match (&ours, &theirs) {
            (Answer::Late, _) => Verdict::Skipped("only Tidegate takes too long"),
            (Answer::Rows(mine), Answer::Rows(right)) => {
                let ordered = is_ordered(&question.sql);
                match is_same(mine, right, ordered) {
                    true => compare_names(&question.sql, &names, &right_names),
                    false => {
                        self.differing.clone_from(mine);
                        differs(OTHER_ROWS)
                    }
                }
            }
            (Answer::Refused(reason), Answer::Rows(_)) => Verdict::Refused(reason),
            (Answer::Failed(error), Answer::Rows(_)) => differs(&class(error)),
            (Answer::Rows(_), Answer::Failed(error))
                if question.sql.starts_with("UPDATE")
                    && words::has_any(&question.sql, &["replace"])
                    && error.starts_with("UNIQUE constraint failed") =>
            {
                Verdict::Open(FALSE_CONFLICT)
            }
            (Answer::Rows(_), _) => {
                let writes = !is_read(&question.sql);
                match writes {
                    true => differs("only SQLite refuses it"),
                    false => Verdict::Skipped("only SQLite refuses it"),
                }
            }
            _ => Verdict::Skipped("both refuse it"),
        }
    }

    /// An index must change no answer, also not through an earlier write. Where one does in SQLite, its answer
    /// without any counts.
    fn unless_by_index(&self, verdict: Verdict, setup: &Setup, question: &Question) -> Verdict {
        if matches!(&verdict, Verdict::Differs(found) if found.what == OTHER_ROWS)
            && let Answer::Rows(rows) = Sqlite::unindexed(setup).ask(question)
            && is_same(&self.differing, &rows, is_ordered(&question.sql))
        {
            return Verdict::Open(BY_INDEX);
        }
        verdict
    }

    /// What SQLite chose or changed without having to.
    fn sqlites_own(&mut self, setup: &Setup, question: &Question) -> Option<&'static str> {
        let (Answer::Rows(ours), Answer::Rows(theirs)) =
            (self.node.ask(question), self.sqlite.ask(question))
        else {
            return None;
        };
        let ordered = is_ordered(&question.sql);
        let same = |change| is_same_as(change, &ours, &theirs, ordered);
        if words::has_any(&question.sql, &["in"]) && same(as_number) {
            return Some("SQLite changes the type of a value that IN compares");
        }
        let schema = setup.statements();
        let folds = schema
            .iter()
            .any(|statement| statement.sql.contains(" COLLATE NOCASE"));
        let picks = |asked: &Question| words::has_any(&asked.sql, &PICKS);
        let picks = setup.after.iter().chain([question]).any(picks);
        (folds && picks && same(in_lower_case)).then_some("one of several spellings that are equal")
    }

    /// True if our answer is as right as SQLite's.
    fn is_open(&mut self, setup: &Setup, question: &Question) -> bool {
        let (Answer::Rows(ours), Answer::Rows(right)) =
            (self.node.ask(question), self.sqlite.ask(question))
        else {
            return true;
        };
        is_ordered(&question.sql) && differ_in_ties(&ours, &right)
            || self.has_several_answers(setup, question)
    }

    /// True if SQLite itself gives several answers.
    fn has_several_answers(&mut self, setup: &Setup, question: &Question) -> bool {
        let Answer::Rows(right) = self.sqlite.ask(question) else {
            return true;
        };
        let ordered = is_ordered(&question.sql);
        if ordered && self.has_ties(question, right.first().map_or(0, Vec::len)) {
            return true;
        }
        // The operators of a compound fix the order of its rows, unless a scan of a table shows through.
        if !ordered && !words::is_compound(&question.sql) && self.are_some_of_many(question, &right)
        {
            return true;
        }
        if !question.is_trial()
            && let Some(sql) = words::choices(&question.sql)
            && let Answer::Rows(counts) = self.sqlite.ask(&Question::plain(sql))
            && counts.iter().flatten().any(|n| n.as_integer() > Some(1))
        {
            return true;
        }
        let others = self.others.get_or_insert_with(|| Sqlite::others(setup));
        others.iter().any(|other| match other.ask(question) {
            Answer::Rows(rows) => !is_same(&rows, &right, ordered),
            Answer::Late => true,
            // It names what a view does not have.
            _ => false,
        })
    }

    /// True when a LIMIT without an order takes some rows, and ours are others of the same.
    fn are_some_of_many(&mut self, question: &Question, right: &[Vec<Value>]) -> bool {
        let Some(sql) = words::without_limit(&question.sql) else {
            return false;
        };
        match (
            self.sqlite.ask(&Question::plain(sql)),
            self.node.ask(question),
        ) {
            (Answer::Rows(all), Answer::Rows(ours)) => {
                let is_one = |row: &Vec<Value>| all.contains(row);
                all.len() > right.len() && ours.len() == right.len() && ours.iter().all(is_one)
            }
            _ => false,
        }
    }

    /// True when more terms behind those of ORDER BY change what SQLite answers.
    fn has_ties(&self, question: &Question, columns: usize) -> bool {
        let ask = |direction: &str| {
            let sql = words::order_further(&question.sql, columns, direction);
            self.sqlite.ask(&Question::plain(sql))
        };
        match (ask("ASC"), ask("DESC")) {
            (Answer::Rows(one), Answer::Rows(other)) => one != other,
            _ => false,
        }
    }
}

/// The two databases may hold other rows afterwards.
pub const BY_INDEX: &str = "SQLite gives the same answer only without indexes";

/// Where one of several equal values is taken.
const PICKS: [&str; 7] = [
    "min",
    "max",
    "group",
    "distinct",
    "union",
    "except",
    "intersect",
];

/// In a table with a foreign key, SQLite 3.51 takes the updated row for a conflict with itself after it has replaced
/// another. The two databases then differ.
pub const FALSE_CONFLICT: &str = "SQLite fails on a key that OR REPLACE resolves";

/// SQLite counts violations, and old orphans that get a parent offset new ones. The two databases then differ.
pub const NEW_ORPHAN: &str = "SQLite makes an orphan";

/// The difference that is no error.
pub const OTHER_ROWS: &str = "other rows";

/// The difference in the names of columns.
pub const OTHER_NAMES: &str = "other column names";

fn compare_names(sql: &str, ours: &[String], theirs: &[String]) -> Verdict {
    // SQLite numbers columns of the same name, and at random from the sixth on.
    let stem = |name: &str| match name.rsplit_once(':') {
        Some((stem, number)) if number.parse::<u64>().is_ok_and(|it| it > 4) => format!("{stem}:5"),
        _ => name.to_owned(),
    };
    let pairs = ours
        .iter()
        .zip(theirs)
        .map(|(one, other)| (stem(one), stem(other)));
    let unequal = Vec::from_iter(pairs.filter(|(one, other)| one != other));
    let is_respelled = |(one, other): &(String, String)| {
        let is_written =
            |name: &String| words::has_column(sql, name.split(':').next().unwrap_or_default());
        one.eq_ignore_ascii_case(other) && (is_written(one) || is_written(other))
    };
    match ours.len() == theirs.len() && unequal.iter().all(is_respelled) {
        true if unequal.is_empty() => Verdict::Equal,
        true => {
            Verdict::Open("the letter case of a column without AS that is not written as declared")
        }
        false => Verdict::Differs(Difference {
            what: OTHER_NAMES.to_owned(),
            ours: format!("{ours:?}"),
            theirs: format!("{theirs:?}"),
        }),
    }
}

fn is_read(sql: &str) -> bool {
    let verb = sql.get(..4).unwrap_or_default();
    ["sele", "with", "valu", "begi"]
        .iter()
        .any(|read| verb.eq_ignore_ascii_case(read))
}

/// An error without what is particular in it, so that equal causes are counted together.
fn class(error: &str) -> String {
    let is_general = |word: &&str| {
        word.chars()
            .all(|c| c.is_ascii_lowercase() || ":-,".contains(c))
    };
    let words: Vec<&str> = error
        .split_whitespace()
        .filter(is_general)
        .take(12)
        .collect();
    words.join(" ")
}
