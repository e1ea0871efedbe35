//! One method of a route. The schemas and parameters that it names are in `cluster/src/openapi`.

use crate::auth::Role;

/// What one method of a route takes and answers.
#[derive(Debug)]
pub struct Operation {
    /// The HTTP method.
    pub method: &'static str,
    /// The name of the function in generated clients. A released one must not change.
    pub id: &'static str,
    /// What the operation does, in one line.
    pub summary: &'static str,
    /// The names of its query parameters and headers.
    pub parameters: &'static [&'static str],
    /// The body of a request.
    pub body: Content,
    /// The statuses that come with `answer`.
    pub statuses: &'static [u16],
    /// The body of a response.
    pub answer: Content,
    /// One further status, whose body is of another kind.
    pub other: Option<(u16, Content)>,
    /// The role that the handler requires, if that is more than the route needs.
    pub role: Option<Role>,
    /// The client listener serves the operation only for a named database.
    pub is_named_only: bool,
    /// The name by which the dashboard may call the operation on any node.
    pub call: Option<&'static str>,
}

/// What a body holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Content {
    /// There is no body.
    Empty,
    /// JSON with the schema of this name.
    Json(&'static str),
    /// Lines of JSON, each with the schema of this name.
    Lines(&'static str),
    /// Text of this media type.
    Text(&'static str),
    /// A file, pages or Protobuf.
    Bytes,
}

impl Operation {
    pub(super) const fn new(method: &'static str, id: &'static str, summary: &'static str) -> Self {
        Self {
            method,
            id,
            summary,
            parameters: &[],
            body: Content::Empty,
            statuses: &[200],
            answer: Content::Empty,
            other: None,
            role: None,
            is_named_only: false,
            call: None,
        }
    }

    pub(super) const fn with(self, parameters: &'static [&'static str]) -> Self {
        Self { parameters, ..self }
    }

    pub(super) const fn takes(self, body: Content) -> Self {
        Self { body, ..self }
    }

    pub(super) const fn gives(self, answer: Content) -> Self {
        Self { answer, ..self }
    }

    pub(super) const fn under(self, statuses: &'static [u16]) -> Self {
        Self { statuses, ..self }
    }

    pub(super) const fn or(self, status: u16, answer: Content) -> Self {
        Self {
            other: Some((status, answer)),
            ..self
        }
    }

    pub(super) const fn requiring(self, role: Role) -> Self {
        Self {
            role: Some(role),
            ..self
        }
    }

    pub(super) const fn named_only(self) -> Self {
        Self {
            is_named_only: true,
            ..self
        }
    }

    pub(super) const fn called(self, call: &'static str) -> Self {
        Self {
            call: Some(call),
            ..self
        }
    }
}

pub(super) const fn get(id: &'static str, summary: &'static str) -> Operation {
    Operation::new("GET", id, summary)
}

pub(super) const fn post(id: &'static str, summary: &'static str) -> Operation {
    Operation::new("POST", id, summary)
}
