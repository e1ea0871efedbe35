//! The page's files, compiled into the binary, and their content security policy.

use axum::body::Body;
use axum::extract::Path;
use axum::http::{HeaderName, Response, StatusCode, header};
use axum::response::IntoResponse;

/// Scripts, styles and images come from this node only, no string becomes markup, and no other page may frame this
/// one. The nodes that it may call follow.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; base-uri 'none'; \
                      form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; \
                      trusted-types 'none'; connect-src 'self'";

const PAGE: &str = include_str!("../../ui/index.html");

/// What the page loads, by its path below `/ui/`.
#[rustfmt::skip]
const FILES: &[(&str, &str)] = &[
    ("icon.svg", include_str!("../../ui/icon.svg")),
    ("lib/chart.js", include_str!("../../ui/lib/chart.js")),
    ("lib/dialog.js", include_str!("../../ui/lib/dialog.js")),
    ("lib/dom.js", include_str!("../../ui/lib/dom.js")),
    ("lib/format.js", include_str!("../../ui/lib/format.js")),
    ("lib/widgets.js", include_str!("../../ui/lib/widgets.js")),
    ("main.js", include_str!("../../ui/main.js")),
    ("model/changes.js", include_str!("../../ui/model/changes.js")),
    ("model/connection.js", include_str!("../../ui/model/connection.js")),
    ("model/members.js", include_str!("../../ui/model/members.js")),
    ("model/monitor.js", include_str!("../../ui/model/monitor.js")),
    ("model/problems.js", include_str!("../../ui/model/problems.js")),
    ("sql/catalog.js", include_str!("../../ui/sql/catalog.js")),
    ("sql/csv.js", include_str!("../../ui/sql/csv.js")),
    ("sql/hrana.js", include_str!("../../ui/sql/hrana.js")),
    ("sql/text.js", include_str!("../../ui/sql/text.js")),
    ("style/base.css", include_str!("../../ui/style/base.css")),
    ("style/components.css", include_str!("../../ui/style/components.css")),
    ("style/views.css", include_str!("../../ui/style/views.css")),
    ("views/activity.js", include_str!("../../ui/views/activity.js")),
    ("views/cluster.js", include_str!("../../ui/views/cluster.js")),
    ("views/console.js", include_str!("../../ui/views/console.js")),
    ("views/convergence.js", include_str!("../../ui/views/convergence.js")),
    ("views/data.js", include_str!("../../ui/views/data.js")),
    ("views/databases.js", include_str!("../../ui/views/databases.js")),
    ("views/differences.js", include_str!("../../ui/views/differences.js")),
    ("views/frame.js", include_str!("../../ui/views/frame.js")),
    ("views/operations.js", include_str!("../../ui/views/operations.js")),
    ("views/shards.js", include_str!("../../ui/views/shards.js")),
    ("views/sign-in.js", include_str!("../../ui/views/sign-in.js")),
    ("views/table.js", include_str!("../../ui/views/table.js")),
    ("views/topology.js", include_str!("../../ui/views/topology.js")),
    ("views/values.js", include_str!("../../ui/views/values.js")),
];

/// The page, which may call this node and those at `origins`.
pub(super) fn page(origins: impl Iterator<Item = String>) -> Response<Body> {
    let policy = origins.fold(POLICY.to_owned(), |policy, origin| policy + " " + &origin);
    reply("text/html; charset=utf-8", &policy, PAGE)
}

pub(super) async fn file(Path(path): Path<String>) -> Response<Body> {
    let Some((_, text)) = FILES.iter().find(|(name, _)| *name == path) else {
        let why = "no such file; the dashboard is at /ui/\n";
        return (StatusCode::NOT_FOUND, why).into_response();
    };
    let kind = match path.rsplit('.').next() {
        Some("js") => "text/javascript; charset=utf-8",
        Some("css") => "text/css; charset=utf-8",
        _ => "image/svg+xml",
    };
    reply(kind, POLICY, text)
}

fn reply(kind: &str, policy: &str, text: &'static str) -> Response<Body> {
    let opener = HeaderName::from_static("cross-origin-opener-policy");
    let headers = [
        (header::CONTENT_TYPE, kind),
        (header::CONTENT_SECURITY_POLICY, policy),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::REFERRER_POLICY, "same-origin"),
        // After an upgrade a cached file would not fit the others.
        (header::CACHE_CONTROL, "no-cache"),
        (opener, "same-origin"),
    ];
    (headers, text).into_response()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_whole_page_is_smaller_than_300_kilobytes() {
        let bytes: usize = FILES.iter().map(|(_, text)| text.len()).sum();
        assert!(PAGE.len() + bytes < 300_000, "{bytes}");
    }
}
