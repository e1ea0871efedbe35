//! The compacted copy of a database: brought up to date in passes, and compared after each.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::digests::Digests;
use super::packing::Tree;
use super::source::{self, Source};
use super::target::Target;
use crate::error::{Error, Result};
use crate::progress::Progress;
use crate::sqlite_file::tree::{self, Page, Row};
use crate::sqlite_file::walk::{Seen, each_cell};
use crate::sqlite_file::{Header, Pages, Record, SCHEMA_ROOT, malformed, schema_row};
use crate::sums::table::Table;

/// The column of the schema table that holds a tree's root.
const ROOT_COLUMN: usize = 3;

/// See the module's head.
pub(super) struct Compacted {
    target: Target,
    /// By their roots in the live database.
    trees: BTreeMap<u32, Tree>,
    live_digests: Digests,
    own_digests: Digests,
}

/// The copy after a pass. Its header, schema and free list are only in memory.
pub(super) struct Image {
    pages: Pages,
    /// The root and the number of cells of each tree, once they are compared.
    counts: Vec<(u32, u64)>,
}

impl Compacted {
    /// An empty one.
    pub fn create(path: &Path, header: Header, has_sums: bool) -> Result<Self> {
        Ok(Self {
            target: Target::create(path, header, has_sums)?,
            trees: BTreeMap::new(),
            live_digests: Digests::default(),
            own_digests: Digests::default(),
        })
    }

    /// Makes it hold what `live` does, in which these pages were written since the last pass.
    pub fn update(
        &mut self,
        live: &mut impl Source,
        written: &BTreeSet<u32>,
        span: usize,
    ) -> Result<Image> {
        let mut schema = source::schema(live)?;
        let roots = schema
            .iter()
            .map(root_of)
            .collect::<Result<BTreeSet<_>>>()?;
        for tree in self.trees.values_mut() {
            tree.invalidate(written, &mut self.target);
        }
        for (_, dropped) in self
            .trees
            .extract_if(.., |root, _| !roots.contains(&Some(*root)))
        {
            dropped.release(&mut self.target);
        }
        for row in &mut schema {
            if let Some(root) = root_of(row)? {
                let tree = self.trees.entry(root).or_default();
                let moved = tree.update(live, &mut self.target, root, span)?;
                row.1 = Record::parse(&row.1)?.with_integer(ROOT_COLUMN, moved.into());
            }
        }
        self.live_digests.invalidate(written);
        self.own_digests.invalidate(&self.target.take_reused());
        Ok(Image {
            pages: self.target.complete(&live.page(SCHEMA_ROOT)?, &schema)?,
            counts: Vec::new(),
        })
    }

    /// Completes the file, durably, and gives its sums.
    pub fn finish(self, image: Image) -> Result<Table> {
        self.target.finish(image.pages)
    }

    /// Reads the copy back, and fails unless its schema and every tree equal those of `live`.
    pub fn compare(&mut self, live: &mut impl Source, image: &mut Image) -> Result<()> {
        let (theirs, ours) = (
            source::schema(live)?,
            tree::rows(&image.pages, SCHEMA_ROOT)?,
        );
        let rootless = |rows: &[Row]| -> Result<Vec<Row>> {
            let each =
                |(id, row): &Row| Ok((*id, Record::parse(row)?.with_integer(ROOT_COLUMN, 0)));
            rows.iter().map(each).collect()
        };
        if rootless(&theirs)? != rootless(&ours)? {
            return Err(differs("the schema"));
        }
        for (theirs, ours) in theirs.iter().zip(&ours) {
            let Some(root) = root_of(theirs)? else {
                continue;
            };
            let moved = root_of(ours)?.ok_or_else(malformed)?;
            let digest = self.own_digests.of_tree(&mut &image.pages, moved)?;
            if digest != self.live_digests.of_tree(live, root)? {
                return Err(differs(&schema_row(&theirs.1)?.name));
            }
            image.counts.push((moved, digest.cells));
        }
        Ok(())
    }
}

impl Image {
    /// Its size as a file.
    pub fn bytes(&self) -> u64 {
        u64::from(self.pages.page_count()) * self.pages.page_bytes() as u64
    }

    /// Checks the structure of every page with the code that checks snapshots. `on_cell` can end it.
    pub fn check(&self, on_cell: &mut dyn FnMut(u64) -> Result<()>) -> Result<()> {
        let progress = Progress::default();
        let seen = Seen::new(&self.pages, &progress);
        each_cell(&self.pages, &seen, (SCHEMA_ROOT, false), |_| Ok(()))?;
        for (root, expected) in &self.counts {
            let (is_index, mut cells) = (Page::read(&self.pages, *root)?.is_index(), 0);
            each_cell(&self.pages, &seen, (*root, is_index), |_| {
                cells += 1;
                on_cell(progress.bytes())
            })?;
            if cells != *expected {
                return Err(differs("the number of rows"));
            }
        }
        let free = self.pages.free_pages()?;
        free.into_iter().try_for_each(|page| seen.claim(page))?;
        seen.is_whole().then_some(()).ok_or_else(malformed)
    }
}

/// Views and triggers have no tree.
fn root_of((_, record): &Row) -> Result<Option<u32>> {
    let root = Record::parse(record)?
        .integer(ROOT_COLUMN)
        .filter(|root| *root != 0);
    root.map(|root| u32::try_from(root).map_err(|_| malformed()))
        .transpose()
}

fn differs(what: &str) -> Error {
    Error::Corrupt(format!(
        "the compacted copy differs from the database in {what}"
    ))
}
