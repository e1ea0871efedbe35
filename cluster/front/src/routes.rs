//! Mounts handlers at the paths of the table of routes. `cluster/clippy.toml` forbids any other way.

use axum::Router;
use axum::routing::MethodRouter;
pub use tidegate_access::routes::route_of;

/// Gives a router the method `mount`.
pub trait Mount<S> {
    /// Adds the handlers of a path. Panics if the table has no row for it, so that such a node cannot start.
    fn mount(self, path: &'static str, handlers: MethodRouter<S>) -> Self;
}

impl<S: Clone + Send + Sync + 'static> Mount<S> for Router<S> {
    #[allow(clippy::disallowed_methods)]
    fn mount(self, path: &'static str, handlers: MethodRouter<S>) -> Self {
        assert!(
            route_of(path).path == path,
            "{path} has no row: add one to cluster/access/src/routes/table.rs"
        );
        self.route(path, handlers)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[should_panic(expected = "/admin/v1/new has no row")]
    fn a_route_without_a_row_cannot_be_mounted() {
        let _: Router = Router::new().mount("/admin/v1/new", axum::routing::get(""));
    }
}
