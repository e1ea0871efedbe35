//! One affinity for each column of a compound that is read as a table.
//!
//! Where its SELECTs have different ones, SQLite may apply any of them, and another at each place of one query
//! ("Datatypes In SQLite", 3.3.1). Such a query has no right answer, so none is generated.

use super::Field;

/// The type that has the affinity of a column's declaration.
pub(super) fn of_declaration(declaration: &str) -> &'static str {
    let declared = declaration.split(' ').next().unwrap_or_default();
    let declared = declared.to_ascii_uppercase();
    let has = |words: &[&str]| words.iter().any(|word| declared.contains(word));
    if has(&["INT"]) {
        "INTEGER"
    } else if has(&["CHAR", "TEXT"]) {
        "TEXT"
    } else if declared.is_empty() || has(&["BLOB"]) {
        "BLOB"
    } else if has(&["REAL", "FLOA", "DOUB"]) {
        "REAL"
    } else {
        "NUMERIC"
    }
}

/// A SELECT of a compound.
pub(super) struct Arm {
    pub outputs: Vec<Field>,
    /// All that it could show.
    pub fields: Vec<Field>,
    /// What follows FROM.
    pub rest: String,
}

/// Gives each output the affinity of the first SELECT's, by another column or else a CAST. Where that affinity is not
/// known, or a CAST would make blobs, a `+` takes it from all.
pub(super) fn unify(arms: &mut [Arm]) {
    for at in 0..arms[0].outputs.len() {
        let wanted = arms[0].outputs[at].affinity;
        let fits = |field: &&Field| field.affinity == wanted;
        let all_fit = arms.iter().all(|arm| arm.fields.iter().any(|f| fits(&f)));
        let wanted = wanted.filter(|wanted| all_fit || *wanted != "BLOB");
        for arm in &mut *arms {
            let output = &arm.outputs[at];
            let fitting = std::iter::once(output).chain(&arm.fields).find(fits);
            arm.outputs[at].text = match (wanted, fitting) {
                (None, _) => format!("+{}", output.text),
                (Some(_), Some(field)) => field.text.clone(),
                (Some(wanted), None) => format!("CAST({} AS {wanted})", output.text),
            };
        }
    }
}
