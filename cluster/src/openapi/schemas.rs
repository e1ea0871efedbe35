//! The types of the bodies that the table of routes names. The types that they contain follow by themselves.

use schemars::generate::SchemaSettings;
use schemars::transform::RecursiveTransform;
use serde_json::Value;
use tidegate_control::control::membership::Change;
use tidegate_control::orders::{Promotion, Told};
use tidegate_databases::shards::{RebalanceShards, Rebalancing};
use tidegate_databases::{Done, bodies as named};
use tidegate_front::hrana::request as hrana;
use tidegate_node::bodies::{Object, activity, admin, checks, status};

use super::plain;
use crate::dashboard::bodies::{DashboardSession, Identity};
use crate::databases::{libsql, migrations};

macro_rules! definitions {
    ($settings:expr, $($body:ty),* $(,)?) => {{
        let mut generator = $settings.into_generator();
        $(generator.subschema_for::<$body>();)*
        generator.take_definitions(true)
    }};
}

/// Returns each schema with its name.
#[rustfmt::skip]
pub(super) fn derived() -> impl Iterator<Item = (String, Value)> {
    let settings = SchemaSettings::draft2020_12()
        .with(|it| it.definitions_path = "/components/schemas".into())
        .with_transform(RecursiveTransform(plain::merge_variants))
        .with_transform(RecursiveTransform(plain::drop_details));
    let requests = definitions!(
        settings.clone().for_deserialize(),
        hrana::WireCursor, hrana::WirePipeline, hrana::WireV1Batch, hrana::WireV1Execute,
        Object, Change, Promotion, activity::Kill, checks::Comparison, checks::RepairFrom,
        admin::CompactionLimits, admin::Drain, admin::Forget, admin::Recovery, admin::ScrubOrder, admin::Switchover,
        named::CreateDatabase, named::DropDatabase, named::EraseDatabase, named::ForkDatabase, named::MoveDatabase,
        named::RestoreDatabase, named::SetAccess, named::SetDatabase, migrations::Order,
        named::ConfirmTokens, named::CreateToken, named::RevokeTokens, named::Signup,
        named::AddShard, named::DrainShard, named::RemoveShard, RebalanceShards,
        libsql::CreateNamespace, libsql::DeleteNamespace, libsql::ForkNamespace, libsql::NamespaceConfig,
    );
    let answers = definitions!(
        settings.with_transform(RecursiveTransform(plain::as_answer)).for_serialize(),
        named::StatusWithShards, status::Convergence, status::Lags,
        activity::Activity, activity::Killed, activity::Statistics,
        checks::Agreements, checks::CheckStarted, checks::Findings, checks::Repaired,
        admin::Backup, admin::Compaction, admin::CopyProgress, admin::History, admin::Message, admin::RecoveryPlan,
        admin::Scrub, admin::TakenBack, Told,
        Done, named::DatabaseList, named::Erased, named::IssuedToken, named::Migrated, named::Migrations,
        named::TokenList, named::UsageList, named::ShardList, Rebalancing, libsql::NamespaceStats,
        tidegate_sync::EndOfFrames, tidegate_sync::FramesConfirmed, tidegate_sync::Generation,
        DashboardSession, Identity,
    );
    // A type that travels both ways is described as a request, in which fewer fields are required.
    answers.into_iter().chain(requests)
}
