//! Each node gathers the counts of the others in its shard, and a primary also those of the names that have moved to it.
//! Reports of usage are sums of these.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use serde::de::DeserializeOwned;
use tidegate_engine::ErrorCode;
use tidegate_front::error::WireError;
use tokio::time::{sleep, timeout};

use super::Reports;
use crate::host::meters::access_of;
use crate::model::account::Access;
use crate::model::error::{Result, not_enabled, not_ready, unknown};
use crate::model::name::{Id, Name};
use crate::model::usage::{Cursor, PAGE_NAMES, Shares};
use crate::peers::messages::{ANSWER_MAX, Question, encode};
use crate::peers::tenant_answers::DatabaseUsage;
use crate::peers::usage_calls::UsageCall;

const PERIOD: Duration = Duration::from_secs(5);
/// Reports share rounds, which begin no more often than this.
const ROUNDS_APART: Duration = Duration::from_millis(250);
/// A round waits this long for a page.
const PAGE_MAX: Duration = Duration::from_secs(2);

/// The flag is false if a node has not contributed.
type Totals = (BTreeMap<Name, DatabaseUsage>, bool);

impl Reports {
    /// Saves and gathers counts until the databases stop. A silent peer does not delay the saving.
    pub(crate) async fn keep_usage(self: Arc<Self>) {
        let mut was_saved = true;
        loop {
            let next = sleep(PERIOD);
            let saved = self.host.with_usage(|_, _| ()).await;
            if let (true, Err(error)) = (was_saved, &saved) {
                tracing::warn!("cannot save the usage of databases: {}", error.message);
            }
            was_saved = saved.is_ok();
            timeout(PERIOD, self.gather_usage()).await.ok();
            next.await;
        }
    }

    pub(crate) async fn answer_usage(&self, call: UsageCall) -> Result<Vec<u8>> {
        match call {
            UsageCall::Counts(after, None) => {
                self.host
                    .with_usage(move |_, book| encode(book.page(after, None)))
                    .await
            }
            _ if !self.host.leads() => Err(WireError::new(
                ErrorCode::NotLeading,
                "this node is not the primary",
            )),
            UsageCall::Counts(after, shard) => {
                let page = self.host.with_usage(move |host, book| {
                    let view = host.view();
                    book.address(|name| {
                        Some(view.map.home(name).shard).filter(|it| it != view.map.name())
                    });
                    encode(book.page(after, shard.as_ref()))
                });
                page.await
            }
            UsageCall::Totals { only, after } => self.own_totals(only, after).await.map(encode),
            UsageCall::Suspensions => self.suspensions(None).await.map(encode),
        }
    }

    /// Returns the totals of one name, or of all names on all shards.
    pub(crate) async fn usage(&self, only: Option<Name>) -> Result<Totals> {
        if !self.host.is_enabled() {
            return Err(not_enabled());
        }
        self.catalog.refresh().await?;
        let shards: Vec<Option<Name>> = match (self.catalog.shard(), &only) {
            (None, _) => vec![None],
            (_, Some(name)) => vec![Some(self.routing.home_of(name).await?.home.shard)],
            (_, None) => self
                .host
                .view()
                .map
                .members()
                .map(|it| Some(it.name.clone()))
                .collect(),
        };
        let may_omit = shards.len() > 1;
        let asked: Vec<_> = shards
            .into_iter()
            .map(|it| self.totals_of(it, only.clone()))
            .collect();
        let (mut all, mut is_complete) = (BTreeMap::new(), true);
        for answer in join_all(asked).await {
            let (lines, is_whole) = if may_omit {
                answer.unwrap_or_default()
            } else {
                answer?
            };
            all.extend(lines);
            is_complete &= is_whole;
        }
        match only {
            Some(name) if all.is_empty() => Err(unknown(name).into()),
            _ => Ok((all, is_complete)),
        }
    }

    /// Returns the suspended names of a shard, or else as this node knows them.
    pub(crate) async fn suspensions(&self, shard: Option<&Name>) -> Result<BTreeMap<Name, Access>> {
        if let Some(shard) = shard {
            return self
                .ask_about_usage(shard, UsageCall::Suspensions, ANSWER_MAX)
                .await;
        }
        let view = self.host.view();
        let suspended = view
            .accounts
            .iter()
            .filter(|(_, it)| it.access != Access::Full);
        Ok(suspended
            .map(|(name, it)| (name.clone(), it.access))
            .collect())
    }

    /// Returns a page of the totals of this shard's names, also of those whose database was dropped.
    pub(crate) async fn own_totals(
        &self,
        only: Option<Name>,
        after: Option<Name>,
    ) -> Result<Totals> {
        let is_complete = after.is_some() || self.gather_usage().await;
        let lines = self.host.with_usage(move |host, book| {
            let (view, mut lines) = (host.view(), BTreeMap::new());
            let names = match only.as_ref().or(after.as_ref()) {
                Some(first) => view.by_name.range((first.clone(), Id::CATALOG)..),
                None => view.by_name.range::<(Name, Id), _>(..),
            };
            for (name, _) in names {
                if lines.len() == PAGE_NAMES || only.as_ref().is_some_and(|it| it != name) {
                    break;
                }
                if after.as_ref() == Some(name) || view.map.home(name).shard != *view.map.name() {
                    continue;
                }
                let [requests, rows_scanned, rows_written, bytes_returned] = book.total(name);
                let live = view.named(name);
                let line = DatabaseUsage {
                    name: name.clone(),
                    live: live.is_some(),
                    access: access_of(&view, name),
                    size_limit: live.and_then(|row| row.size_limit),
                    bytes: live.map_or(0, |row| host.bytes_of(row.id)),
                    requests,
                    rows_scanned,
                    rows_written,
                    bytes_returned,
                };
                lines.insert(name.clone(), line);
            }
            lines
        });
        Ok((lines.await?, is_complete))
    }

    async fn totals_of(&self, shard: Option<Name>, only: Option<Name>) -> Result<Totals> {
        let (mut all, mut is_complete): Totals = (BTreeMap::new(), true);
        loop {
            let (only, after) = (only.clone(), all.keys().next_back().cloned());
            let (page, is_whole): Totals = match &shard {
                Some(shard) => {
                    self.ask_about_usage(shard, UsageCall::Totals { only, after }, 3 * ANSWER_MAX)
                        .await?
                }
                None => self.own_totals(only, after).await?,
            };
            let is_last = page.len() < PAGE_NAMES;
            all.extend(page);
            is_complete &= is_whole;
            if is_last {
                return Ok((all, is_complete));
            }
        }
    }

    /// Waits for a round that begins after the call. Returns whether everyone has answered.
    async fn gather_usage(&self) -> bool {
        let asked = Instant::now();
        let mut state = self.host.gathering().lock().await;
        match state.last {
            Some((began, is_complete)) if began >= asked => return is_complete,
            Some((began, _)) => sleep(ROUNDS_APART.saturating_sub(began.elapsed())).await,
            None => {}
        }
        let (began, mut pulls) = (Instant::now(), Vec::new());
        for (key, shard) in self.sources_of_usage() {
            let after = state.cursors.get(&key).copied().unwrap_or_default();
            pulls.push(self.pull_usage(key, shard, after));
        }
        let mut is_complete = true;
        for pulled in join_all(pulls).await {
            is_complete &= pulled.is_ok();
            state.cursors.extend(pulled.ok());
        }
        state.last = Some((began, is_complete));
        is_complete
    }

    /// Returns peer addresses, and on a primary also the other shards.
    fn sources_of_usage(&self) -> Vec<(String, Option<Name>)> {
        let (mut nodes, with_data) = (self.host.other_nodes(), self.host.own_nodes());
        nodes.retain(|it| with_data.is_empty() || with_data.contains(it));
        let mut all: Vec<_> = nodes.into_iter().map(|(_, url)| (url, None)).collect();
        if self.host.leads() {
            let shards = self.host.view().map.others();
            all.extend(shards.into_iter().map(|it| (it.to_string(), Some(it))));
        }
        all
    }

    async fn pull_usage(
        &self,
        key: String,
        shard: Option<Name>,
        mut after: Cursor,
    ) -> Result<(String, Cursor)> {
        let mut lines = Vec::new();
        loop {
            let (page, next): (Vec<(Name, Shares)>, Cursor) = match &shard {
                Some(shard) => {
                    let call = UsageCall::Counts(after, self.catalog.shard());
                    self.ask_about_usage(shard, call, PAGE_MAX).await?
                }
                None => {
                    let question = Question::Usage(UsageCall::Counts(after, None));
                    self.host.peers().ask(&key, question, PAGE_MAX).await?
                }
            };
            let is_last = page.len() < PAGE_NAMES;
            lines.extend(page);
            after = next;
            if is_last {
                break;
            }
        }
        if !lines.is_empty() {
            let merged = self.host.with_usage(move |_, book| {
                for (name, shares) in lines {
                    book.merge(&name, shares);
                }
            });
            merged.await?;
        }
        Ok((key, after))
    }

    async fn ask_about_usage<T: DeserializeOwned>(
        &self,
        shard: &Name,
        call: UsageCall,
        deadline: Duration,
    ) -> Result<T> {
        let route = timeout(deadline, self.routing.route_to(shard)).await;
        let route = route.map_err(|_| not_ready(format!("shard {shard} does not answer")))??;
        let answer = self.routing.send(&route, Question::Usage(call), deadline);
        answer.await.map_err(not_ready)?
    }
}
