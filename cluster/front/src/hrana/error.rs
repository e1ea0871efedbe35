//! Errors as this protocol writes them.

use tidegate_engine::ErrorCode;

use super::request::Malformed;
use super::value::write_string;

pub use crate::error::WireError;

impl WireError {
    /// Writes the object that stands inside results: `{"message":…,"code":…}`.
    pub fn write(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(br#"{"message":"#);
        self.write_rest(out);
    }

    /// The body of a failed request, which holds the text under both of its names.
    pub fn body(&self) -> Vec<u8> {
        let mut out = br#"{"error":"#.to_vec();
        write_string(&mut out, &self.message);
        out.extend_from_slice(br#","message":"#);
        self.write_rest(&mut out);
        out
    }

    fn write_rest(&self, out: &mut Vec<u8>) {
        write_string(out, &self.message);
        out.extend_from_slice(br#","code":"#);
        let is_constraint = self.code.is_constraint() && self.code != ErrorCode::Constraint;
        write_string(
            out,
            if is_constraint {
                ErrorCode::Constraint.as_str()
            } else {
                self.code.as_str()
            },
        );
        if is_constraint {
            out.extend_from_slice(br#","extended_code":"#);
            write_string(out, self.code.as_str());
        }
        out.extend_from_slice(br#","retryable":"#);
        out.extend_from_slice(if self.retryable { b"true}" } else { b"false}" });
    }
}

impl From<Malformed> for WireError {
    fn from(error: Malformed) -> Self {
        Self::new(ErrorCode::Malformed, error.to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_request_says_its_text_under_both_names() {
        let error = WireError::new(ErrorCode::StreamExpired, "gone \"for good\"");
        let body = String::from_utf8(error.body()).expect("UTF-8");
        let expected = r#"{"error":"gone \"for good\"","message":"gone \"for good\"","code":"STREAM_EXPIRED","retryable":true}"#;
        assert_eq!((body.as_str(), error.status()), (expected, 410));
    }

    #[test]
    fn constraint_errors_carry_their_extended_code() {
        let error = WireError::new(ErrorCode::Unique, "no");
        let mut out = Vec::new();
        error.write(&mut out);
        let text = String::from_utf8(out).expect("UTF-8");
        assert!(text.contains(r#""extended_code":"SQLITE_CONSTRAINT_UNIQUE""#));
        assert_eq!(error.status(), 400);
    }
}
