//! Lays a sample out as lines. Pure.

use tidegate_node::bodies::activity::{Session, Shape, Statistics};

use super::cells::{
    BOLD, CYAN, Column, DIM, GREEN, Line, PLAIN, RED, Span, TITLE, YELLOW, bar, count, sparkline,
    table, time, wrapped,
};
use super::{Sample, Sort};

/// Rates that the chart keeps.
const RATES_MAX: usize = 30;
/// Lines for the text of the selected statement.
const DETAIL_LINES: usize = 3;
/// Names and addresses are cut to this width.
const NAME_WIDTH_MAX: usize = 24;
/// Times from this one on are highlighted.
const LONG_MS: f64 = 1e3;
/// A report has this in place of the screen's keys.
const KILL_HINT: &str = "To stop a statement, run `tidegate kill ID` against this node.";

const SESSIONS: [Column; 9] = [
    Column::text("ID", 0),
    Column::text("TOKEN", 70),
    Column::text("CLIENT", 90),
    Column::text("VIA", 90),
    Column::text("PROTOCOL", 120),
    Column::text("STATE", 0),
    Column::number("TIME", 0),
    Column::number("TXN", 60),
    Column::text("STATEMENT", 0),
];

/// A statement that scans so many rows for each that it returns probably lacks an index.
const MANY_SCANNED: u64 = 1_000;

const SHAPES: [Column; 10] = [
    Column::number("TOTAL", 0),
    Column::text("SHARE", 100),
    Column::number("CALLS", 0),
    Column::number("MEAN", 70),
    Column::number("P99", 0),
    Column::number("ROWS", 70),
    Column::number("SCAN/ROW", 70),
    Column::number("ERRORS", 70),
    Column::text("SOURCE", 120),
    Column::text("SHAPE", 0),
];

/// What is on the screen.
pub struct View {
    sample: Sample,
    address: String,
    /// Statements a second, the newest last.
    rates: Vec<f64>,
    /// A session's number, so that the selection stays when rows move.
    selected: Option<u32>,
    pub sort: Sort,
    pub shows_idle: bool,
    /// In the place of the list of keys.
    pub notice: Option<Line>,
    /// Why the sample is stale.
    pub problem: Option<String>,
}

impl View {
    /// Of a first sample.
    pub fn new(sample: Sample, address: &str, sort: Sort, shows_idle: bool) -> Self {
        Self {
            sample,
            address: address.to_owned(),
            rates: Vec::new(),
            selected: None,
            sort,
            shows_idle,
            notice: None,
            problem: None,
        }
    }

    /// Takes the next sample.
    pub fn update(&mut self, sample: Sample) {
        if let (Some(before), Some(now)) = (&self.sample.statistics, &sample.statistics)
            && now.since_ms > before.since_ms
        {
            let calls = now.calls.saturating_sub(before.calls) as f64;
            self.rates
                .push(calls * 1e3 / (now.since_ms - before.since_ms));
            self.rates
                .drain(..self.rates.len().saturating_sub(RATES_MAX));
        }
        (self.sample, self.problem) = (sample, None);
    }

    /// The selected session; the first one until another is chosen.
    pub fn selected(&self) -> Option<&Session> {
        let rows = self.rows();
        rows.get(self.selected_row(&rows))
            .map(|(session, _)| *session)
    }

    /// Moves the selection by so many rows.
    pub fn select(&mut self, step: isize) {
        let rows = self.rows();
        let at = self.selected_row(&rows).saturating_add_signed(step);
        self.selected = rows.get(at).or(rows.last()).map(|(session, _)| session.id);
    }

    /// All of the sample, for printing once.
    pub fn report(&self, width: Option<usize>) -> Vec<Line> {
        let screen = width.unwrap_or(usize::MAX);
        let mut lines = self.summary(0);
        let rows = self.rows();
        lines.extend(self.sessions(&rows, screen));
        if !rows.is_empty() {
            lines.push(Line::default().and(KILL_HINT, DIM));
        }
        lines.extend(self.shapes(screen));
        lines
    }

    /// A screen of this size.
    pub fn screen(&self, (width, height): (usize, usize)) -> Vec<Line> {
        let mut lines = self.summary(width);
        let shapes = self.shapes(width);
        let free = height.saturating_sub(lines.len() + DETAIL_LINES + 3);
        let shown = (free - shapes.len().min(free / 2)).max(1);
        let rows = self.rows();
        let selected = self.selected_row(&rows);
        let first = (selected + 1).saturating_sub(shown);
        let visible = &rows[first..rows.len().min(first + shown)];
        let top = lines.len();
        lines.extend(self.sessions(visible, width));
        if let Some((session, _)) = rows.get(selected) {
            lines[top + 1 + selected - first].is_selected = true;
            lines.push(caption(session, rows.len() - visible.len(), width));
            let text = one_line(session.text.as_deref().unwrap_or_default());
            lines.extend(wrapped(&text, width, DETAIL_LINES));
        }
        // The statistics stay in place while a few sessions come and go.
        let settled = top + shown.min(height / 4) + DETAIL_LINES + 2;
        lines.resize(lines.len().max(settled), Line::default());
        lines.extend(shapes);
        lines.resize(height.saturating_sub(1), Line::default());
        lines.push(self.notice.clone().unwrap_or_else(keys));
        lines
    }

    fn selected_row(&self, rows: &[(&Session, bool)]) -> usize {
        let is_selected = |(session, _): &(&Session, bool)| Some(session.id) == self.selected;
        rows.iter().position(is_selected).unwrap_or_default()
    }

    /// Each session is followed by those that wait for it, which are marked.
    fn rows(&self) -> Vec<(&Session, bool)> {
        let all = &self.sample.activity.sessions;
        let is_first = |id| {
            all.iter()
                .any(|one| one.id == id && one.blocked_by.is_none())
        };
        let firsts = all
            .iter()
            .filter(|one| !one.blocked_by.is_some_and(is_first));
        let mut rows = Vec::new();
        for first in firsts {
            let waits =
                |one: &&Session| first.blocked_by.is_none() && one.blocked_by == Some(first.id);
            let waiters: Vec<_> = all.iter().filter(waits).map(|one| (one, true)).collect();
            if self.shows_idle || first.state != "idle" || !waiters.is_empty() {
                rows.push((first, false));
                rows.extend(waiters);
            }
        }
        rows
    }

    fn summary(&self, width: usize) -> Vec<Line> {
        let title = Line::default().and("tidegate top  ", TITLE);
        let title = title
            .and(&self.sample.activity.node, BOLD)
            .and(format!("  {}", self.address), DIM);
        let rate = self.rates.last().map_or_else(Line::default, |rate| {
            let chart = Line::default().and(sparkline(&self.rates), CYAN);
            chart
                .and(format!(" {}", count(*rate)), BOLD)
                .and(" statements/s", DIM)
        });
        let alarm = match &self.problem {
            Some(problem) => Line::default().and(format!("Not up to date: {problem}"), RED),
            None => self.blocker().unwrap_or_else(|| self.write_lock()),
        };
        vec![
            title.beside(rate, width),
            self.counts(),
            alarm,
            Line::default(),
        ]
    }

    fn counts(&self) -> Line {
        let of = |is: fn(&Session) -> bool| {
            self.sample
                .activity
                .sessions
                .iter()
                .filter(|one| is(one))
                .count()
        };
        let waiting = of(is_waiting);
        let mut line = Line::default();
        for (number, what, style) in [
            (
                of(|one| one.statement_ms.is_some()) - waiting,
                "running",
                GREEN,
            ),
            (waiting, "waiting", YELLOW),
            (
                of(|one| one.state == "idle in transaction"),
                "idle in transaction",
                YELLOW,
            ),
            (
                of(|one| matches!(&*one.state, "idle" | "idle with locks")),
                "idle",
                PLAIN,
            ),
        ] {
            line = line.and(
                format!("{number} {what}   "),
                if number > 0 { style } else { DIM },
            );
        }
        if self.sample.activity.omitted > 0 {
            line = line.and(
                format!("{} more not listed   ", self.sample.activity.omitted),
                DIM,
            );
        }
        match self.sample.statistics {
            Some(_) => line,
            None => line.and("(this token's sessions only)", DIM),
        }
    }

    /// A session that keeps others waiting for another lock than the write lock.
    fn blocker(&self) -> Option<Line> {
        let holder = self
            .sample
            .activity
            .write_lock
            .as_ref()
            .map(|lock| lock.session);
        let blocker = self.sample.activity.blocker.as_ref()?;
        let (id, waiting, longest) = (blocker.session, blocker.waiting, time(blocker.longest_ms));
        let text =
            format!("Session {id} holds a lock; {waiting} waiting for it, for up to {longest}");
        let style = if blocker.longest_ms >= LONG_MS {
            RED
        } else {
            PLAIN
        };
        (holder != Some(id)).then(|| Line::default().and(text, style))
    }

    fn write_lock(&self) -> Line {
        let sessions = self.sample.activity.sessions.iter();
        // The sample's own lock is that of one database, but its sessions may be of all.
        let own = self
            .sample
            .activity
            .write_lock
            .iter()
            .map(|it| (it.session, it.held_ms));
        let others = sessions
            .clone()
            .filter_map(|it| Some((it.id, it.write_lock_ms?)));
        let Some((id, held_ms)) = own.chain(others).max_by(|a, b| a.1.total_cmp(&b.1)) else {
            return match &self.sample.activity.primary {
                Some(primary) if *primary != self.sample.activity.node => {
                    Line::default().and(format!("Writes run on the primary, {primary}"), PLAIN)
                }
                _ => Line::default().and("No session holds the write lock", DIM),
            };
        };
        let waiters = sessions.filter(|one| one.blocked_by == Some(id)).count();
        let held = time(held_ms);
        let text = format!("Session {id} has held the write lock for {held}");
        let style = if held_ms >= LONG_MS { RED } else { PLAIN };
        match waiters {
            0 => Line::default().and(text, style),
            _ => Line::default().and(format!("{text}; {waiters} waiting for it"), style),
        }
    }

    fn sessions(&self, rows: &[(&Session, bool)], screen: usize) -> Vec<Line> {
        if rows.is_empty() {
            return vec![Line::default().and("No statement or transaction is running.", DIM)];
        }
        let rows: Vec<_> = rows
            .iter()
            .map(|(one, waits)| session_row(one, *waits))
            .collect();
        table(&SESSIONS, &rows, screen)
    }

    fn shapes(&self, screen: usize) -> Vec<Line> {
        let statistics = self.sample.statistics.as_ref();
        let Some(statistics) = statistics.filter(|all| !all.statements.is_empty()) else {
            return Vec::new();
        };
        let (sort, since) = (self.sort.name(), time(statistics.since_ms));
        let title = Line::default().and(format!("Statements by {sort}"), BOLD);
        let title = title.and(format!("  over the last {since}"), DIM);
        let shapes = statistics.statements.iter();
        let rows: Vec<_> = shapes.map(|shape| shape_row(shape, statistics)).collect();
        [vec![Line::default(), title], table(&SHAPES, &rows, screen)].concat()
    }
}

fn is_waiting(session: &Session) -> bool {
    session.statement_ms.is_some() && session.state.starts_with("waiting")
}

fn session_row(session: &Session, is_under_blocker: bool) -> [Span; 9] {
    let name = |name: Option<&str>| Span::new(name.unwrap_or_default(), PLAIN).cut(NAME_WIDTH_MAX);
    let age = |ms: Option<f64>| match ms {
        Some(ms) if ms >= LONG_MS && session.state != "idle" => Span::new(time(ms), BOLD),
        ms => Span::new(ms.map(time).unwrap_or_default(), PLAIN),
    };
    let is_running = session.statement_ms.is_some();
    let state = match session.blocked_by {
        _ if session.killed => Span::new("killed", RED),
        Some(holder) => Span::new(format!("waiting for {holder}"), YELLOW),
        None if session.state == "idle" => Span::new(&session.state, DIM),
        None if is_running && !is_waiting(session) => Span::new(&session.state, GREEN),
        None => Span::new(&session.state, YELLOW),
    };
    let branch = if is_under_blocker { "└ " } else { "" };
    let text = one_line(session.text.as_deref().unwrap_or_default());
    [
        Span::new(format!("{branch}{}", session.id), BOLD),
        name(session.token.as_deref()),
        name(session.client.as_deref()),
        name(session.via.as_deref()),
        name(Some(&session.protocol)),
        state,
        age(session.statement_ms.or(session.idle_ms)),
        age(session.transaction_ms),
        Span::new(
            in_database(session.database.as_deref(), &text),
            if is_running { PLAIN } else { DIM },
        ),
    ]
}

fn in_database(database: Option<&str>, text: &str) -> String {
    match database {
        None | Some("") => text.to_owned(),
        Some(name) => format!("[{name}] {text}"),
    }
}

fn shape_row(shape: &Shape, all: &Statistics) -> [Span; 10] {
    let scanned = shape.rows_scanned / shape.rows.max(shape.calls).max(1);
    let number = |number: u64, style| Span::new(count(number as f64), style);
    let share = shape.total_ms / all.total_ms.max(f64::MIN_POSITIVE);
    [
        Span::new(time(shape.total_ms), BOLD),
        Span::new(format!("{:3.0}% {}", share * 100.0, bar(share)), CYAN),
        number(shape.calls, PLAIN),
        Span::new(time(shape.mean_ms), PLAIN),
        Span::new(
            time(shape.p99_ms),
            if shape.p99_ms >= LONG_MS {
                YELLOW
            } else {
                PLAIN
            },
        ),
        number(shape.rows, PLAIN),
        number(
            scanned,
            if scanned >= MANY_SCANNED {
                YELLOW
            } else {
                PLAIN
            },
        ),
        number(shape.errors, if shape.errors > 0 { RED } else { DIM }),
        Span::new(&shape.source, DIM),
        Span::new(in_database(shape.database.as_deref(), &shape.shape), PLAIN),
    ]
}

/// The rule above the selected statement, with what a narrow table leaves out.
fn caption(session: &Session, hidden: usize, width: usize) -> Line {
    let mut text = format!("── session {}, {}", session.id, session.protocol);
    for (word, name) in [
        ("token", &session.token),
        ("from", &session.client),
        ("via", &session.via),
    ] {
        if let Some(name) = name {
            text += &format!(", {word} {name}");
        }
    }
    if hidden > 0 {
        text += &format!(" ── {hidden} more rows");
    }
    let rule = "─".repeat(width.saturating_sub(text.chars().count() + 1));
    Line::default().and(format!("{text} {rule}"), DIM)
}

fn keys() -> Line {
    let keys = [
        ("↑↓", "select"),
        ("k", "kill statement"),
        ("K", "kill session"),
        ("s", "sort"),
        ("i", "idle"),
        ("q", "quit"),
    ];
    let add = |line: Line, (key, what)| line.and(key, TITLE).and(format!(" {what}   "), DIM);
    keys.into_iter().fold(Line::default(), add)
}

fn one_line(sql: &str) -> String {
    sql.split_ascii_whitespace().collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::cells::is_unsafe;
    use super::*;

    fn view(text: &str) -> View {
        let session = |id: u32, state: &str, blocked_by: Option<u32>| {
            json!({"id": id, "protocol": text, "client": text, "token": text, "via": text, "state": state,
                "statement": 1, "statement_ms": blocked_by.map(|_| 1500), "blocked_by": blocked_by, "text": text})
        };
        let sample = json!({
            "node": text, "omitted": 0, "write_lock": {"session": 7, "held_ms": 34_000},
            "sessions": [session(7, "idle in transaction", None), session(3, "idle", None),
                session(5, "running", None), session(9, "waiting for lock", Some(7))],
            "statistics": {"since_ms": 5, "calls": 1, "total_ms": 0, "statements": [{"source": text, "shape": text,
                "calls": 1, "errors": 0, "rows": 1, "total_ms": 0, "mean_ms": 0, "p99_ms": 0}]},
        });
        View::new(
            super::super::read(sample).expect("a sample"),
            text,
            Sort::Total,
            false,
        )
    }

    #[test]
    fn the_write_lock_of_a_named_database_is_shown() {
        let mut view = view("x");
        view.sample.activity.write_lock = None;
        view.sample.activity.sessions[0].write_lock_ms = Some(2000.0);
        assert_eq!(
            view.write_lock().print(None, false),
            "Session 7 has held the write lock for 2.0s; 1 waiting for it"
        );
    }

    #[test]
    fn a_replica_names_its_primary() {
        let mut view = view("n2");
        (
            view.sample.activity.write_lock,
            view.sample.activity.primary,
        ) = (None, Some("n1".into()));
        assert_eq!(
            view.write_lock().print(None, false),
            "Writes run on the primary, n1"
        );
    }

    #[test]
    fn waiters_stand_under_the_holder_and_the_selection_follows_them() {
        let mut view = view("x");
        let lines = view
            .report(None)
            .into_iter()
            .map(|line| line.print(None, false));
        let lines: Vec<String> = lines.collect();
        assert_eq!(
            lines[2],
            "Session 7 has held the write lock for 34.0s; 1 waiting for it"
        );
        assert!(
            lines[6].starts_with("└ 9") && lines[6].contains("waiting for 7"),
            "{lines:#?}"
        );
        for (step, id) in [(0, 7), (1, 9), (1, 5), (1, 5), (-9, 7)] {
            view.select(step);
            assert_eq!(view.selected().map(|session| session.id), Some(id));
        }
    }

    #[test]
    fn no_text_drives_the_terminal_or_leaves_a_screen_of_any_size() {
        let mut view = view(&"\x1b]0;x\x07\u{9b}2J\r\n\u{202e}表 ".repeat(40));
        view.select(2);
        for width in [0, 1, 2, 7, 40, 80, 200] {
            for height in [1, 2, 9, 24, 60] {
                let lines = view.screen((width, height));
                assert_eq!(lines.len(), height);
                for line in lines {
                    let text = line.print(Some(width), false);
                    assert!(!text.contains(is_unsafe), "{text:?}");
                    assert!(
                        console::measure_text_width(&text) <= width,
                        "{width}: {text}"
                    );
                }
            }
        }
    }
}
