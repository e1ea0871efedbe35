//! Programs written against the released version find every module where it was: this compiles.
#![expect(unused_imports, reason = "finding them is all that is asked")]

mod cluster {
    use tidegate::{
        admin, autosize, cli, config, control, daemon, duty, forward, front, health, history,
        identity, meeting, metrics, mounted, peers, promotion, readiness, role, roles, status,
        tasks, telemetry,
    };
}

/// Types that have another name today.
mod renamed {
    use tidegate::auth::Desk;
    use tidegate::backup::{exam::Examiner, link::Link, site::Site};
    use tidegate::control::charge::Charge;
    use tidegate::demand::Demand;
    use tidegate::front::mysql::{MysqlDoor, sql::Refusal};
    use tidegate::front::{Door, entry::Entry, local::LocalDoor};
    use tidegate::orders::Order;
    use tidegate::renewed::Renewed;
    use tidegate::roles::{managed::Charge as _, orders::Order as _};
    use tidegate::tls::{DoorFiles, DoorTls};
    use tidegate_engine::functions::fit::Room;
    use tidegate_replica::source::caller::Vouch;
}

mod engine {
    use tidegate_engine::{
        adapter, adopt, apply, batch, batch_reader, catalogue, change, clock, codec, ddl, digest,
        disk, engine, error, finals, gate, high_water, integrity, lease, log, logged, meta, names,
        once, openings, options, plan, preflight, quarantine, rejoin, result, schema, session,
        slots, snapshot, spool, sqlite_file, staging, statement_gate, stats, store, triggers, trim,
        value, view,
    };
}

mod replica {
    use tidegate_replica::{
        acknowledging, applying, asking, backoff, blocking, check, comparing, counts, coverage,
        dial, error, feeding, figures, follower, followers, following, greeting, history, ids,
        intake, lag, mount, objects, parts, pass, progress, promise, proof, rejoining,
        remote_session, repair, retention, service, session_service, settings, sink, slots, source,
        standing, state, transfer, trimmer, window, wire,
    };
}

/// `watch_peer` as the first release had it notes what a running node says of itself.
#[tokio::test]
async fn a_peer_is_watched_without_a_database() -> anyhow::Result<()> {
    use tidegate::peers::{Sightings, watch_peer};
    use tidegate_e2e::listed::{LIMIT, started};

    let dir = tidegate_e2e::scratch()?;
    let nodes = started(dir.path(), &["n1"]).await?;
    let url = nodes[0].options().peer_url();
    let (sightings, mut seen) = tokio::sync::watch::channel(Sightings::of(&[], Some(&url)));
    let stopping = tokio_util::sync::CancellationToken::new();
    let settings = tidegate_replica::settings::Settings::default();
    let watch = watch_peer(
        url.clone(),
        "probe".to_owned(),
        settings,
        sightings,
        stopping.clone(),
    );
    let watch = tokio::spawn(watch);
    let is_known = |seen: &Sightings| seen.peer(&url).is_some_and(|peer| peer.is_known());
    tidegate_e2e::waiting::in_time("the peer to be known", seen.wait_for(is_known)).await??;
    stopping.cancel();
    Ok(watch.await??)
}

/// A new variant would break a program that matches this enum exhaustively.
#[test]
fn the_released_list_of_workarounds_does_not_grow() {
    assert_eq!(tidegate_engine::statement_gate::Workaround::ALL.len(), 51);
}
