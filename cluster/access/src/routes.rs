//! What each HTTP path means: the role that it needs, who answers it, and whether it is audited (ADR 370).
//!
//! [`ROUTES`] has one row for each path. Authentication, the routing to named databases, the tunnels between shards,
//! the dashboard's relay and the OpenAPI document all read it. Paths are looked up as they were sent, without
//! `/db/NAME` and `/fresh/LEVEL`.

mod operation;
mod row;
mod table;

pub use operation::{Content, Operation};
pub use row::{Hrana, Listener, Need, Part, Reach, Route};
pub use table::ROUTES;

/// The row with exactly this path, or else the pattern with the longest fixed beginning that the path shares.
pub fn route_of(path: &str) -> &'static Route {
    let by_pattern = || {
        let matching = ROUTES
            .iter()
            .filter(|it| it.stem().is_some_and(|stem| path.starts_with(stem)));
        matching.max_by_key(|it| it.stem().map(str::len))
    };
    let exact = ROUTES.iter().find(|it| it.path == path);
    exact
        .or_else(by_pattern)
        .expect("the last row matches every path")
}

/// What a path of the client listener requires. A path that nobody thought of is not open.
pub fn need(path: &str) -> Need {
    route_of(path).need
}

/// True if a path may lead to the change feed. Another shard removes prefixes such as `/shard/NAME`, but only the node
/// that the client talks to can check the token again.
pub fn is_feed(path: &str) -> bool {
    path.ends_with(table::CHANGES)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::auth::Role;

    #[test]
    fn no_row_is_hidden_by_one_with_other_rules() {
        let rules = |it: &Route| (it.need, it.reach, it.is_polled, it.rechecks_token);
        for row in ROUTES {
            let found = route_of(&row.path.replace(['{', '*', '}'], ""));
            assert_eq!(rules(found), rules(row), "{}", row.path);
        }
    }

    #[test]
    fn an_unknown_path_has_the_rules_of_its_beginning() {
        for (path, role, reach) in [
            ("", Role::Read, Reach::Node),
            ("/version/", Role::Read, Reach::Node),
            ("//v2/pipeline", Role::Read, Reach::Node),
            ("/admin/v1/kill/", Role::Admin, Reach::Node),
            ("/admin/v1/databases2", Role::Admin, Reach::Catalog),
            ("/v1/namespaces/", Role::Read, Reach::Catalog),
            ("/export/1/2", Role::Read, Reach::Primary),
            ("/shard/", Role::Admin, Reach::Shard),
            ("/ui/api/other", Role::Read, Reach::Call),
            ("/uix", Role::Read, Reach::Page),
        ] {
            let found = route_of(path);
            assert_eq!(
                (found.need, found.reach),
                (Need::Role(role), reach),
                "{path}"
            );
        }
    }
}
