//! Reads `cases.sql`, whose head describes the fields.

#[derive(Default)]
pub struct Case<'t> {
    pub name: &'t str,
    pub places: Vec<&'t str>,
    pub facts: Vec<&'t str>,
    pub gate: Vec<&'t str>,
    pub file: Vec<&'t str>,
    pub is_bare: bool,
    pub steps: Vec<Step<'t>>,
}

pub struct Step<'t> {
    pub sql: &'t str,
    /// The number of its connection: 0 or 1.
    pub connection: usize,
    pub engine: Option<&'t str>,
    pub right: Option<&'t str>,
}

/// Reads a file of this directory. A change of it therefore needs no compilation.
pub fn read(name: &str) -> String {
    let root = env!("CARGO_MANIFEST_DIR");
    std::fs::read_to_string(format!("{root}/tests/facts/workarounds/{name}")).unwrap()
}

impl<'t> Case<'t> {
    pub fn all(text: &'t str) -> Vec<Self> {
        text.split("\n-- ## ").skip(1).map(Self::parse).collect()
    }

    fn parse(text: &'t str) -> Self {
        let mut lines = text.lines().filter(|line| !line.is_empty());
        let mut case = Self {
            name: lines.next().unwrap(),
            ..Self::default()
        };
        for line in lines {
            match line.split_once(": ") {
                Some(("-- in", places)) => case.places.extend(places.split(' ')),
                Some(("-- fact", test)) => case.facts.push(test),
                Some(("-- gate", names)) => case.gate.extend(names.split(' ')),
                Some(("-- file", sql)) => case.file.push(sql),
                _ if line.starts_with("--") => case.is_bare |= line == "-- bare",
                _ => case.steps.push(Step::parse(line)),
            }
        }
        assert!(
            !case.places.is_empty(),
            "{} has no `-- in:` line",
            case.name
        );
        case.is_bare |= !case.file.is_empty();
        case
    }
}

impl<'t> Step<'t> {
    fn parse(line: &'t str) -> Self {
        let cut = |text: &'t str, mark| {
            text.split_once(mark)
                .map_or((text, None), |(rest, it)| (rest, Some(it)))
        };
        let (rest, right) = cut(line, " -- right: ");
        let (sql, engine) = cut(rest, " -- engine: ");
        Self {
            sql,
            connection: sql.starts_with("/* other */").into(),
            engine,
            right,
        }
    }
}
