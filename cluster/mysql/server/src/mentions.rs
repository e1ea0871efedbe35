//! Which databases a statement names, read from its words before it is translated for one of them.
//!
//! This decides only where a statement runs. The translator sees one database, and refuses the name of any other.

use std::collections::HashSet;
use std::iter::Peekable;

use tidegate_mysql_schema::program;
use tidegate_mysql_wire::literals::{Slot, Statement};
use tidegate_mysql_wire::words::{Kind, Word, each_word};

/// The translator refuses deeper statements.
const DEPTH_MAX: usize = 1_024;
/// `default` has two names, so three tell that there are two databases.
const NAMES_MAX: usize = 3;
const DEFINING: &[&str] = &["CREATE", "ALTER", "DROP"];
const SYSTEM_SCHEMAS: &[&str] = &["information_schema", "mysql", "performance_schema", "sys"];
/// These may stand where a table is expected.
const FILLERS: &[&str] = &[
    "IF",
    "NOT",
    "EXISTS",
    "IGNORE",
    "LOW_PRIORITY",
    "HIGH_PRIORITY",
    "DELAYED",
    "LATERAL",
    "TO",
    "AS",
];
/// These end a list of tables.
const CLAUSES: &[&str] = &[
    "SELECT",
    "WHERE",
    "SET",
    "GROUP",
    "ORDER",
    "HAVING",
    "LIMIT",
    "VALUES",
    "RETURNING",
    "UPDATE",
    "DELETE",
    "COLUMN",
];

/// See the module's head.
#[derive(Debug, Default)]
pub(super) struct Mentions {
    /// The databases that it names, in lower case.
    pub named: Vec<String>,
    /// It needs the selected database.
    pub selected: bool,
    /// It reads what `information_schema` says of tables.
    pub catalogue: bool,
    /// It lists databases.
    pub lists: bool,
    /// It lists or kills sessions.
    pub sessions: bool,
    /// It compares a schema column of the catalogue with the parameters at these places.
    pub compared: Vec<usize>,
    /// It asks for tablespaces, as `mysqldump` does for all its databases at once. None has any.
    reads_files: bool,
}

/// What stands between two brackets.
#[derive(Default)]
struct Level {
    /// A comma is followed by a table.
    lists_tables: bool,
    /// FROM is followed by a table, unlike in `EXTRACT(… FROM …)`.
    is_query: bool,
    /// Inside WITH; true if that is RECURSIVE.
    with: Option<bool>,
    /// The table of WITH that is being defined, and those before it.
    defining: Option<String>,
    defined: HashSet<String>,
}

/// A word, or a name with dots.
struct Path<'a> {
    first: Word<'a>,
    parts: Vec<String>,
}

impl<'a> Path<'a> {
    fn read(words: &mut Peekable<impl Iterator<Item = Word<'a>>>) -> Option<Self> {
        let (first, mut parts) = (words.next()?, Vec::new());
        let mut next = Some(first).filter(|it| it.kind != Kind::Mark);
        while let Some(word) = next {
            next = words.next_if(|it| {
                it.kind != Kind::Mark
                    && (word.text.ends_with('.') || it.text.starts_with('.'))
                    && !is_number(&word)
                    && !is_number(it)
            });
            match word.kind {
                _ if parts.len() > 3 => {}
                Kind::Plain if next.is_none() && parts.is_empty() && !word.text.contains('.') => {}
                Kind::Plain => parts.extend(
                    word.text
                        .split('.')
                        .filter(|it| !it.is_empty())
                        .take(4)
                        .map(str::to_owned),
                ),
                _ => parts.push(word.name()),
            }
        }
        Some(Self { first, parts })
    }

    fn is(&self, any: &[&str]) -> bool {
        self.parts.is_empty() && is_among(self.first.text, any)
    }

    fn last(&self) -> &str {
        self.parts.last().map_or(self.first.text, String::as_str)
    }
}

impl Mentions {
    /// Of a statement without its values.
    pub fn of(shape: &str) -> Self {
        let (mut found, mut words) = (Self::default(), each_word(shape).peekable());
        let paths = || {
            let mut words = each_word(shape).peekable();
            Vec::from_iter(std::iter::from_fn(|| Path::read(&mut words)).take(10))
        };
        let Some(verb) = words.peek().copied() else {
            return found;
        };
        if verb.is("CALL")
            && let Some(procedure) = paths().get(1)
        {
            found.table(procedure);
            return found;
        }
        if verb.is("SHOW") {
            found.show(&paths());
            return found;
        }
        let is = |any: &[&str]| is_among(verb.text, any);
        if is(DEFINING)
            && let Some((_, name)) = program_path(shape)
        {
            found.table(&name);
            return found;
        }
        if is(&["ALTER", "DESC", "DESCRIBE", "EXPLAIN"]) {
            match &paths()[1..] {
                [what, name, ..] if what.is(&["DATABASE", "SCHEMA"]) => match name.is(&[
                    "DEFAULT",
                    "CHARACTER",
                    "CHAR",
                    "CHARSET",
                    "COLLATE",
                    "ENCRYPTION",
                    "READ",
                ]) {
                    true => found.selected = true,
                    false => found.database(name.last()),
                },
                [table] | [table, _] if !verb.is("ALTER") && !table.is(&["SELECT", "TABLE"]) => {
                    found.table(table)
                }
                _ => {}
            }
        }
        found.sessions = verb.is("KILL");
        found.tables(verb, &mut words);
        if found.reads_files {
            found.compared.clear();
        }
        let needs_one = is(&[
            "INSERT", "REPLACE", "UPDATE", "DELETE", "CREATE", "ALTER", "DROP", "RENAME",
            "TRUNCATE", "LOCK",
        ]);
        let locks_all =
            verb.is("FLUSH") && each_word(shape).any(|it| it.is("LOCK") || it.is("EXPORT"));
        found.selected |= found.named.is_empty() && (needs_one || locks_all);
        found
    }

    fn show(&mut self, all: &[Path<'_>]) {
        let all = all[1..]
            .iter()
            .skip_while(|it| it.is(&["FULL", "EXTENDED", "OPEN"]));
        let all = Vec::from_iter(all.take_while(|it| !it.is(&["LIKE", "WHERE"])));
        let [what, rest @ ..] = &all[..] else {
            return;
        };
        self.lists = what.is(&["DATABASES", "SCHEMAS"]);
        self.sessions = what.is(&["PROCESSLIST"]);
        let of_table = what.is(&["COLUMNS", "FIELDS", "INDEX", "INDEXES", "KEYS"]);
        let of_database = what.is(&["TABLES", "TABLE", "TRIGGERS", "EVENTS"]);
        match rest {
            [kind, .., name] if what.is(&["CREATE"]) && kind.is(&["DATABASE", "SCHEMA"]) => {
                self.database(name.last())
            }
            [_, table] if of_table || what.is(&["CREATE"]) => self.table(table),
            [_, name] if what.is(&["TABLES"]) && is_among(name.last(), &["information_schema"]) => {
            }
            [.., _, name] if of_table || of_database => self.database(name.last()),
            _ => self.selected = of_database,
        }
    }

    fn tables<'a>(&mut self, verb: Word<'a>, words: &mut Peekable<impl Iterator<Item = Word<'a>>>) {
        let verb_is = |any: &[&str]| is_among(verb.text, any);
        let defines = verb_is(DEFINING);
        let (mut outer, mut level) = (Vec::<Level>::new(), Level::default());
        let (mut expects, mut compares, mut before) = (false, false, "");
        // Parameters so far, tables so far, and words since the last table.
        let (mut parameters, mut tables, mut since) = (0, 0, 0);
        while let Some(path) = Path::read(words) {
            let after = std::mem::replace(&mut before, path.first.text);
            if path.first.kind == Kind::Mark {
                compares &= path.is(&["?", "=", "(", ","]);
                match path.first.text {
                    "(" if outer.len() == DEPTH_MAX => return,
                    "(" => outer.push(std::mem::replace(
                        &mut level,
                        Level {
                            lists_tables: expects,
                            ..Level::default()
                        },
                    )),
                    ")" => (level, expects) = (outer.pop().unwrap_or_default(), false),
                    "," => {
                        level.defined.extend(level.defining.take());
                        expects = level.lists_tables;
                    }
                    "?" => {
                        self.compared.extend(
                            (compares && self.compared.len() < DEPTH_MAX).then_some(parameters),
                        );
                        parameters += 1;
                    }
                    _ => {}
                }
                continue;
            }
            since += 1;
            compares = (compares && path.is(&["IN"]))
                || is_among(
                    path.last(),
                    &[
                        "TABLE_SCHEMA",
                        "SCHEMA_NAME",
                        "CONSTRAINT_SCHEMA",
                        "TRIGGER_SCHEMA",
                        "EVENT_OBJECT_SCHEMA",
                        "ROUTINE_SCHEMA",
                        "SPECIFIC_SCHEMA",
                    ],
                );
            let is_call = words.peek().is_some_and(|it| it.is("("));
            let is_head = tables == 0 && outer.is_empty() && !level.is_query;
            // FOR UPDATE, and index hints.
            if after.eq_ignore_ascii_case("FOR") || (expects && path.is(FILLERS)) {
                continue;
            }
            if path.is(CLAUSES) {
                level.defined.extend(level.defining.take());
                level.is_query |= path.is(&["SELECT", "DELETE"]);
                expects = path.is(&["UPDATE"]) && !is_among(after, &["KEY", "ON"]);
                (level.lists_tables, level.with) = (expects, None);
            } else if path.is(&["WITH"]) {
                let is_other = words
                    .peek()
                    .is_some_and(|it| is_among(it.text, &["ROLLUP", "PARSER"]));
                (expects, level.lists_tables) = (false, false);
                level.with = (!is_other).then(|| words.next_if(|it| it.is("RECURSIVE")).is_some());
            } else if let Some(is_recursive) = level.with.filter(|_| level.defining.is_none()) {
                let name = path.last().to_lowercase();
                level.defined.extend(is_recursive.then(|| name.clone()));
                level.defining = Some(name);
            } else if (level.is_query && path.is(&["FROM"]))
                || (path.is(&["USING"]) && level.lists_tables && !is_call)
            {
                (expects, level.lists_tables) = (true, true);
            } else if path.is(&["TABLE"]) || (is_head && !expects && path.is(&["TABLES", "VIEW"])) {
                (expects, level.lists_tables) = (true, is_head && !verb_is(&["CREATE", "ALTER"]));
            } else if path.is(&["JOIN"])
                || (level.lists_tables && path.is(&["STRAIGHT_JOIN"]))
                || (is_head
                    && !defines
                    && !is_call
                    && path.is(&["INSERT", "REPLACE", "INTO", "TRUNCATE"]))
                || (is_head && defines && path.is(&["ON"]))
                || (verb.is("CREATE") && (tables, since) == (1, 1) && path.is(&["LIKE"]))
                || (verb.is("RENAME") && path.is(&["TO"]))
                || (verb.is("ALTER") && path.is(&["RENAME"]))
            {
                expects = true;
            } else if std::mem::take(&mut expects)
                || (path.parts.len() > 1 && after.eq_ignore_ascii_case("REFERENCES"))
            {
                let name = path.last().to_lowercase();
                let is_defined = path.parts.len() < 2
                    && outer
                        .iter()
                        .chain([&level])
                        .any(|it| it.defined.contains(&name));
                if !is_defined && !path.is(&["DUAL", "JSON_TABLE", "INDEX", "KEY"]) {
                    self.table(&path);
                }
                (tables, since) = (tables + 1, 0);
            } else if is_call && path.is(&["GET_LOCK", "IS_FREE_LOCK", "IS_USED_LOCK"]) {
                self.selected = true;
            }
        }
    }

    fn table(&mut self, path: &Path<'_>) {
        match &path.parts[..] {
            [schema, table] if is_among(schema, SYSTEM_SCHEMAS) => {
                self.reads_files |= is_among(table, &["FILES"]);
                self.sessions |= is_among(table, &["PROCESSLIST"]);
                self.lists |= is_among(table, &["SCHEMATA"]);
                self.catalogue |= !is_among(table, &["SCHEMATA", "PROCESSLIST"]);
            }
            [database, _, ..] => self.database(database),
            _ => self.selected = true,
        }
    }

    fn database(&mut self, name: &str) {
        let name = name.to_ascii_lowercase();
        if self.named.len() < NAMES_MAX && !self.named.contains(&name) {
            self.named.push(name);
        }
    }
}

/// Returns the kind and the name of the stored program that a statement creates, alters or drops.
pub(super) fn defined_program(shape: &str) -> Option<(program::Kind, String)> {
    program_path(shape).map(|(kind, name)| (kind, name.last().to_owned()))
}

fn program_path(shape: &str) -> Option<(program::Kind, Path<'_>)> {
    let mut words = each_word(shape).peekable();
    words.next_if(|it| is_among(it.text, DEFINING))?;
    while words
        .next_if(|it| is_among(it.text, &["OR", "REPLACE"]))
        .is_some()
    {}
    let kind_of = |word: &Word<'_>| program::Kind::of(&word.text.to_ascii_uppercase());
    if words.next_if(|it| it.is("DEFINER")).is_some() {
        while words
            .next_if(|it| kind_of(it).is_none() && !is_among(it.text, &["VIEW", "EVENT"]))
            .is_some()
        {}
    }
    let kind = kind_of(&words.next()?)?;
    while words
        .next_if(|it| is_among(it.text, &["IF", "NOT", "EXISTS"]))
        .is_some()
    {}
    Some((kind, Path::read(&mut words)?))
}

/// True for `@@collation_database` and the like.
pub(super) fn reads_database_variable(statement: &Statement) -> bool {
    let is_of_database = |name: &str| name.to_ascii_lowercase().ends_with("_database");
    statement
        .slots
        .iter()
        .any(|slot| matches!(slot, Slot::Variable(name) if is_of_database(name)))
}

fn is_among(word: &str, any: &[&str]) -> bool {
    any.iter().any(|it| it.eq_ignore_ascii_case(word))
}

fn is_number(word: &Word<'_>) -> bool {
    word.text != "."
        && word
            .text
            .bytes()
            .all(|it| it == b'.' || it.is_ascii_digit())
}
