//! Generated declarations and chains of ALTER, in every layout, compared with SQLite after each statement.

use tidegate_engine::testing::Copies;
use tidegate_testing::sizes::{expects_rare_cases, seeds, sized};

use crate::inspected::Bench;

const STATEMENTS: usize = 30;

/// Tables and columns share some names, and some are keywords or functions.
const TABLES: [&str; 5] = ["t", "Users", "a", "my table", "action"];
const COLUMNS: [&str; 8] = ["a", "b", "userId", "key", "length", "t", "ö ü", "text"];
const TYPES: [&str; 10] = [
    "",
    "integer",
    "Text",
    "VARCHAR~(~12~)",
    "DECIMAL(10~,~2)",
    "double_precision",
    "unsigned big int",
    "\"my type\"",
    "F32_BLOB(3)",
    "datetime",
];
const DEFAULTS: [&str; 10] = [
    "-~1",
    "+2.50",
    "0.0",
    "'it''s, (a)'",
    "(~1~+~2~)",
    "false",
    "NULL",
    "x'00ff'",
    "(lower~('a'))",
    "1e3",
];

struct Generator(u64);

impl Generator {
    fn below(&mut self, bound: usize) -> usize {
        self.0 = self
            .0
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        (self.0 >> 33) as usize % bound
    }

    fn pick<T: Clone>(&mut self, all: &[T]) -> T {
        all[self.below(all.len())].clone()
    }

    /// In one of the ways to quote it.
    fn name(&mut self, name: &str) -> String {
        match self.below(6) {
            0 => format!("`{name}`"),
            1 => format!("[{name}]"),
            way if way == 2 || name.contains(' ') => format!("\"{name}\""),
            _ => name.to_owned(),
        }
    }

    fn one_of(&mut self, names: &[impl AsRef<str>]) -> String {
        let at = self.below(names.len());
        self.name(names[at].as_ref())
    }

    /// `_` becomes some space, and `~` some or none.
    fn laid_out(&mut self, sql: &str) -> String {
        let sql = sql.replace("F32_", "F32\0");
        let spaces = [" ", " ", " ", "  ", "\n\t", " /* a) 'b */ ", " -- t(\n"];
        let pieces = sql.chars().map(|c| match c {
            '_' => self.pick(&spaces).to_owned(),
            '~' => self.pick(&["", "", " "]).to_owned(),
            '\0' => "_".to_owned(),
            c => c.to_string(),
        });
        pieces.collect()
    }

    fn column(&mut self, name: &str, table: &Table) -> String {
        let mut text = format!("{} {}", self.name(name), self.pick(&TYPES));
        if self.below(2) == 0 {
            text += &format!("_default {}", self.pick(&DEFAULTS));
        }
        let (own, parent) = (self.name(name), self.name(&table.name));
        text += &match self.below(9) {
            0 => format!("_CHECK~(length({own})~<~9 or {own}_<>_'a')"),
            1 => format!("_references {parent}~({})", self.one_of(&table.columns)),
            2 => format!("_REFERENCES {parent}_ON DELETE set null"),
            3 => "_collate NOCASE".to_owned(),
            _ => String::new(),
        };
        text.trim_end().to_owned()
    }

    fn create_table(&mut self, other: &Table) -> String {
        let first = self.below(COLUMNS.len() - 3);
        let names = &COLUMNS[first..first + 2 + self.below(3)];
        let mut items: Vec<String> = names.iter().map(|name| self.column(name, other)).collect();
        let (own, parent) = (self.one_of(names), self.name(&other.name));
        items.extend(match self.below(8) {
            0 => Some(format!("primary key~({own}_desc)")),
            1 => Some(format!("CONSTRAINT a_UNIQUE~({own} collate nocase)")),
            2 => Some(format!("check~(cast({own} as text)_not null)")),
            3 => Some(format!(
                "FOREIGN KEY~({own})_REFERENCES {parent}({})",
                self.one_of(&other.columns)
            )),
            _ => None,
        });
        let head = self.pick(&["CREATE TABLE ", "create_table_if not exists_main."]);
        format!("{head}{}~(~{}~)", self.one_of(&TABLES), items.join("~,_"))
    }

    fn statement(&mut self, tables: &[Table], number: usize) -> String {
        let (table, other) = (self.pick(tables), self.pick(tables));
        let (t, o) = (self.name(&table.name), self.name(&other.name));
        let (a, b) = (self.one_of(&table.columns), self.one_of(&table.columns));
        let theirs = self.one_of(&other.columns);
        let sql = match self.below(15) {
            0..=2 => self.create_table(&other),
            3 => format!("create index i{number}_on {t}~({a}_desc,~abs({b}))_where {b}~<>~'b'"),
            14 => {
                let schema = self.pick(&["", "", "main."]);
                format!("create unique index i{number}_on {t}~({a})_where {schema}{t}~.~{b}~>~0")
            }
            // With one table twice and only one alias, the engine does not follow RENAME COLUMN.
            4 if table.name == other.name => {
                format!("create view v{number}_as select {a} as p_from {t}_where {t}.{b}~==~'t'")
            }
            4 => format!(
                "create view v{number}_as select {t}.{a} as p,_x.{theirs} as q_from {t},_{o} x_where {t}.{b}~==~'t'"
            ),
            5 => format!(
                "create trigger g{number}_after update of {a}_on {t}_when new.{b}~<>~'a'_\
                 begin_update {o} set {theirs}~=~old.{a};_end"
            ),
            6 | 7 => {
                let name = self.pick(&COLUMNS);
                let word = self.pick(&["", "column_"]);
                format!("alter table {t}_add_{word}{}", self.column(name, &other))
            }
            8 => format!("ALTER TABLE {t}_DROP COLUMN {a}"),
            9 | 10 => format!("ALTER TABLE {t}_RENAME TO {}", self.one_of(&TABLES)),
            _ => {
                let free = COLUMNS
                    .into_iter()
                    .filter(|c| !table.columns.iter().any(|own| own == c));
                let free: Vec<&str> = free.chain(["c"]).collect();
                format!("ALTER TABLE {t}_RENAME {a}_TO {}", self.one_of(&free))
            }
        };
        self.laid_out(&sql)
    }

    /// Gives a column a new definition, and returns the statement.
    async fn alter_column(&mut self, bench: &mut Bench, tables: &[Table]) -> Option<String> {
        let (table, other) = (self.pick(tables), self.pick(tables));
        let column = self.pick(&table.columns);
        let definition = self.column(&column, &other);
        let (table, definition) = (table.name, self.laid_out(&definition));
        let sql = format!("ALTER TABLE [{table}] ALTER COLUMN [{column}] TO {definition}");
        match bench.alter_column(&table, &column, &definition).await {
            Ok(()) => Some(sql),
            Err(error) if error.contains("the row id") => None,
            Err(error) => panic!("{sql}: {error}"),
        }
    }
}

#[derive(Clone)]
struct Table {
    name: String,
    columns: Vec<String>,
}

async fn tables(bench: &mut Bench) -> Vec<Table> {
    let unquoted = |text: &String| text.trim_matches('\'').to_owned();
    let mut tables = Vec::new();
    let names = "SELECT name FROM sqlite_schema WHERE type = 'table' ORDER BY name";
    for name in bench.answer(names).await {
        let columns = format!("SELECT name FROM pragma_table_info({name})");
        tables.push(Table {
            name: unquoted(&name),
            columns: bench.answer(&columns).await.iter().map(unquoted).collect(),
        });
    }
    tables
}

#[tokio::test]
async fn generated_declarations_and_alters_give_the_texts_of_sqlite() {
    let count = sized(1, 8, 40);
    let mut ran = 0;
    for seed in seeds(0, count) {
        let (mut generator, mut bench) = (Generator(seed), Bench::new().await);
        let dir = tempfile::tempdir().unwrap();
        let mut copies = Copies::of(bench.store(), dir.path()).unwrap();
        let mut script = "CREATE TABLE first(a, b)".to_owned();
        bench.run(&script).await;
        let mut known = tables(&mut bench).await;
        for number in 0..STATEMENTS {
            let done = if generator.below(8) == 0 {
                generator.alter_column(&mut bench, &known).await
            } else {
                let sql = generator.statement(&known, number);
                bench.try_run(&sql).await.then_some(sql)
            };
            if let Some(sql) = done {
                ran += 1;
                script = format!("{script};\n{sql}");
                bench.as_declared(&format!("seed {seed}:\n{script}")).await;
                known = tables(&mut bench).await;
            }
        }
        let found = copies.check(bench.store());
        assert!(found.is_ok(), "{found:?} in seed {seed}:\n{script}");
    }
    assert!(
        !expects_rare_cases() || ran > count * STATEMENTS as u64 / 2,
        "only {ran} statements ran"
    );
}
