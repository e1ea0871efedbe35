//! Decides what an order means for one database. Whatever can be refused without running a statement is refused here.

use tidegate_databases::bodies::Migrated;
use tidegate_databases::migration_text::{Format, version_of};
use tidegate_engine::statement_gate::Limits;

use super::agreement::{Agreement, WAYS_OUT, check_order};
use super::file::{File, Plan};
use super::history::History;
use super::naming::{check_copies, check_naming};
use super::resume::Resumption;
use super::{Order, Result, about, refused};

/// A file that has to run.
pub(super) struct Task<'a> {
    pub file: &'a File,
    pub plan: Plan,
    pub resumption: Resumption,
}

#[derive(Default)]
pub(super) struct Survey<'a> {
    /// These files are recorded without running.
    pub baseline: Vec<&'a File>,
    /// The caller accepts that these applied files have left the middle of the folder.
    pub removed: Vec<String>,
    pub tasks: Vec<Task<'a>>,
    pub warnings: Vec<String>,
    last_applied: Option<&'a str>,
    missing: Vec<String>,
}

impl<'a> Survey<'a> {
    pub fn of(order: &'a Order, history: &History, limits: &Limits) -> Result<Self> {
        let (mut survey, mut applied, mut pending) = (Self::default(), Vec::new(), Vec::new());
        let baseline = order.baseline_length();
        if let Some(table) = history
            .unreadable
            .as_ref()
            .filter(|_| baseline == 0 && !order.accept_history)
        {
            return Err(refused(format!(
                "`{table}` holds another tool's history, so files could run twice: run that tool with \
                 `tidegate db each`. {WAYS_OUT}"
            )));
        }
        for (index, file) in order.files.iter().enumerate() {
            if index < baseline && history.record(file).is_none() {
                survey.baseline.push(file);
                applied.push(file);
            } else if history
                .has(file)
                .map_err(|error| about(&file.name, error))?
            {
                survey.last_applied = Some(&file.name);
                applied.push(file);
            } else if index < baseline {
                return Err(about(
                    &file.name,
                    refused("the file was begun: finish it without --baseline"),
                ));
            } else {
                history
                    .check_not_renamed(file, &order.files)
                    .map_err(|error| about(&file.name, error))?;
                pending.push(file);
            }
        }
        check_order(order.format, &pending)?;
        survey.compare(order, history, &applied, &pending)?;
        let lacks_history = history.has_schema && history.records.is_empty() && applied.is_empty();
        if lacks_history && !pending.is_empty() && !order.accept_history {
            return Err(refused(format!(
                "the database has tables but no history of these files, so they could run twice. {WAYS_OUT}"
            )));
        }
        if order.format == Some(Format::Plain) {
            check_naming(&order.files, &applied, &pending)?;
        }
        if order.format.is_some() {
            history.check_golang_version(&order.files)?;
            check_copies(order.format, &applied, &pending)?;
        }
        for file in pending {
            let task = Task::of(file, order, history, limits);
            let task = task.map_err(|error| about(&file.name, error))?;
            if order.dry_run && task.resumption.done > 0 {
                survey.warnings.push(format!(
                    "{} is partly applied: {} of its {} statements have run, and a migration resumes after them",
                    file.name,
                    task.resumption.done,
                    task.plan.statements.len()
                ));
            }
            survey.tasks.push(task);
        }
        Ok(survey)
    }

    fn compare(
        &mut self,
        order: &Order,
        history: &History,
        applied: &[&File],
        pending: &[&File],
    ) -> Result<()> {
        if !history.has_tables && !self.baseline.is_empty() {
            return Err(refused(
                "the database has no tables, so it lacks the changes of the baseline: migrate it without --baseline",
            ));
        }
        if order.format.is_none() {
            return Ok(());
        }
        let agreement = Agreement::of(order, history, applied, &self.baseline);
        if !order.accept_history {
            agreement.check(pending)?;
        } else if !history.records.is_empty() {
            self.removed = agreement.holes().into_iter().map(str::to_owned).collect();
        }
        if self.baseline.is_empty() {
            self.missing = agreement.missing.into_iter().map(str::to_owned).collect();
        }
        Ok(())
    }

    /// Returns whether the order changes nothing.
    pub fn is_finished(&self) -> bool {
        self.baseline.is_empty() && self.removed.is_empty() && self.tasks.is_empty()
    }

    /// Returns the answer to a dry run, or to an order that has been carried out.
    pub fn answer(&self, order: &Order) -> Migrated {
        let recorded = Vec::from_iter(self.baseline.iter().map(|it| it.name.clone()));
        let names = Vec::from_iter(self.tasks.iter().map(|it| it.file.name.clone()));
        let (applied, pending, last) = match order.dry_run {
            true => (
                Vec::new(),
                [&recorded[..], &names[..]].concat(),
                self.last_applied,
            ),
            false => (
                names,
                Vec::new(),
                order.files.last().map(|it| it.name.as_str()),
            ),
        };
        let latest = self
            .missing
            .iter()
            .map(String::as_str)
            .max_by_key(|it| version_of(it));
        let is_ahead = |name: &&str| {
            order
                .files
                .iter()
                .all(|it| version_of(&it.name) < version_of(name))
        };

        let tasks = self.tasks.iter().filter(|_| order.dry_run);
        let destructive = tasks.map(|it| {
            (
                it.file.name.clone(),
                it.plan.destructive(it.resumption.done),
            )
        });
        Migrated {
            name: order.name.clone(),
            applied,
            pending,
            version: latest.filter(is_ahead).or(last).map(str::to_owned),
            recorded,
            missing: self.missing.clone(),
            warnings: self.warnings.clone(),
            destructive: destructive.filter(|it| !it.1.is_empty()).collect(),
        }
    }
}

impl<'a> Task<'a> {
    fn of(file: &'a File, order: &Order, history: &History, limits: &Limits) -> Result<Self> {
        let (plan, mut done) = (file.plan(order, limits)?, 0);
        if let Some(record) = history.record(file) {
            if plan.is_atomic {
                return Err(refused(
                    "the file was begun without a transaction: finish it in the same way",
                ));
            }
            done = record
                .statements
                .saturating_add(usize::from(record.state == "ran"));
            let begun_with = [None, Some(true), Some(false)].into_iter().find(|keys| {
                done <= plan.statements.len()
                    && plan.checksum_with(record.statements, *keys) == record.checksum
            });
            let begun_with = begun_with.ok_or_else(|| {
                refused("statements that have run have changed since: restore them")
            })?;
            if let Some(on) = begun_with.filter(|_| done > 0 && begun_with != order.foreign_keys) {
                return Err(refused(format!(
                    "the file was begun with --foreign-keys {}: pass that again to finish it",
                    if on { "on" } else { "off" }
                )));
            }
        }
        let resumption = Resumption::of(&plan, done, &history.programs)?;
        Ok(Self {
            file,
            plan,
            resumption,
        })
    }
}
