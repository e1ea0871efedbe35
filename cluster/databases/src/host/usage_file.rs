//! One file holds the usage of all databases. Its first line names the node, and each other line has the counts of a
//! name. Changes are appended, and the file is written anew when most lines are out of date.

use std::fs::{File, OpenOptions};
use std::io::{BufRead, BufReader, BufWriter, ErrorKind, Write};
use std::path::PathBuf;

use serde_json::json;
use tidegate_engine::Result;

use crate::model::name::{Name, random};
use crate::model::usage::{Book, Cursor, Shares};
use crate::model::view::View;

/// So many appended lines are always tolerated.
const SPARE_LINES: usize = 4096;

pub(super) struct UsageFile {
    pub book: Book,
    /// This node counts under this number.
    pub source: u64,
    node: String,
    path: PathBuf,
    saved: Cursor,
    /// The number of lines is unknown while the last one may be incomplete, or while some are erased.
    lines: Option<usize>,
}

impl UsageFile {
    /// Skips a line that cannot be parsed, as a crash may leave one.
    pub(super) fn read(path: PathBuf, node: String) -> Result<Self> {
        let (mut book, mut source) = (Book::new(), random());
        let file = match File::open(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            opened => Some(BufReader::new(opened?)),
        };
        for line in file.into_iter().flat_map(|file| file.split(b'\n')) {
            let line = line?;
            if let Ok((name, shares)) = serde_json::from_slice::<(Name, Shares)>(&line) {
                book.merge(&name, shares);
            } else if let Ok((owner, number)) = serde_json::from_slice::<(String, u64)>(&line)
                && owner == node
            {
                source = number;
            }
        }
        let saved = book.end();
        Ok(Self {
            book,
            source,
            node,
            path,
            saved,
            lines: None,
        })
    }

    /// Removes the counts of erased databases. The next save then writes the file anew.
    pub(super) fn omit_erased(&mut self, view: &View) {
        for erasure in view.erasures.values().filter(|it| view.is_erased(it.id)) {
            if self.book.erase(&erasure.name, erasure.id) {
                self.lines = None;
            }
        }
    }

    pub(super) fn save(&mut self) -> Result<()> {
        if self.saved == self.book.end() {
            return Ok(());
        }
        let lines = match self.lines.take() {
            Some(lines) if lines < 4 * self.book.names() + SPARE_LINES => {
                let file = OpenOptions::new().append(true).open(&self.path)?;
                lines + self.append(&file, self.saved)?
            }
            _ => self.rewrite()?,
        };
        (self.lines, self.saved) = (Some(lines), self.book.end());
        Ok(())
    }

    fn rewrite(&self) -> Result<usize> {
        tidegate_engine::disk::replace(&self.path, |file| {
            writeln!(file, "{}", json!([self.node, self.source]))?;
            self.append(file, Cursor::default())
        })
    }

    fn append(&self, file: &File, mut after: Cursor) -> Result<usize> {
        let (mut out, mut lines) = (BufWriter::new(file), 0);
        while after != self.book.end() {
            let (page, next) = self.book.page(after, None);
            (after, lines) = (next, lines + page.len());
            for line in page {
                writeln!(out, "{}", json!(line))?;
            }
        }
        out.flush()?;
        file.sync_data()?;
        Ok(lines)
    }
}
