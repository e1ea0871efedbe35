//! MySQL hides an object from a user who has no right to it, so a dump and a comparison both miss it.

use super::server::Server;
use crate::Failure;

/// Each right shows a kind of object.
const NEEDED: [(&str, &str); 4] = [
    ("SELECT", "tables"),
    ("TRIGGER", "triggers"),
    ("EXECUTE", "routines"),
    ("EVENT", "events"),
];

/// Returns a sentence for each kind of object that the source may hide.
pub(super) async fn warnings(source: &mut Server) -> Result<Vec<String>, Failure> {
    let database = source
        .texts::<1>("SELECT DATABASE()")
        .await?
        .as_flattened()
        .concat();
    // A server without grant tables refuses this statement, and hides nothing.
    let Ok(grants) = source.texts::<1>("SHOW GRANTS").await else {
        return Ok(Vec::new());
    };
    let held = Vec::from_iter(
        grants
            .iter()
            .filter_map(|[grant]| rights_in(grant, &database))
            .flat_map(|rights| rights.split(", ")),
    );
    let lacking = NEEDED
        .iter()
        .filter(|(right, _)| !held.contains(right) && !held.contains(&"ALL PRIVILEGES"));
    Ok(Vec::from_iter(lacking.map(|(right, objects)| {
        format!("The source may hide {objects} from this user. Grant {right} on {database}.*, and compare again.")
    })))
}

/// Returns the list of a grant's rights, if it covers the whole database.
fn rights_in<'g>(grant: &'g str, database: &str) -> Option<&'g str> {
    let (rights, rest) = grant.strip_prefix("GRANT ")?.split_once(" ON ")?;
    let (pattern, user) = rest.split_once(".* TO ")?;
    // Only Tidegate names no user, and it has no rights for kinds of objects.
    if user == "CURRENT_USER" {
        return Some("ALL PRIVILEGES");
    }
    let pattern = pattern.replace(['`', '\\'], "");
    let prefix = pattern.strip_suffix(['*', '%']);
    (pattern == database || prefix.is_some_and(|prefix| database.starts_with(prefix)))
        .then_some(rights)
}
