//! Turns the error page of a proxy into a message that names its cause.

/// Returns `None` for an answer that a node can have given. A node's errors are JSON or, for some statuses, plain text.
pub fn explain(status: u16, text: &str) -> Option<String> {
    let text = text.trim_start();
    let is_foreign = text.starts_with('<') || matches!(status, 502 | 504) && !text.starts_with('{');
    let cause = match status {
        _ if !is_foreign => return None,
        ..300 => return None,
        300..400 => {
            "it redirects the request. Give the final address, which may begin with https://"
        }
        400 if text.contains("HTTPS") => "this port requires TLS. Use https://",
        401 | 403 | 407 => {
            "it does not let this client or this path through. Check its access rules"
        }
        404 | 405 => {
            "it has no route to a node here. Check the port and the path; the default client port of a node is 8080"
        }
        408 => "the request did not arrive in time. Raise its timeout for clients",
        413 => {
            "the request is larger than it allows. Raise that limit (nginx: client_max_body_size)"
        }
        429 => "it limits the rate of requests. Try again later",
        502 => {
            "no node can be reached, or the node broke off. The request may have run: check before you send it again"
        }
        503 => {
            "it has no node that is ready, or is overloaded. Ask a node directly with `tidegate status`"
        }
        504 => {
            "it gave up waiting for the node, where the request may have run. Raise its timeout \
             (nginx: proxy_read_timeout; HAProxy: timeout server)"
        }
        _ => "its log has the cause",
    };
    Some(format!("a proxy answered with status {status}: {cause}"))
}
