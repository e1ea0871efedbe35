//! What applications ask: a schema with rows, and statements over it.
//!
//! Nothing here knows what the right answer is; C SQLite does. So the grammar may be wide: any
//! expression stands wherever SQL lets it stand, and what has no single right answer (a LIMIT
//! without an order) is found out by the judge, not avoided here. What matters is that values
//! meet: few ids, few names in several spellings, many NULLs, and numbers written as texts.
//!
//! Two things make statements look like those of programs: the shapes of `mappers`, and a style for
//! each case (names in capitals or not, quoted or not, tables by their own names or by aliases).

mod affinity;
mod conditions;
mod expressions;
mod forms;
mod kinds;
mod limits;
mod mappers;
mod queries;
mod reports;
mod rng;
mod schema;
mod slow_shapes;
mod sources;
mod values;
mod writes;

use crate::script::{Question, Table};
pub use rng::Rng;

/// Reads asked of one schema.
const READS: usize = 24;
/// Reads of the shapes that are rewritten for speed, asked of a schema of their own.
const SLOW_READS: usize = 60;
/// Writes after them; the tables are compared after each.
const WRITES: usize = 5;
/// Statements whose literals are sent as parameters, in percent.
const BOUND: usize = 30;

/// What the values of a column are about, whatever type it was declared with.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Id,
    Count,
    Price,
    Flag,
    State,
    Name,
    Day,
    Json,
    Any,
}

const NUMBERS: &[Kind] = &[Kind::Id, Kind::Count, Kind::Price, Kind::Flag];
const TEXTS: &[Kind] = &[Kind::State, Kind::Name, Kind::Day];

/// A column as expressions name it.
#[derive(Debug, Clone)]
pub struct Field {
    text: String,
    /// Its name alone, for USING.
    name: String,
    kind: Kind,
    affinity: Option<&'static str>,
}

/// A table, view or WITH table that can be read.
#[derive(Debug, Clone)]
struct Relation {
    name: String,
    columns: Vec<Column>,
    /// Only tables can be written.
    is_table: bool,
    /// Its `id` is unique.
    is_keyed: bool,
}

#[derive(Debug, Clone)]
struct Column {
    name: String,
    kind: Kind,
    /// The relation whose `id` it holds.
    refers: Option<usize>,
    /// Known for the ordinary columns of tables.
    affinity: Option<&'static str>,
}

/// How the program of this case writes SQL.
struct Style {
    quote: char,
    own_names: bool,
}

/// One schema, its rows, and what is asked.
#[derive(Default)]
pub struct Case {
    pub tables: Vec<Table>,
    /// Indexes, views and triggers.
    pub objects: Vec<String>,
    pub reads: Vec<Question>,
    pub writes: Vec<Question>,
    /// Asked after each write, besides the rows of all tables.
    pub checks: Vec<Question>,
    /// The statements are also respelled and nested.
    pub has_variants: bool,
}

pub struct Generator {
    rng: Rng,
    relations: Vec<Relation>,
    style: Style,
    aliases: usize,
    /// Tables that the present statement has named without an alias.
    named: Vec<String>,
}

impl Case {
    /// Only the shapes that are rewritten for speed.
    pub fn slow(seed: u64) -> Self {
        let mut generator = Generator::new(seed);
        let (tables, mut objects) = generator.schema();
        objects.extend(generator.more_indexes());
        let read = |_| {
            generator.begin_statement();
            let sql = generator.slow_shape();
            generator.question(sql)
        };
        let reads = (0..SLOW_READS).map(read).collect();
        let write = |_| {
            generator.begin_statement();
            let sql = generator.slow_write();
            generator.question(sql)
        };
        Self {
            tables,
            objects,
            reads,
            writes: (0..WRITES).map(write).collect(),
            ..Self::default()
        }
    }

    pub fn new(seed: u64) -> Self {
        let mut generator = Generator::new(seed);
        let (tables, objects) = generator.schema();
        let reads = (0..READS).map(|_| generator.read()).collect();
        let writes = (0..WRITES).map(|_| generator.write()).collect();
        Self {
            tables,
            objects,
            reads,
            writes,
            ..Self::default()
        }
    }
}

impl Generator {
    fn new(seed: u64) -> Self {
        let mut rng = Rng::new(seed);
        let style = Style {
            quote: rng.pick(&['"', '"', '`', ' ']),
            own_names: rng.chance(50),
        };
        Self {
            rng,
            relations: Vec::new(),
            style,
            aliases: 0,
            named: Vec::new(),
        }
    }

    fn read(&mut self) -> Question {
        self.begin_statement();
        let sql = match self.rng.below(100) {
            0..30 => self.mapped(),
            _ => self.query(),
        };
        self.question(sql)
    }

    fn write(&mut self) -> Question {
        self.begin_statement();
        let sql = self.writing();
        self.question(sql)
    }

    fn begin_statement(&mut self) {
        self.aliases = 0;
        self.named.clear();
    }

    fn question(&mut self, sql: String) -> Question {
        Question {
            sql,
            is_bound: self.rng.chance(BOUND),
        }
    }

    /// A name as this program writes it. One that needs quotes has them.
    fn quoted(&self, name: &str) -> String {
        match self.style.quote {
            ' ' => name.to_owned(),
            quote => format!("{quote}{name}{quote}"),
        }
    }

    fn alias(&mut self) -> String {
        self.aliases += 1;
        format!("t{}", self.aliases)
    }

    fn relation(&mut self) -> Relation {
        self.rng.pick(&self.relations)
    }
}
