//! The translator of MySQL's SQL: any text gets a plan or a refusal, and each step of a plan is one statement.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};

use tidegate_engine::Value;
use tidegate_engine::statement_gate::{Limits, split};
use tidegate_mysql_server::fuzzing::{Slot, SqlMode, Statement, check_size, next};
use tidegate_mysql_server::sql::{Context, Definitions, Moment, Plan, Step, plan};

/// Inputs of which a statement got steps for the engine.
pub static TRANSLATED: AtomicU64 = AtomicU64::new(0);

const MODES: [&str; 2] = [
    "TRADITIONAL",
    "ANSI,NO_BACKSLASH_ESCAPES,HIGH_NOT_PRECEDENCE",
];

/// Name, columns as the engine has them, and the definition.
const TABLES: [(&str, &str, &str); 2] = [
    (
        "t",
        "id INTEGER PRIMARY KEY, s, n, d, e, b, j, m, f",
        "id BIGINT UNSIGNED NOT NULL AUTO_INCREMENT, s VARCHAR(20) NOT NULL DEFAULT '', n INT, \
         d DATETIME(3) DEFAULT CURRENT_TIMESTAMP ON UPDATE CURRENT_TIMESTAMP, e ENUM('a','b'), b BLOB, j JSON, \
         m DECIMAL(8,2), f DOUBLE, PRIMARY KEY (id), UNIQUE KEY s (s), KEY n (n, d), FULLTEXT KEY words (s)",
    ),
    (
        "u",
        "k, id, v, y, z, x, FOREIGN KEY (id) REFERENCES t (id)",
        "k CHAR(3) COLLATE utf8mb4_bin NOT NULL, id BIGINT UNSIGNED, v TEXT, y DATE, z TIME, x BIT(8), \
         PRIMARY KEY (k), CONSTRAINT up FOREIGN KEY (id) REFERENCES t (id)",
    ),
];

const MOMENT: Moment<'static> = Moment {
    now_us: 1_700_000_000_000_000,
    zone_s: 3_600,
    last_id: 1,
    row_count: 0,
    found_rows: 0,
    connection: 1,
    user: "app@host",
    kept: &[],
};

/// Plans each statement of a text, in a strict mode and in a lax one.
pub fn run(data: &[u8]) {
    let mut has_steps = false;
    for mode in MODES {
        let (mode, _) = SqlMode::read(mode).expect("a mode");
        let mut at = 0;
        while let Ok(Some(statement)) = next(data, &mut at, mode.rules) {
            has_steps |= check_size(&statement, || 0).is_ok() && translates(&statement, &mode);
        }
    }
    TRANSLATED.fetch_add(u64::from(has_steps), Ordering::Relaxed);
}

fn translates(statement: &Statement, mode: &SqlMode) -> bool {
    let given = statement.slots.iter().map(|slot| match slot {
        Slot::Literal(value, _) => value.clone(),
        Slot::Variable(_) => Value::Null,
        Slot::Given => Value::Integer(7),
    });
    let given: Vec<Value> = given.collect();
    let numbers: Vec<bool> = given.iter().map(|v| v.as_integer().is_some()).collect();
    let context = Context {
        database: "app",
        modes: mode.modes,
        found_rows: false,
        foreign_key_checks: true,
        numbers: &numbers,
        variables: &[],
        definitions: definitions(),
    };
    let Plan::Run(steps) = plan(&statement.shape, &context) else {
        return false;
    };
    steps.iter().for_each(|step| check(step, &given));
    true
}

/// No name or string of the client has ended its quotes, and each value is bound or refused.
fn check(step: &Step, given: &[Value]) {
    if let Ok(statements) = split(&step.sql, &Limits::default()) {
        assert_eq!(statements.len(), 1, "{:?}", step.sql);
    }
    for parameter in &step.parameters {
        parameter.value(given, &MOMENT).ok();
    }
}

fn definitions() -> &'static Definitions {
    static READ: OnceLock<Definitions> = OnceLock::new();
    READ.get_or_init(|| {
        let create = |name: &str, columns: &str| format!("CREATE TABLE {name} ({columns})");
        let schema = TABLES.map(|(name, columns, _)| {
            let row = ["table", name, name, &create(name, columns)];
            row.map(Value::from).to_vec()
        });
        let own = TABLES.map(|(name, _, own)| vec![name.into(), create(name, own).into()]);
        let read = Definitions::read([&schema, &own]);
        let has_types = |name| read.table(name).is_some_and(|table| table.keys.len() > 1);
        assert!(has_types("t"), "the definition was not taken");
        read
    })
}
