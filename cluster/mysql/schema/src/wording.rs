//! The client's own text of select lists, which a shape has without its values, quotes and comments.

use std::ops::Range;

/// The differences between the select lists of a shape and the client's text.
#[derive(Debug, Default)]
pub struct Wording {
    /// The shape, up to the end of its last edit.
    pub shape: String,
    /// Parts of the shape in their order, each with the text that the client wrote there.
    pub edits: Vec<(Range<usize>, String)>,
    /// The places in the shape at which strings began, in their order, each with its value.
    pub strings: Vec<(usize, String)>,
}

impl Wording {
    /// Returns false for another statement, such as one that the server runs on the client's behalf.
    pub fn is_of(&self, shape: &str) -> bool {
        // A comment at the end of a statement is a blank that the shape lacks.
        shape.starts_with(self.shape.trim_end())
    }

    /// Returns the wording of the query that begins at `start` in a definition, whose strings stay in its shape.
    pub fn of_query_at(&self, start: usize) -> Self {
        let edits = self.edits.iter().filter(|(at, _)| at.start >= start);
        let edits = edits.map(|(at, text)| (at.start - start..at.end - start, text.clone()));
        Self {
            shape: self.shape.get(start..).unwrap_or_default().to_owned(),
            edits: edits.collect(),
            strings: Vec::new(),
        }
    }

    pub(crate) fn string_at(&self, start: usize) -> Option<&str> {
        let found = self.strings.binary_search_by_key(&start, |(at, _)| *at);
        Some(&self.strings[found.ok()?].1)
    }

    /// Returns a part of the shape as the client wrote it.
    pub(crate) fn written(&self, shape: &str, part: &Range<usize>) -> String {
        let first = self.edits.partition_point(|(at, _)| at.end <= part.start);
        let inside = self.edits[first..].iter();
        let inside = inside.take_while(|(at, _)| at.start < part.end);
        let (mut text, mut from) = (String::new(), part.start);
        for (at, written) in inside {
            text.extend([shape.get(from..at.start).unwrap_or_default(), written]);
            from = at.end;
        }
        text + shape.get(from..part.end).unwrap_or_default()
    }
}
